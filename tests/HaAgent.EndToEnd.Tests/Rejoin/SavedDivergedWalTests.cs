using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Rejoin;

/// <summary>
/// Tests that the agent saves a former primary's diverged WAL before the rewind, and logs a command that shows the lost
/// commits.
/// </summary>
public class SavedDivergedWalTests : ClusterTestBase
{
    [Fact]
    public async Task LoggedCommandShowsLostCommits_AfterAsynchronousFailover()
    {
        var options = new ClusterOptions
        {
            Nodes = 2,
            LoopWaitSeconds = 1,
            UseWitness = false,
            UseSpaceInPaths = true,
        };
        var oldPrimary = await StartAsync(options);
        var replica = Cluster.Nodes.Single(node => node != oldPrimary);
        var replicatedXid = await oldPrimary.QueryAsync("CREATE TABLE t AS SELECT 0 AS n; SELECT xmin::text FROM t");
        await TestCluster.WaitUntilCaughtUpAsync(oldPrimary, [replica], LongTimeout);

        // Suspend the walsender, not the receiver, so that no WAL is left in the socket for the replica to read.
        var sender = oldPrimary
            .GetPostgresProcesses()
            .Single(p => p.Title.Contains("walsender", StringComparison.Ordinal));
        LinuxProcesses.Suspend(sender.Pid);
        var lostXids = new List<string?>();
        for (var i = 0; i < 5; i++)
        {
            lostXids.Add(await oldPrimary.QueryAsync("INSERT INTO t VALUES (1) RETURNING xmin::text"));
        }

        await Cluster.KillHostAndRevokeLeaseAsync(oldPrimary);
        await Cluster.WaitForLeaderAsync(replica, LongTimeout);
        oldPrimary.Start();
        await Cluster.WaitUntilStreamingAsync(oldPrimary, LongTimeout);
        Assert.Equal("1", await oldPrimary.QueryAsync("SELECT count(*) FROM t"));

        const string Marker = "Read it with: ";
        var saved = Assert.Single(oldPrimary.ReadLog(), entry => entry.Is(LogId.DivergedWalSaved));
        var dump = await CommandRunner.RunAsync(
            "/bin/sh",
            ["-c", saved.Message.Split(Marker)[1]],
            ShortTimeout,
            unprivileged: true
        );
        var committed = dump.EnsureSuccess()
            .Out.Split('\n')
            .Where(record => record.Contains("desc: COMMIT", StringComparison.Ordinal))
            .Select(record => record.Split("tx:")[1].Split(',')[0].Trim())
            .ToHashSet<string?>();
        Assert.Superset(lostXids.ToHashSet(), committed);
        Assert.DoesNotContain(replicatedXid, committed);
    }
}
