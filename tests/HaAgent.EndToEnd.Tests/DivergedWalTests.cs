using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

public class DivergedWalTests : ClusterTest
{
    [Fact]
    public async Task LoggedCommandShowsLostCommits_AfterAsynchronousFailover()
    {
        var options = new ClusterOptions
        {
            Nodes = 2,
            LoopWaitSeconds = 1,
            Witness = false,
            WithSpace = true,
        };
        var old = await StartAsync(options);
        var replica = Cluster.Nodes.Single(node => node != old);
        var kept = await old.QueryAsync("CREATE TABLE t AS SELECT 0 AS n; SELECT xmin::text FROM t");
        await TestCluster.WaitUntilCaughtUpAsync(old, [replica], Patience);

        // Suspend the walsender, not the receiver, so that no WAL is left in the socket for the replica to read.
        var sender = old.PostgresProcesses().Single(p => p.Title.Contains("walsender", StringComparison.Ordinal));
        LinuxProcesses.Send(sender.Pid, Signal.Stop);
        var lost = new List<string?>();
        for (var i = 0; i < 5; i++)
        {
            lost.Add(await old.QueryAsync("INSERT INTO t VALUES (1) RETURNING xmin::text"));
        }

        await Cluster.LoseHostAndLeaseAsync(old);
        await Cluster.WaitForLeaderAsync(replica, Patience);
        old.Start();
        await Cluster.WaitUntilStreamingAsync(old, Patience);
        Assert.Equal("1", await old.QueryAsync("SELECT count(*) FROM t"));

        const string Marker = "Read it with: ";
        var line = Assert.Single(File.ReadLines(old.LogFile), line => line.Contains(Marker, StringComparison.Ordinal));
        var dump = await Command.RunAsync("/bin/sh", ["-c", line.Split(Marker)[1]], Soon, unprivileged: true);
        var committed = dump.OrThrow()
            .Out.Split('\n')
            .Where(record => record.Contains("desc: COMMIT", StringComparison.Ordinal))
            .Select(record => record.Split("tx:")[1].Split(',')[0].Trim())
            .ToHashSet<string?>();
        Assert.Superset(lost.ToHashSet(), committed);
        Assert.DoesNotContain(kept, committed);
    }
}
