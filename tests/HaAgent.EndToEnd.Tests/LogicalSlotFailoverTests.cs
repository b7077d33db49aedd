using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>A replica joins after the consumer of a permanent logical slot has fallen behind.</summary>
public class LogicalSlotFailoverTests : ClusterTest
{
    private const string Slot = "reports";
    private const string Metric = "haagent_logical_slot_recreated";
    private const string Report = $"Logical slot {Slot} had to be recreated on b";
    private const string Refusal = $"b has no usable copy of the logical slot {Slot}";

    private const string ConsumeInserts = $"""
        SELECT count(*)
          FROM pg_logical_slot_get_binary_changes('{Slot}', NULL, NULL, 'proto_version', '1', 'publication_names', 'p')
         WHERE get_byte(data, 0) = ascii('I')
        """;

    [Fact]
    public async Task ConsumerGetsEveryRow_WhenTheNewLeaderJoinedAfterTheRowsWereWritten()
    {
        var (first, second) = await StartWithUnreadRowsAsync();
        second.Start();
        await WaitForUsableCopyAsync(second);
        await SwitchOverAsync(second);
        await second.QueryAsync("INSERT INTO t VALUES (101)");
        Assert.Equal("101", await second.QueryAsync(ConsumeInserts));

        // A slot copy that has missed several advances of catalog_xmin becomes usable again, even with an idle
        // consumer.
        await first.StopAsync(Patience);
        for (var round = 0; round < 3; round++)
        {
            await second.QueryAsync("INSERT INTO t VALUES (0)");
            await second.QueryAsync("CHECKPOINT");
            Assert.Equal("1", await second.QueryAsync(ConsumeInserts));
        }

        first.Start();
        await WaitForUsableCopyAsync(first);
        Assert.DoesNotContain("recreated", await ListAsync(), StringComparison.Ordinal);
        Assert.Equal("0", await MetricAsync(second, Metric));
    }

    [Fact]
    public async Task KeepsACopyAndFetchesItsWal_WhenOnlyTheStateFileWasCopied()
    {
        var (first, second) = await StartWithUnreadRowsAsync();
        second.Start();
        await WaitForUsableCopyAsync(second);
        await second.StopAsync(Patience);

        // Patroni copies only the state file of a slot, so its WAL may be missing.
        File.Delete(Path.Combine(second.DataDirectory, "pg_wal", await SegmentOfSlotAsync(first)));

        // Advance the slot, so that the replica tries to advance its copy as soon as it restarts.
        await first.QueryAsync(
            $"""
            SELECT pg_replication_slot_advance(
                       slot_name, ('0/' || to_hex((confirmed_flush_lsn - '0/0')::int + 1))::pg_lsn)::text
              FROM pg_replication_slots WHERE slot_name = '{Slot}'
            """
        );
        second.Start();
        await WaitForUsableCopyAsync(second);
        await SwitchOverAsync(second);
        Assert.Equal("100", await second.QueryAsync(ConsumeInserts));
        Assert.DoesNotContain("is dropped", second.LastLog(int.MaxValue), StringComparison.Ordinal);
    }

