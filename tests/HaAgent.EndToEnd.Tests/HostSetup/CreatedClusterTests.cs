using System.Diagnostics;
using HaAgent.EndToEnd.Tests.Ansible;

namespace HaAgent.EndToEnd.Tests.HostSetup;

/// <summary>Runs docs/start/new-cluster.md, and then operates that cluster.</summary>
public sealed class CreatedClusterTests : IAsyncDisposable
{
    private const string ExpireCertificates = """
        cd /etc/haagent/tls
        for file in member etcd etcd-root; do
          openssl x509 -in $file.pem -CA ca.crt -CAkey ca.key -days 0 >~/expired
          openssl pkey -in $file.pem >>~/expired
          cat ~/expired >$file.pem
        done
        sync
        """;

    private readonly SetupSite _site = new();

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact(Explicit = true)]
    public async Task FollowsTheManual_AndCanBeOperated()
    {
        await _site.StartAsync(AnsibleSite.Debian13, count: 3, packages: "");
        await _site.FollowAsync(SetupSite.NewClusterPage, "Install the packages");
        var clock = Stopwatch.StartNew();
        var output = await _site.FollowAsync(SetupSite.NewClusterPage, "Create the cluster");
        SetupSite.Print($"From installed packages to a protected cluster: {clock.Elapsed.TotalSeconds:0} s");
        Assert.Contains("Strict mode is now on. Any one host may fail", output, StringComparison.Ordinal);
        var clients = await _site.StartClientsAsync();
        await AssertDefaultsAsync();

        await _site["node1"].RunAsync("chown postgres: /mnt/backup");
        await _site.FollowAsync(SetupSite.NewClusterPage, "Add backups");
        await _site.FollowAsync(SetupSite.NewClusterPage, "Add a floating IP address");
        var password = await _site["node1"].RunAsync("cat /etc/haagent/passwords/app");
        await _site.Client.WaitUntilAsync(
            $"PGPASSWORD={password} psql -c SELECT 'host=10.0.0.100 user=app sslmode=verify-full sslrootcert=/root/ca.crt'"
        );
        await _site.RunAsync("node2", "haagentctl backup verify; haagentctl query -c 'SELECT 1'");
        await clients.AssertNoLossAsync("add backups and a floating address");

        await _site.RunAsync("node1", ExpireCertificates);
        await _site["node1"].SwitchOffAsync();
        await _site["node1"].SwitchOnAsync();
        await _site.FindAsync("Leader");
        await _site.RunAsync("node1", "openssl x509 -checkend 30000000 -in /etc/haagent/tls/member.pem");
        await clients.AssertNoLossAsync("boot with expired certificates");

        await clients.StopAsync();
        await AssertRestoresAsync(clients);
        foreach (var host in _site.Servers)
        {
            await host.RunAsync($"! journalctl | grep -F -e ha1- -e {password} -f <(cat /etc/haagent/passwords/*)");
        }
    }

    private async Task AssertDefaultsAsync()
    {
        var settings = await _site.RunAsync("node3", "haagentctl show-config");
        string[] expected =
        [
            "ttl: 10",
            "loop_wait: 2",
            "retry_timeout: 4",
            "failsafe_mode: true",
            "synchronous_mode: true",
            "synchronous_mode_strict: true",
            "use_pg_rewind: true",
        ];
        Assert.All(expected, line => Assert.Contains(line, settings, StringComparison.Ordinal));
        Assert.Equal("on", await _site["node1"].QueryAsync("SHOW data_checksums"));
        Assert.Equal(
            "archive_off",
            await _site.RunAsync(
                "node2",
                "(haagentctl doctor || true) | grep -oP '^(CRITICAL|WARNING|INFO) +\\K\\w+' | sort -u"
            )
        );

        // Neither a password alone nor the certificate of an agent gives more than it should.
        await _site["node2"]
            .RunAsync(
                """
                ! PGPASSWORD=$(cat /etc/haagent/passwords/postgres) psql -w -c SELECT 'host=10.0.0.1 user=postgres' || exit 1
                apt-get install --yes etcd-client
                tls=/etc/haagent/tls
                (etcdctl --endpoints https://10.0.0.1:2379 --cacert $tls/ca.crt --cert $tls/member.pem --key $tls/member.pem \
                  get --prefix /haagent-hosts/ 2>&1 || true) | grep 'permission denied'
                ! runuser -u postgres -- cat $tls/ca.key
                """
            );
    }

    private async Task AssertRestoresAsync(PsqlClients clients)
    {
        await clients.QueryAsync("CREATE TABLE orders AS SELECT 1 AS id");
        var time = await clients.QueryAsync("SELECT now()");
        await clients.QueryAsync("DROP TABLE orders");
        await _site.RunAsync("node1", $"haagentctl restore --to-time '{time}' --force");
        Assert.Equal("1", await clients.QueryAsync("TABLE orders"));
    }
}
