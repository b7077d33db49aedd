using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Model.Findings;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Failover;

/// <summary>
/// Tests what happens when a disk fills up. Each node keeps all of its files on one small volume: data, WAL, and the
/// agent's state and log.
/// </summary>
public class FullDiskTests : ClusterTestBase
{
    [Fact]
    public async Task FailsOverOnlyWhenPrimaryDiskIsFull_AndRejoinsWhenSpaceIsFreed()
    {
        var leader = await StartAsync(new ClusterOptions { LoopWaitSeconds = 1, VolumeMebibytes = 400 });
        await Cluster.EnableQuorumCommitAsync();
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        var replica = Cluster.Nodes.First(n => n != leader);
        Cluster.GetVolume(replica).Fill();
        for (var segment = 0; segment < 4; segment++)
        {
            await WalSegments.SwitchAsync(leader);
        }

        // The agent must also be able to start on a full disk, because systemd would restart it after a crash.
        await replica.KillAgentAsync();
        replica.Start();
        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.Equal("", writer.FirstFailure);
        Cluster.GetVolume(replica).Free();
        await Cluster.WaitForReplicasAsync(2, LongTimeout);

        Cluster.GetVolume(leader).Fill();
        await Assert.ThrowsAnyAsync<NpgsqlException>(async () => // PostgreSQL panics
        {
            while (true)
            {
                await WalSegments.SwitchAsync(leader);
            }
        });
        await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: leader);
        await writer.WaitForCommitAsync(ShortTimeout);
        Cluster.GetVolume(leader).Free();
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task KeepsCommitsAndRejoinsIdleLeader_WhenDiskFillsWhileReplicaIsFarBehind()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                LoopWaitSeconds = 2,
                VolumeMebibytes = 400,
                UseWitness = false,
                DcsOverrides = new() { ["postgresql"] = new JsonObject { ["use_pg_rewind"] = false } },
            }
        );
        var replica = Cluster.Nodes.Single(node => node != leader);
        var walSender = leader
            .GetPostgresProcesses()
            .Single(p => p.Title.Contains("walsender", StringComparison.Ordinal));
        LinuxProcesses.Suspend(walSender.Pid);
        const string Write5Megabytes = "SELECT pg_logical_emit_message(true, 'load', repeat('x', 5000000))";
        for (var i = 0; i < 16; i++)
        {
            await leader.QueryAsync(Write5Megabytes);
        }

        await leader.QueryAsync("CREATE TABLE last_commit AS SELECT 42 AS answer");

        // PostgreSQL panics in the middle of a record, at the end of the last segment.
        Cluster.GetVolume(leader).Fill();
        await Assert.ThrowsAnyAsync<NpgsqlException>(async () =>
        {
            while (true)
            {
                await leader.QueryAsync(Write5Megabytes);
            }
        });

        await Cluster.WaitForLeaderAsync(replica, LongTimeout);
        Assert.Equal("42", await replica.QueryAsync("SELECT answer FROM last_commit"));
        Cluster.GetVolume(leader).Free();
        await Cluster.WaitForReplicasAsync(1, LongTimeout);
        await TestCluster.WaitUntilCaughtUpAsync(replica, [leader], LongTimeout);
    }

    [Fact]
    public async Task WarnsAndNamesSlot_WhenSlotRetainsTooMuchWal()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 1,
                LoopWaitSeconds = 1,
                VolumeMebibytes = 400,
                DcsOverrides = new()
                {
                    ["slots"] = new JsonObject { ["forgotten"] = new JsonObject { ["type"] = "physical" } },
                },
            }
        );
        await Eventually.HoldsAsync("the slot exists", ShortTimeout, async () =>
            await leader.QueryAsync("SELECT count(restart_lsn) FROM pg_replication_slots WHERE slot_name = 'forgotten'")
            == "1"
        );

        for (var segment = 0; segment < 14; segment++) // 16 MiB each; in total more than half of the volume
        {
            await WalSegments.SwitchAsync(leader);
        }

        await WaitForListedProblemAsync(leader, "the inactive physical slot forgotten retains more WAL");
        Assert.Contains(leader.ReadLog(), entry => entry.IsFinding(FindingCatalog.SlotFillsDisk, "forgotten"));
        await AssertWritableAsync(leader.Name);

        await leader.QueryAsync("SELECT pg_replication_slot_advance('forgotten', pg_current_wal_flush_lsn())");
        await Eventually.HoldsAsync("the warning is cleared", LongTimeout, async () =>
            await GetMetricAsync(leader, "haagent_has_problem") == "0"
        );
    }
}
