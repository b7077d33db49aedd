using HaAgent.EndToEnd.Tests.Doctor;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Rejoin;

/// <summary>
/// Tests that the agent saves a former primary's diverged WAL before the rewind, and logs a command that shows the lost
/// commits.
/// </summary>
public class SavedDivergedWalTests : DoctorTestBase
{
    private const int DivergedSegments = 4;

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

    [Fact]
    public async Task WaitsForLargerMaxSize_AfterAsynchronousFailover()
    {
        var oldPrimary = await DivergeAsync("""{"max_size": "16MB"}""", isSynchronous: false);

        await WaitForProblemsAsync("repair_failing .*exceeds haagent.diverged_wal.max_size");
        var why = (await Cluster.Ctl.RunAsync(["why"])).Out;
        Assert.Matches(@"(?s)exceeds\s+haagent.diverged_wal.max_size.*reload.*allow-wal-loss", why);
        Reload(oldPrimary, oldPrimary.Configuration.WithSetting("haagent.diverged_wal.max_size", "1GB"));

        await Cluster.WaitUntilStreamingAsync(oldPrimary, LongTimeout);
        Assert.Equal(DivergedSegments, CountSavedSegments(oldPrimary.DataDirectory + ".haagent-diverged-wal"));
    }

    [Fact]
    public async Task LeavesHalfOfTheVolumeFree_UntilTheLossIsAllowed()
    {
        Assert.SkipWhen(await SmallVolume.GetUnavailableReasonAsync() is not null, "This test must mount a volume.");
        using var directory = TempDirectory.Create("w");
        using var volume = await SmallVolume.MountAsync(directory.Path, mebibytes: 72);
        var oldPrimary = await DivergeAsync($$"""{"dir": "{{directory.Path}}"}""", isSynchronous: false);

        var report = await WaitForProblemsAsync("repair_failing .*exceeds half of the space");
        await Eventually.HoldsAsync("the save has been retried", LongTimeout, () =>
            oldPrimary.ReadLog().Count(entry => entry.Is(LogId.DivergedWalFailed)) > 2
        );
        await FollowAdviceAsync(report, "repair_failing", "--force");

        await Cluster.WaitUntilStreamingAsync(oldPrimary, LongTimeout);
        Assert.Equal(2, CountSavedSegments(directory.Path));
    }

    [Fact]
    public async Task RewindsDespiteIncompleteSave_AfterSynchronousFailover()
    {
        var oldPrimary = await DivergeAsync("""{"max_size": "16MB"}""", isSynchronous: true);

        await Cluster.WaitUntilStreamingAsync(oldPrimary, LongTimeout);

        oldPrimary.AssertLogged(LogId.DivergedWalFailed, "will discard");
    }

    private static int CountSavedSegments(string directory) =>
        Directory.GetFiles(directory, "0000000100*", SearchOption.AllDirectories).DistinctBy(Path.GetFileName).Count();

    /// <summary>Fails over while the replica lacks several segments, and starts the former primary again.</summary>
    /// <param name="section">The JSON of <c>haagent.diverged_wal</c>.</param>
    private async Task<TestNode> DivergeAsync(string section, bool isSynchronous)
    {
        var oldPrimary = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                LoopWaitSeconds = 1,
                UseWitness = false,
                LocalOverrides = new() { ["haagent"] = Json($$"""{"diverged_wal": {{section}} }""") },
                DcsOverrides = new()
                {
                    ["synchronous_mode"] = isSynchronous,
                    ["synchronous_mode_strict"] = isSynchronous,
                    ["maximum_lag_on_failover"] = 1 << 30,
                    ["postgresql"] = Json("""{"remove_data_directory_on_rewind_failure": true}"""),
                },
            }
        );
        var replica = Cluster.Nodes.Single(node => node != oldPrimary);
        if (isSynchronous)
        {
            await WaitForSyncStandbysAsync(1);
        }

        await oldPrimary.QueryAsync("CREATE TABLE t (n int)");
        await TestCluster.WaitUntilCaughtUpAsync(oldPrimary, [replica], LongTimeout);
        await Cluster.WaitForCyclesAsync(2, LongTimeout);
        var sender = oldPrimary
            .GetPostgresProcesses()
            .Single(p => p.Title.Contains("walsender", StringComparison.Ordinal));
        LinuxProcesses.Suspend(sender.Pid);
        for (var i = 1; i < DivergedSegments; i++)
        {
            await oldPrimary.QueryAsync(
                "SET synchronous_commit = local; INSERT INTO t VALUES (1); SELECT pg_switch_wal()::text"
            );
        }

        await oldPrimary.QueryAsync("SET synchronous_commit = local; INSERT INTO t VALUES (1)");
        await Cluster.KillHostAndRevokeLeaseAsync(oldPrimary);
        await Cluster.WaitForLeaderAsync(replica, LongTimeout);
        oldPrimary.Start();
        return oldPrimary;
    }
}
