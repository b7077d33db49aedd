using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using Npgsql;

namespace HaAgent.EndToEnd.Tests;

/// <summary>Each node keeps all of its files on one small volume: data, WAL, the agent's state and its log.</summary>
public class A_full_disk : ClusterTest
{
    [Fact]
    public async Task Of_a_replica_disturbs_nobody_and_of_the_primary_moves_the_lead_and_both_come_back_when_there_is_room()
    {
        var leader = await StartAsync(new ClusterOptions { LoopWaitSeconds = 1, VolumeMebibytes = 400 });
        await Cluster.RequireOneReplicaAsync();
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);

        var replica = Cluster.Nodes.First(n => n != leader);
        Cluster.VolumeOf(replica).Fill();
        for (var file = 0; file < 4; file++)
        {
            await WalSegments.SwitchAsync(leader);
        }

        // The agent must also be able to start on a full disk, because systemd would restart it after a crash.
        await replica.KillAgentAsync();
        replica.Start();
        await writer.NextAcknowledgementAsync(Soon);
        Assert.Equal("", writer.Disturbance);
        Cluster.VolumeOf(replica).Free();
        await Cluster.WaitForReplicasAsync(2, Patience);

        Cluster.VolumeOf(leader).Fill();
        await Assert.ThrowsAnyAsync<NpgsqlException>(async () => // PostgreSQL panics
        {
            while (true)
            {
                await WalSegments.SwitchAsync(leader);
            }
        });
        await Cluster.WaitForLeaderAsync(Patience, otherThan: leader);
        await writer.NextAcknowledgementAsync(Soon);
        Cluster.VolumeOf(leader).Free();
        await Cluster.WaitForReplicasAsync(2, Patience);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    public async Task Is_announced_in_time_with_the_name_of_the_slot_that_fills_it()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 1,
                LoopWaitSeconds = 1,
                VolumeMebibytes = 400,
                MoreDcs = new()
                {
                    ["slots"] = new JsonObject { ["forgotten"] = new JsonObject { ["type"] = "physical" } },
                },
            }
        );
        await Eventually.HoldsAsync("the slot exists", Soon, async () =>
            await leader.QueryAsync("SELECT count(restart_lsn) FROM pg_replication_slots WHERE slot_name = 'forgotten'")
            == "1"
        );

        for (var file = 0; file < 14; file++) // 16 MiB each, more than half of the volume
        {
            await WalSegments.SwitchAsync(leader);
        }

        await Eventually.HoldsAsync("the log names the slot", Soon, () =>
            leader.LastLog(100).Contains("The replication slot forgotten keeps", StringComparison.Ordinal)
        );
        await ListSaysAsync(leader, "the replication slot forgotten keeps more WAL");
        await AssertWritableAsync(leader.Name);

        await leader.QueryAsync("SELECT pg_replication_slot_advance('forgotten', pg_current_wal_flush_lsn())");
        await Eventually.HoldsAsync("the warning is cleared", Soon, async () =>
            await MetricAsync(leader, "haagent_in_trouble") == "0"
        );
    }
}
