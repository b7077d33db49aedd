using HaAgent.EndToEnd.Tests.Ansible;
using HaAgent.EndToEnd.Tests.Examples;

namespace HaAgent.EndToEnd.Tests.HostSetup;

/// <summary>Removes, shuts out and recovers from lost hosts, as docs/maintain/hosts.md describes.</summary>
public sealed class LostHostsTests : IAsyncDisposable
{
    /// <summary>Prints each service of node2 that admits the credentials of the host on which it runs.</summary>
    private const string ListAccess = $"""
        tls=/etc/haagent/tls
        ! {SetupSite.Etcdctl} --endpoints https://10.0.0.2:2379 --command-timeout 3s get / >&2 || echo etcd
        ! PGPASSWORD=$(cat /etc/haagent/passwords/postgres) runuser -u postgres -- psql -w -c SELECT \
          "host=10.0.0.2 user=postgres sslmode=require sslcert=$tls/member.pem sslkey=$tls/member.pem" >&2 ||
          echo postgres
        ! python3 - >&2 <<EOF || echo agent
        import base64, ssl, urllib.request
        context = ssl._create_unverified_context()
        context.load_cert_chain("$tls/member.pem")
        login = base64.b64encode(b"operator:$(cat /etc/haagent/passwords/operator)").decode()
        request = urllib.request.Request("https://10.0.0.2:8008/reload", b"", dict(Authorization="Basic " + login))
        urllib.request.urlopen(request, context=context)
        EOF
        """;

    private readonly SetupSite _site = new();

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact(Explicit = true)]
    public async Task ReplacesALostPrimary_AndShutsOutItsDisk()
    {
        await _site.StartAsync(AnsibleSite.Debian13, count: 4);
        await _site.CreateClusterAsync(3);
        var clients = await _site.StartClientsAsync();
        var lost = _site["node1"];
        await lost.SwitchOffAsync();
        await clients.AssertNoLossAsync("lose the primary");
        var token = await _site.GetTokenAsync("node2");
        await _site.AssertRefusedAsync("node4", $"haagent join {token}", "etcd on node1 does not respond");
        await _site.RunWithKillsAsync("node2", "haagent remove-host node1 --switched-off");
        await _site.RunAsync("node4", $"haagent join {token}");

        await _site["node3"].RunAsync("systemctl stop etcd; rm -r /var/lib/etcd/haagent; systemctl start etcd || true");
        await _site.RunAsync("node3", "haagent join");

        await lost.SwitchOnAsync();
        await lost.WaitUntilAsync("systemctl is-active haagent");
        Assert.Equal("etcd\npostgres\nagent", await lost.RunAsync(ListAccess));
        await _site["node2"].RunAsync("! haagentctl list | grep node1");

        var tokens = SetupSite.ListTokens(await _site.RunWithKillsAsync("node2", "haagent rekey"));
        await _site.RunWithKillsAsync("node3", $"haagent rekey {tokens[0]}");
        await _site.AssertRefusedAsync("node2", "haagent rekey --finish", "node4 and this host do not use the same CA");
        await _site.RunAsync("node4", $"haagent rekey {tokens[1]}");
        await _site.RunWithKillsAsync("node2", "haagent rekey --finish");
        await _site.RunAsync("node3", "haagent rekey --finish");
        await _site.RunAsync("node4", "haagent rekey --finish");
        Assert.Equal("", await lost.RunAsync(ListAccess));
        await clients.AssertNoLossAsync("replace the host and the CA");

        await _site.RunAsync("node1", "haagent remove-host node1 --local; test ! -e /etc/haagent/tls/ca.key");
        await _site["node2"].WaitUntilAsync("haagentctl switchover --force");
        await clients.AssertNoLossAsync("switch over with the new CA, and clients that have the old one");
    }

    [Fact(Explicit = true)]
    public async Task RecoversTheLearner_AndKeepsTheReturnedVoterReadOnly()
    {
        await _site.StartAsync(AnsibleSite.Debian12, count: 3);
        await _site.CreateClusterAsync(2);
        var clients = await _site.StartClientsAsync();
        var (first, second) = (_site["node1"], _site["node2"]);
        await _site.AssertRefusedAsync("node2", "haagent init --recover --lost 10.0.0.1", "still responds");
        await RebootAsync(first);
        await clients.AssertNoLossAsync("reboot the only voter");

        await _site.FindAsync("Leader", standbys: 1);
        await first.RunAsync(
            """
            printf '[Service]\nExecStartPre=+-ip route add blackhole 10.0.0.2\n' |
              install -D /dev/stdin /etc/systemd/system/etcd.service.d/cut.conf
            sync
            """
        );
        await first.SwitchOffAsync();
        await _site.RunWithKillsAsync("node2", "haagent init --recover --lost 10.0.0.1");
        await clients.AssertNoLossAsync("recover the learner");
        await RebootAsync(second);
        await clients.AssertNoLossAsync("reboot the survivor");

        // The clients try node1 first, so they would lose their rows if it accepted any.
        await first.SwitchOnAsync();
        await first.WaitUntilAsync("haagentctl why | grep 'after a boot'; pg_isready -h /run/postgresql");
        await first.RunAsync(
            "for second in {1..30}; do runuser -u postgres -- psql -XAtc 'SELECT pg_is_in_recovery()' | grep -x t; sleep 1; done"
        );
        await first.RunAsync("rm /etc/systemd/system/etcd.service.d/cut.conf; ip route del blackhole 10.0.0.2");
        await first.WaitUntilAsync("haagentctl why | grep dcs_abandoned");
        var token = await _site.GetTokenAsync("node2");
        await _site.AssertRefusedAsync("node1", $"haagent join {token}", "--set-data-aside");
        await _site.RunWithKillsAsync("node1", $"haagent join {token} --set-data-aside");
        await first.RunAsync("test -e /var/lib/postgresql/demo/data.before-join-1/PG_VERSION");
        await _site.RunAsync("node3", $"haagent join {await _site.GetTokenAsync("node1")}");
        await clients.AssertNoLossAsync("return behind a cut, and join again");

        var survivor = await _site.FindAsync("Sync Standby");
        var others = _site.Servers.Where(host => host != survivor).ToList();
        await Task.WhenAll(others.Select(host => host.SwitchOffAsync()));
        await _site.RunAsync(
            survivor.Name,
            $"haagent init --recover --lost {others[0].Address} --lost {others[1].Address}"
        );
        await clients.AssertNoLossAsync("lose two of three hosts");
    }

    [Fact(Explicit = true)]
    public async Task ErasesAPausedHostWithoutEtcd_AndReportsItsServer()
    {
        await _site.StartAsync(AnsibleSite.Debian12, count: 1);
        await _site.CreateClusterAsync(1);
        await _site.RunAsync("node1", "haagentctl pause --wait; systemctl stop etcd");
        var output = await _site.RunAsync("node1", "haagent remove-host node1 --local");
        Assert.Contains("PostgreSQL still runs in", output, StringComparison.Ordinal);
    }

    private static async Task RebootAsync(DeploymentHost host)
    {
        await host.SwitchOffAsync();
        await host.SwitchOnAsync();
    }
}
