using System.Diagnostics;

namespace HaAgent.EndToEnd.Tests.Ansible;

/// <summary>Loses two of three hosts, and prints the seconds until the first write and until three members.</summary>
public sealed class RecoveryPlaybookTests : IAsyncDisposable
{
    private const string Recover = "recover -e haagent_lost=node1,node2";
    private const string Psql =
        "PGPASSWORD=$(cat /etc/haagent/passwords/app) psql -XAt 'host=10.0.0.3 port=5000 user=app connect_timeout=5'";

    /// <summary>Fails if systemd has waited in vain for a service to stop.</summary>
    private const string AssertNoStopTimedOut = """
        journalctl _PID=1 >~/systemd.log
        grep 'Stopp.* etcd' ~/systemd.log
        ! grep 'stop-sigterm. timed out' ~/systemd.log
        """;

    private static readonly string[] Variables = ["haagent_pgbouncer: true", "haagent_haproxy: true"];

    private readonly AnsibleSite _site = new();

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact(Explicit = true)]
    public async Task RecoversOneHost_AndGrowsWithAReturnedAndANewHost()
    {
        await _site.StartAsync(AnsibleSite.Debian13, hostCount: 4);
        await _site.WriteInventoryAsync([1, 2, 3], Variables);
        await _site.RunAsync("deploy");
        var returned = _site["node1"];
        var replaced = _site["node2"];
        var survivor = _site["node3"];
        await survivor.RunAsync($"{Psql} -c 'CREATE TABLE orders AS SELECT 1 AS id'");
        await survivor.RunAsync("haagentctl show-config | grep -x 'ttl: 10'");
        await _site.AssertRefusedAsync(Recover, "still responds");
        await _site.AssertRefusedAsync($"{Recover},node3", "names every host");

        await Task.WhenAll(returned.SwitchOffAsync(), replaced.SwitchOffAsync());
        var clock = Stopwatch.StartNew();
        Assert.Contains("May be lost", await _site.RunAsync(Recover), StringComparison.Ordinal);
        await survivor.WaitUntilAsync($"{Psql} -c 'INSERT INTO orders VALUES (2)'");
        Print("the first write", clock);

        clock.Stop();
        await _site.InterruptAsync(
            Recover,
            "Replace etcd, promote the member, and wait until it has committed a write"
        );
        await _site.RunAsync(Recover);
        await Task.WhenAll(returned.SwitchOnAsync(), replaced.SwitchOnAsync());
        await returned.WaitUntilAsync(
            "/usr/local/sbin/haagent-etcdctl get /service/demo/haagent/recovery | grep abandoned"
        );
        Assert.DoesNotMatch("server node[12] ", await survivor.RunAsync("cat /etc/haproxy/haproxy.cfg"));
        await replaced.RunAsync("systemctl stop haagent");
        await replaced.SwitchOffAsync();
        await survivor.WaitUntilAsync(
            "haagentctl list -f tsv | cut -f2 >~/members; grep -x node3 ~/members; ! grep -x node2 ~/members"
        );

        clock.Start();
        await _site.WriteInventoryAsync([1, 3, 4], Variables);
        await _site.InterruptAsync("deploy", "Record the start of the new member");
        await _site.RunAsync("deploy");
        Print("three members", clock);

        Assert.Equal("3", await returned.RunAsync("/usr/local/sbin/haagent-etcdctl member list | grep -c 'false$'"));
        Assert.Equal("2", await survivor.QueryAsync("SELECT count(*) FROM pg_stat_replication"));
        Assert.Equal("2", await survivor.RunAsync($"{Psql} -c 'SELECT count(*) FROM orders'"));
        await _site.AssertUnchangedAsync("deploy");

        await returned.RunAsync("test -e /var/lib/postgresql/demo/data.before-recovery-1/PG_VERSION");
        await _site.RunAsync("remove_cluster -e haagent_remove_cluster=demo -e haagent_delete_data=demo");
        await returned.RunAsync("test -z \"$(ls -A /var/lib/postgresql/demo)\"");
        await survivor.RunAsync(AssertNoStopTimedOut);
        await returned.RunAsync(AssertNoStopTimedOut);
    }

    private static void Print(string goal, Stopwatch clock) =>
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"From two lost hosts to {goal}: {clock.Elapsed.TotalSeconds:0} s"
        );
}
