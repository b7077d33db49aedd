using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Replication;

/// <summary>
/// Tests that a logical replication subscriber outside the cluster receives every row, even when the leader changes.
/// </summary>
public class LogicalSubscriptionTests : ClusterTestBase
{
    private const string Slot = "reports";

    private static readonly ClusterOptions Options = new()
    {
        LoopWaitSeconds = 1,
        Password = "secret",
        DcsOverrides = new()
        {
            ["synchronous_mode"] = true,
            ["postgresql"] = new JsonObject
            {
                ["parameters"] = new JsonObject { ["wal_level"] = "logical", ["wal_receiver_status_interval"] = "1s" },
            },
        },
    };

    [Fact]
    public async Task SubscriberGetsEveryRow_AcrossSwitchoverAndFailover()
    {
        var first = await StartAsync(Options);

        // The publication must be older than the slot, or decoding would fail because it cannot find the publication.
        await first.QueryAsync($"CREATE PUBLICATION {Slot} FOR TABLE {WriterClient.Table}");
        var patched = await first.Rest.PatchConfigAsync(
            new()
            {
                ["slots"] = new JsonObject
                {
                    [Slot] = new JsonObject
                    {
                        ["type"] = "logical",
                        ["database"] = "postgres",
                        ["plugin"] = "pgoutput",
                    },
                },
            }
        );
        Assert.True(patched.StatusCode == 200, patched.Body);
        await Eventually.HoldsAsync("the leader has the slot", LongTimeout, async () => await HasSlotAsync(first));
        await using var subscriberCluster = await TestCluster.StartAsync(
            new ClusterOptions
            {
                Scope = "outside",
                Nodes = 1,
                SharedDcs = Cluster.Dcs,
                UseWitness = false,
                Password = "secret",
            }
        );
        var subscriber = subscriberCluster.Nodes[0];
        await subscriber.QueryAsync(
            $"""
            CREATE SUBSCRIPTION {Slot} CONNECTION '{BuildPrimaryConninfo()}' PUBLICATION {Slot}
            WITH (create_slot = false, copy_data = false)
            """
        );
        await using var writer = Cluster.StartWriter(WriteInterval);
        await WaitForUsableSlotCopiesAsync(first);

        var response = await first.Rest.PostAsync("/switchover", new() { ["leader"] = first.Name });
        Assert.True(response.StatusCode == 200, response.Body);
        var second = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: first);
        await writer.WaitForCommitAsync(LongTimeout);
        await WaitForUsableSlotCopiesAsync(second);

        // Before version 17, PostgreSQL may send a subscriber rows that no replica has yet. If the primary then fails,
        // the subscriber is ahead of the new leader and skips rows. Suspend the walsender to rule this out.
        var walSenderPid = await Eventually.FindAsync("the subscriber reads from the new leader", LongTimeout, () =>
            second.QueryAsync($"SELECT active_pid FROM pg_replication_slots WHERE slot_name = '{Slot}'")
        );
        Assert.True(LinuxProcesses.Send(int.Parse(walSenderPid, CultureInfo.InvariantCulture), Signal.Stop));
        await writer.WaitForCommitAsync(LongTimeout);
        await Cluster.KillHostAndRevokeLeaseAsync(second);
        var third = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: second);
        await writer.WaitForCommitAsync(LongTimeout);
        second.Start();
        await Cluster.WaitForReplicasAsync(2, LongTimeout);

        // The returning node restarts its server once more to copy the slot, which would interrupt the comparison.
        await WaitForUsableSlotCopiesAsync(third);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);

        var written = await third.QueryAsync($"SELECT count(*) FROM {WriterClient.Table}");
        await Eventually.HoldsAsync($"the subscriber has all {written} rows", LongTimeout, async () =>
            await subscriber.QueryAsync($"SELECT count(*) FROM {WriterClient.Table}") == written
        );
        await AssertNoSplitBrainAsync();
    }

    /// <summary>Builds a libpq connection string that connects to whichever node is the primary.</summary>
    private string BuildPrimaryConninfo()
    {
        var nodes = Cluster.Nodes.Select(node => node.Configuration).ToList();
        var hosts = string.Join(',', nodes.Select(node => node.Address));
        var ports = string.Join(',', nodes.Select(node => node.PostgresPort));
        return $"host={hosts} port={ports} "
            + "target_session_attrs=read-write user=postgres password=secret dbname=postgres connect_timeout=2";
    }

    private async Task WaitForUsableSlotCopiesAsync(TestNode leader)
    {
        foreach (var replica in Cluster.Nodes.Where(node => node != leader))
        {
            await Eventually.HoldsAsync($"{replica.Name} has a usable copy of the slot", LongTimeout, async () =>
                await HasSlotAsync(replica)
                && replica
                    .ReadLog()
                    .Reverse()
                    .TakeWhile(entry => !entry.Is(LogId.PostgresStarting))
                    .Any(entry => entry.Is(LogId.SlotCopyVerified, $" {Slot} "))
            );
        }
    }

    private static async Task<bool> HasSlotAsync(TestNode node) =>
        await node.QueryAsync(
            $"SELECT count(*) FROM pg_replication_slots WHERE slot_name = '{Slot}' AND wal_status <> 'lost'"
        ) == "1";
}
