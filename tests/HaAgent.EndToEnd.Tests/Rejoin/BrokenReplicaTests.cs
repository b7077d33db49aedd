using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Doctor;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Rejoin;

public class BrokenReplicaTests : DoctorTestBase
{
    [Fact]
    public async Task ReportsMissingWalAndFailedBaseBackup_AndRecoversWhenSpaceIsFreed()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                LoopWaitSeconds = 1,
                VolumeMebibytes = 400,
                UseWitness = false,
                DcsOverrides = new()
                {
                    ["postgresql"] = new JsonObject
                    {
                        ["use_slots"] = false,
                        ["parameters"] = new JsonObject { ["wal_keep_size"] = "16MB" },
                    },
                },
            }
        );
        var replica = Cluster.Nodes.Single(node => node != leader);
        await replica.StopAsync(LongTimeout);
        await leader.QueryAsync(
            "CREATE TABLE large WITH (fillfactor = 10) AS SELECT repeat('x', 1000) FROM generate_series(1, 12000)"
        ); // one page per row, 94 MB in total
        for (var segment = 0; segment < 3; segment++)
        {
            await WalSegments.SwitchAsync(leader);
            await leader.QueryAsync("CHECKPOINT");
        }

        replica.Start();
        await WaitForReportedProblemAsync("has removed WAL that this replica needs");

        // The disk is filled so that removing the old data directory frees enough space to start the base backup, but
        // not to finish it. The test keeps the lock files open, because otherwise the shutdown of PostgreSQL would free
        // a little space before the old data directory is removed.
        using var pidFile = File.OpenRead(Path.Combine(replica.DataDirectory, "postmaster.pid"));
        using var socketLock = File.OpenRead(
            Directory.GetFiles(replica.Configuration.RunDirectory, ".s.PGSQL.*.lock").Single()
        );
        Cluster.GetVolume(replica).Fill();
        Assert.Equal(200, (await replica.Rest.PostAsync("/reinitialize", new() { ["force"] = true })).StatusCode);
        await WaitForProblemsAsync("repair_failing .: replica creation failed .*: a disk is full: .*No space left");

        Cluster.GetVolume(replica).Free();
        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        Assert.Equal("12000", await replica.QueryAsync("SELECT count(*) FROM large"));

        async Task WaitForReportedProblemAsync(string text) =>
            await Eventually.HoldsAsync($"the REST API and haagentctl list report '{text}'", LongTimeout, async () =>
                (await replica.Rest.GetAsync("/patroni")).Body.Contains(text, StringComparison.Ordinal)
                && (await Cluster.Ctl.RunAsync(["list"])).Out.Contains(text, StringComparison.Ordinal)
            );
    }

    [Fact]
    public async Task ReportsStalledStartup_WhenWalForConsistencyIsGone()
    {
        var parameters = new JsonObject { ["wal_keep_size"] = "16MB" };
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                LoopWaitSeconds = 1,
                UseWitness = false,
                DcsOverrides = new()
                {
                    ["postgresql"] = new JsonObject { ["use_slots"] = false, ["parameters"] = parameters },
                },
            }
        );
        var replica = Cluster.Nodes.Single(node => node != leader);
        await replica.StopAsync(LongTimeout);
        Array.ForEach(Directory.GetFiles(Path.Combine(replica.DataDirectory, "pg_wal")), File.Delete);
        for (var segment = 0; segment < 3; segment++)
        {
            await WalSegments.SwitchAsync(leader);
            await leader.QueryAsync("CHECKPOINT");
        }

        replica.Start();
        await WaitForProblemsAsync("start_failed", "wal_unusable");
        await WaitForListedProblemAsync(replica, "the upstream server has removed WAL");
        Assert.Equal("1", await GetMetricAsync(replica, "haagent_startup_stalled"));
        replica.AssertLogged(LogId.StartupStalled, "WAL segment");

        Assert.Equal(200, (await replica.Rest.PostAsync("/reinitialize", [])).StatusCode);
        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        await Eventually.HoldsAsync("the problem is cleared", LongTimeout, async () =>
            await GetMetricAsync(replica, "haagent_has_problem") == "0"
        );
    }
}
