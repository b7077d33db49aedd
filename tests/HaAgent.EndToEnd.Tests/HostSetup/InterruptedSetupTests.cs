using HaAgent.EndToEnd.Tests.Ansible;

namespace HaAgent.EndToEnd.Tests.HostSetup;

/// <summary>Kills each command in each of its steps, and provokes the refusals.</summary>
public sealed class InterruptedSetupTests : IAsyncDisposable
{
    private readonly SetupSite _site = new();

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Theory(Explicit = true)]
    [InlineData(AnsibleSite.Debian12)]
    [InlineData(AnsibleSite.Debian13)]
    public async Task CompletesKilledCommands_WithoutLosingRows(string suite)
    {
        await _site.StartAsync(suite, count: 3);
        await _site.AssertDryRunAsync("node1", "haagent init demo");
        await _site.RunWithKillsAsync("node1", "haagent init demo");
        var clients = await _site.StartClientsAsync();
        var used = await _site.GetTokenAsync("node1");
        await AssertRefusesHostAsync(used);
        await _site.RunWithKillsAsync("node2", $"haagent join {used}");
        await _site.AssertRefusedAsync("node3", $"haagent join {used}", "already been used");

        var token = await _site.GetTokenAsync("node2");
        await AssertRefusesClusterAsync(token);
        Assert.Contains(
            "Any one host may fail",
            await _site.RunWithKillsAsync("node3", $"haagent join {token}"),
            StringComparison.Ordinal
        );
        await clients.AssertNoFailuresAsync("join two hosts");

        await _site.AssertRefusedAsync("node1", "haagent leave", "also has node2 and node3");
        await _site.AssertRefusedAsync("node1", "haagent remove-host node2 --switched-off", "node2 responds");
        await _site["node1"].RunAsync("mv /etc/haagent/tls/ca.key ~");
        await _site.AssertRefusedAsync("node1", "haagent remove-host node2 --switched-off", "ca.key is missing");
        await _site.AssertRefusedAsync("node1", "haagent remove-host node1", "ca.key is missing");
        await _site["node1"].RunAsync("mv ~/ca.key /etc/haagent/tls");
        await _site.AssertDryRunAsync("node1", "haagent remove-host node1");
        await _site.RunWithKillsAsync("node1", "haagent remove-host node1");
        await _site["node1"]
            .RunAsync(
                "test -e /var/lib/postgresql/demo/data/PG_VERSION; test -z \"$(find /etc/haagent/{tls,passwords} -type f)\""
            );
        await clients.AssertNoLossAsync("remove the primary");
        await WaitForLockToExpireAsync("node2");

        var (leader, standby) =
            await _site["node2"].QueryAsync("SELECT pg_is_in_recovery()") == "f"
                ? ("node2", "node3")
                : ("node3", "node2");
        Assert.Contains(
            $"loss of {leader} needs a manual recovery",
            await _site.RunWithKillsAsync(standby, "haagent join"),
            StringComparison.Ordinal
        );
        await _site.AssertRefusedAsync(leader, $"haagent remove-host {leader}", "--no-strict");
        await _site.RunWithKillsAsync(leader, $"haagent remove-host {leader} --no-strict");
        await clients.AssertNoLossAsync("remove the only voter");
        await WaitForLockToExpireAsync(standby);

        await _site.AssertRefusedAsync(standby, $"haagent remove-host {standby}", "last data member");
        await _site.AssertDryRunAsync(standby, "haagent leave");
        await _site.RunWithKillsAsync(standby, "haagent leave");
        await clients.AssertNoLossAsync("leave");
        await _site[standby].SwitchOffAsync();
        await _site[standby].SwitchOnAsync();
        await clients.AssertNoLossAsync("boot the plain server");
        Assert.Equal("0", await _site[standby].QueryAsync("SELECT count(*) FROM pg_replication_slots"));
    }

    /// <summary>
    /// A killed <c>remove-host</c> leaves its lock in etcd. If the host has already been removed from etcd, the
    /// repeated command does not release that lock, which expires after 30 s.
    /// </summary>
    private Task<string> WaitForLockToExpireAsync(string host) =>
        _site[host]
            .RunAsync(
                $"while [[ $(haagent remove-host {host} --dry-run 2>&1) = *'is changing the hosts'* ]]; "
                    + "do sleep 1; done",
                TimeSpan.FromMinutes(1)
            );

    /// <summary>None of these refusals uses up the token.</summary>
    private async Task AssertRefusesHostAsync(string token)
    {
        var node3 = _site["node3"];
        await _site.AssertDryRunAsync("node3", $"haagent join {token}");
        await _site.AssertRefusedAsync("node3", $"haagent join {token[..^3]}", "incomplete or mistyped");

        await node3.RunAsync("ip rule add ipproto tcp sport 2380 blackhole");
        await _site.AssertRefusedAsync("node3", $"haagent join {token}", "cannot reach TCP port 2380");
        await node3.RunAsync("ip rule del ipproto tcp sport 2380 blackhole; etcdctl put other key");
        await _site.AssertRefusedAsync("node3", $"haagent join {token}", "etcd has keys");
        await node3.RunAsync("etcdctl del other; runuser -u postgres -- createdb precious");
        await _site.AssertRefusedAsync("node3", $"haagent join {token}", "holds data");
        await _site.AssertRefusedAsync("node3", "haagent init other", "--adopt");
        await node3.RunAsync(
            "runuser -u postgres -- dropdb precious; systemd-run --unit other python3 -m http.server 8008"
        );
        await node3.WaitUntilAsync("ss -ltn | grep :8008");
        await _site.AssertRefusedAsync("node3", $"haagent join {token}", "Port 8008");
        await node3.RunAsync("systemctl stop other; ip address add 10.0.1.3/24 dev eth0");
        await _site.AssertRefusedAsync("node3", "haagent init other", "--address");
        await node3.RunAsync("ip address del 10.0.1.3/24 dev eth0");

        File.Copy(_site["node1"].GetPath("/etc/haagent/host.json"), node3.GetPath("/etc/haagent/host.json"));
        await _site.AssertRefusedAsync("node3", $"haagent join {token}", "copy of that host");
        await node3.RunAsync("rm /etc/haagent/host.json");
    }

    /// <summary>After each of these refusals, the same host can use the token again.</summary>
    private async Task AssertRefusesClusterAsync(string token)
    {
        await _site.AssertRefusedAsync("node3", $"haagent join {token} --name NODE2", "already has node2");
        await _site["node1"].RunAsync("haagentctl pause --wait");
        await _site.AssertRefusedAsync("node3", $"haagent join {token}", "paused");
        await _site["node1"].RunAsync("haagentctl resume --wait");

        // A command holds the lock while it waits for its answer.
        await _site["node2"]
            .RunAsync("systemd-run --unit asking bash -c 'sleep 600 | haagent remove-host node2 >/root/question'");
        await _site["node2"].WaitUntilAsync("grep Continue /root/question");
        await _site.AssertRefusedAsync("node3", $"haagent join {token}", "A command on node2");
        await _site["node2"].RunAsync("pkill -x sleep");
        await _site["node2"].WaitUntilAsync("! systemctl is-active asking");

        await _site["node2"].RunAsync("systemctl stop etcd");
        await _site.AssertRefusedAsync("node3", $"haagent join {token}", "etcd on node2 does not respond");
        await _site["node2"].RunAsync("systemctl start etcd");
    }
}