    [Fact]
    public async Task RefusesSwitchoverAndReportsTheLossUntilAcknowledged_WhenTheCandidateCannotCopyTheSlot()
    {
        var (first, second) = await StartWithUnreadRowsAsync();
        await DeleteWalOfSlotAsync(first);
        second.Start();
        await ListSaysAsync(second, $"the logical slot {Slot} cannot be made here");
        await Cluster.WaitUntilStreamingAsync(second, Patience);
        await AssertSwitchoversAreRefusedAsync(first);

        await SwitchOverAsync(second, "--allow-slot-loss");
        await Eventually.HoldsAsync("b has recreated the slot", Patience, () => HasSlotAsync(second));
        Assert.Contains(Report, await ListAsync(), StringComparison.Ordinal);

        await WaitForUsableCopyAsync(first);
        await SwitchOverAsync(first);
        await second.StopAsync(Patience);
        second.Start();
        await Cluster.WaitUntilStreamingAsync(second, Patience);
        Assert.Contains(Report, await ListAsync(), StringComparison.Ordinal);
        foreach (var node in Cluster.Nodes)
        {
            Assert.Equal("1", await MetricAsync(node, Metric));
            Assert.Contains($"{Slot} had to be recreated on b", node.LastLog(int.MaxValue), StringComparison.Ordinal);
        }

        (await Cluster.Ctl.RunAsync(["acknowledge-slot", Cluster.Scope, Slot])).OrThrow();
        await Eventually.HoldsAsync("the metric is 0", Patience, async () => await MetricAsync(first, Metric) == "0");
        Assert.DoesNotContain("recreated", await ListAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task SwitchesOverToTheMemberWithTheCopy_WhenAnotherHasAHigherPriority()
    {
        var (first, second) = await StartWithUnreadRowsAsync(nodes: 3);
        second.Start();
        await WaitForUsableCopyAsync(second);
        await DeleteWalOfSlotAsync(first);
        var third = Cluster["c"];
        third.WriteConfiguration(
            third.Configuration with
            {
                MoreLocal = new() { ["tags"] = new JsonObject { ["failover_priority"] = 9 } },
            }
        );
        third.Start();
        await Cluster.WaitForReplicasAsync(2, Patience);

        var answer = await first.Rest.PostAsync("/switchover", new() { ["leader"] = "a" });
        Assert.Equal("Successfully switched over to \"b\"", answer.Body);
        await Cluster.WaitForLeaderAsync(second, Patience);
        Assert.Equal("100", await second.QueryAsync(ConsumeInserts));
    }

    /// <summary>
    /// Deletes the slot's oldest WAL segment, so that no replica that joins later can get a usable copy.
    /// </summary>
    private static async Task DeleteWalOfSlotAsync(AgentProcess primary)
    {
        await primary.QueryAsync("CHECKPOINT");
        File.Delete(Path.Combine(primary.DataDirectory, "pg_wal", await SegmentOfSlotAsync(primary)));
    }

    private static async Task<string> SegmentOfSlotAsync(AgentProcess primary) =>
        (
            await primary.QueryAsync(
                $"SELECT pg_walfile_name(restart_lsn) FROM pg_replication_slots WHERE slot_name = '{Slot}'"
            )
        )!;

    private static async Task<bool> HasSlotAsync(AgentProcess node) =>
        await node.QueryAsync(
            $"SELECT count(*) FROM pg_replication_slots WHERE slot_name = '{Slot}' AND confirmed_flush_lsn IS NOT NULL"
        ) == "1";

    /// <summary>Starts node a with a logical slot that has 100 unread rows.</summary>
    /// <returns>The primary a, and node b, which has not been started.</returns>
    private async Task<(AgentProcess First, AgentProcess Second)> StartWithUnreadRowsAsync(int nodes = 2)
    {
        await PrepareAsync(
            new ClusterOptions
            {
                Nodes = nodes,
                Witness = false,
                LoopWaitSeconds = 1,
                MoreDcs = new() { ["postgresql"] = JsonNode.Parse("""{"parameters": {"wal_level": "logical"}}""") },
            }
        );
        var first = Cluster["a"];
        first.Start();
        await Cluster.WaitForLeaderAsync(first, Patience);
        await first.QueryAsync("CREATE TABLE t (i int); CREATE PUBLICATION p FOR TABLE t");
        var patched = await first.Rest.PatchConfigAsync(
            new()
            {
                ["slots"] = new JsonObject
                {
                    [Slot] = new JsonObject { ["database"] = "postgres", ["plugin"] = "pgoutput" },
                },
            }
        );
        Assert.True(patched.Code == 200, patched.Body);
        await Eventually.HoldsAsync("a has the slot", Patience, () => HasSlotAsync(first));
        await first.QueryAsync("INSERT INTO t SELECT generate_series(1, 100)");
        await first.QueryAsync("SELECT pg_switch_wal()");
        return (first, Cluster["b"]);
    }

    private async Task AssertSwitchoversAreRefusedAsync(AgentProcess leader)
    {
        var forced = await Cluster.Ctl.RunAsync(["switchover", "--candidate", "b", "--force"]);
        Assert.Equal(1, forced.ExitCode);
        Assert.Contains(Refusal, forced.Err, StringComparison.Ordinal);

        var immediate = await leader.Rest.PostAsync("/switchover", new() { ["leader"] = "a" });
        Assert.Equal(412, immediate.Code);
        Assert.Contains(Refusal, immediate.Body, StringComparison.Ordinal);

        // The leader reads a scheduled switchover from the DCS, like a request that was written there directly.
        var at = DateTimeOffset.UtcNow.AddSeconds(3).ToString("O");
        var scheduled = await leader.Rest.PostAsync("/switchover", new() { ["leader"] = "a", ["scheduled_at"] = at });
        Assert.True(scheduled.Code == 202, scheduled.Body);
        await Eventually.HoldsAsync("the leader refuses the scheduled switchover", Patience, async () =>
            leader.LastLog(int.MaxValue).Contains("rule P71", StringComparison.Ordinal)
            && (await Cluster.ReadStoreAsync("failover"))?.Value == "{}"
        );
        await AssertWritableAsync("a");
    }

    private async Task SwitchOverAsync(AgentProcess candidate, params string[] options)
    {
        var run = await Cluster.Ctl.RunAsync(["switchover", "--candidate", candidate.Name, "--force", .. options]);
        Assert.Contains("Successfully switched over", run.OrThrow().Out, StringComparison.Ordinal);
        await Cluster.WaitForLeaderAsync(candidate, Patience);
    }

    private Task WaitForUsableCopyAsync(AgentProcess replica) =>
        Eventually.HoldsAsync($"{replica.Name} publishes a usable copy of the slot", Patience, async () =>
            JsonNode
                .Parse((await Cluster.ReadStoreAsync($"members/{replica.Name}"))?.Value ?? "{}")!["haagent"]
                ?["logical_slots"]
                is JsonArray { Count: 1 }
        );

    private async Task<string> ListAsync() => (await Cluster.Ctl.RunAsync(["list"])).OrThrow().Out;
}
