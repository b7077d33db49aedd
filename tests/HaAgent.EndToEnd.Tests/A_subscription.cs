using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// A logical replication subscriber outside the cluster receives every row, even when the leader changes.
/// </summary>
public class A_subscription : ClusterTest
{
    private const string Slot = "reports";

    private static readonly ClusterOptions Options = new()
    {
        LoopWaitSeconds = 1,
        Password = "secret",
        MoreDcs = new()
        {
            ["synchronous_mode"] = true,
            ["postgresql"] = new JsonObject
            {
                ["parameters"] = new JsonObject { ["wal_level"] = "logical", ["wal_receiver_status_interval"] = "1s" },
            },
        },
    };

    [Fact]
    public async Task Misses_nothing_over_a_switchover_and_over_a_crash_of_the_primary()
    {
        var first = await StartAsync(Options);

        // The publication must be older than the slot, or decoding from the slot would not find it.
        await first.QueryAsync($"CREATE PUBLICATION {Slot} FOR TABLE {WriterClient.Table}");
        var asked = await first.Rest.PatchConfigAsync(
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
        Assert.True(asked.Code == 200, asked.Body);
        await Eventually.HoldsAsync("the leader has the slot", Patience, async () => await HasSlotAsync(first));
        await using var outside = await TestCluster.StartAsync(
            new ClusterOptions
            {
                Scope = "outside",
                Nodes = 1,
                Store = Cluster.Store,
                Witness = false,
                Password = "secret",
            }
        );
        var subscriber = outside.Nodes[0];
        await subscriber.QueryAsync(
            $"""
            CREATE SUBSCRIPTION {Slot} CONNECTION '{Anybody()}' PUBLICATION {Slot}
            WITH (create_slot = false, copy_data = false)
            """
        );
        await using var writer = Cluster.StartWriter(Pace);
        await WaitForSafeCopiesAsync(first);

        var answer = await first.Rest.PostAsync("/switchover", new() { ["leader"] = first.Name });
        Assert.True(answer.Code == 200, answer.Body);
        var second = await Cluster.WaitForLeaderAsync(Patience, otherThan: first);
        await writer.NextAcknowledgementAsync(Patience);
        await WaitForSafeCopiesAsync(second);

        // Before version 17, PostgreSQL may send a subscriber rows that no replica has yet. If the primary then fails,
        // the subscriber is ahead of the new leader and skips rows. Suspend the walsender to rule this out.
        var sender = await Eventually.YieldsAsync("the subscriber reads from the new leader", Patience, () =>
            second.QueryAsync($"SELECT active_pid FROM pg_replication_slots WHERE slot_name = '{Slot}'")
        );
        Assert.True(LinuxProcesses.Send(int.Parse(sender, CultureInfo.InvariantCulture), Signal.Stop));
        await writer.NextAcknowledgementAsync(Patience);
        await Cluster.LoseHostAndLeaseAsync(second);
        var third = await Cluster.WaitForLeaderAsync(Patience, otherThan: second);
        await writer.NextAcknowledgementAsync(Patience);
        second.Start();
        await Cluster.WaitForReplicasAsync(2, Patience);
        await AssertNothingLostAsync(writer, Cluster.Nodes);

        var written = await third.QueryAsync($"SELECT count(*) FROM {WriterClient.Table}");
        await Eventually.HoldsAsync($"the subscriber has all {written} rows", Patience, async () =>
            await subscriber.QueryAsync($"SELECT count(*) FROM {WriterClient.Table}") == written
        );
        await AssertOneWriterAtMostAsync();
    }

    /// <summary>Builds a libpq connection string that connects to whichever node is the primary.</summary>
    private string Anybody()
    {
        var nodes = Cluster.Nodes.Select(node => node.Configuration).ToList();
        var hosts = string.Join(',', nodes.Select(node => node.Address));
        var ports = string.Join(',', nodes.Select(node => node.PostgresPort));
        return $"host={hosts} port={ports} "
            + "target_session_attrs=read-write user=postgres password=secret dbname=postgres connect_timeout=2";
    }

    private async Task WaitForSafeCopiesAsync(AgentProcess leader)
    {
        foreach (var replica in Cluster.Nodes.Where(node => node != leader))
        {
            await Eventually.HoldsAsync($"{replica.Name} has a usable copy of the slot", Patience, async () =>
                await HasSlotAsync(replica)
                && replica.LastLog(int.MaxValue).LastIndexOf($"Logical slot {Slot} is safe", StringComparison.Ordinal)
                    > replica.LastLog(int.MaxValue).LastIndexOf("Starting PostgreSQL", StringComparison.Ordinal)
            );
        }
    }

    private static async Task<bool> HasSlotAsync(AgentProcess node) =>
        await node.QueryAsync(
            $"SELECT count(*) FROM pg_replication_slots WHERE slot_name = '{Slot}' AND wal_status <> 'lost'"
        ) == "1";
}
