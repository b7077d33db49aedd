using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Replication;

/// <summary>
/// Tests that the agents create, advance and drop replication slots. A slot that is never advanced fills the disk, and
/// a slot with an old <c>xmin</c> bloats every table of the cluster.
/// </summary>
public class SlotManagementTests : ClusterTestBase
{
    private static readonly ClusterOptions Options = new()
    {
        UseWitness = false,
        LoopWaitSeconds = 1,
        DcsOverrides = new()
        {
            ["member_slots_ttl"] = 5,
            ["postgresql"] = new JsonObject { ["parameters"] = new JsonObject { ["hot_standby_feedback"] = "on" } },
        },
    };

    [Fact]
    public async Task ClearsXminOnFormerPrimaryAndDropsSlotOfLostMember()
    {
        var oldLeader = await StartAsync(Options);
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await oldLeader.QueryAsync("SELECT pg_logical_emit_message(true, '', '')");
        await Eventually.HoldsAsync("the slots of the replicas have an xmin", LongTimeout, async () =>
            await CountSlotsAsync(oldLeader, "xmin IS NOT NULL") == 2
        );

        var response = await oldLeader.Rest.PostAsync("/switchover", new() { ["leader"] = oldLeader.Name });
        Assert.True(response.StatusCode == 200, response.Body);
        var leader = await Cluster.WaitForLeaderAsync(ShortTimeout, otherThan: oldLeader);
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await Eventually.HoldsAsync($"the slots on {oldLeader.Name} have no xmin", LongTimeout, async () =>
            await CountSlotsAsync(oldLeader, "xmin IS NULL") == 2
        );

        var lostMember = Cluster.Nodes.Single(node => node != oldLeader && node != leader);
        await Cluster.KillHostAndRevokeLeaseAsync(lostMember);
        foreach (var node in (TestNode[])[leader, oldLeader])
        {
            await Eventually.HoldsAsync($"{lostMember.Name} has no slot on {node.Name}", LongTimeout, async () =>
                await CountSlotsAsync(node, $"slot_name = '{lostMember.Name}'") == 0
            );
        }
    }

    [Fact]
    public async Task AdvancesSlotOnPrimary_WhenReplicaCascades()
    {
        var leader = await StartAsync(Options);
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        var source = Cluster.Nodes.First(node => node != leader);
        var cascading = Cluster.Nodes.Last(node => node != leader);
        cascading.WriteConfiguration(
            cascading.Configuration with
            {
                LocalOverrides = new() { ["tags"] = new JsonObject { ["replicatefrom"] = source.Name } },
            }
        );
        Assert.True(cascading.Agent.Send(Signal.Hangup));
        await Eventually.HoldsAsync($"{cascading.Name} streams from {source.Name}", LongTimeout, async () =>
            await CountSlotsAsync(source, $"slot_name = '{cascading.Name}' AND active") == 1
        );

        await leader.QueryAsync("CREATE TABLE written AS SELECT generate_series(1, 100000)");
        var endLsn = await leader.QueryAsync("SELECT pg_current_wal_flush_lsn()");
        await Eventually.HoldsAsync($"{leader.Name} has advanced the slot of {cascading.Name}", LongTimeout, async () =>
            await CountSlotsAsync(
                leader,
                $"slot_name = '{cascading.Name}' AND restart_lsn >= '{endLsn}' AND xmin IS NULL"
            ) == 1
        );
        Assert.Equal("streaming", (string?)(await cascading.GetPublishedStatusAsync())["replication_state"]);
    }

    [Fact]
    public async Task MaintainsPermanentSlotsAndDropsOnlyFormerOnes()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                UseWitness = false,
                LoopWaitSeconds = 1,
                DcsOverrides = new()
                {
                    ["slots"] = new JsonObject
                    {
                        ["archive"] = new JsonObject { ["type"] = "physical" },
                        ["reports"] = new JsonObject { ["database"] = "postgres", ["plugin"] = "pgoutput" },
                        ["retired"] = new JsonObject { ["type"] = "physical" },
                        // This name conflicts with the slot of the member c.
                        ["c"] = new JsonObject { ["database"] = "postgres", ["plugin"] = "pgoutput" },
                    },
                    ["ignore_slots"] = new JsonArray(new JsonObject { ["name"] = "by_hand" }),
                    ["postgresql"] = new JsonObject
                    {
                        ["parameters"] = new JsonObject { ["wal_level"] = "logical", ["wal_keep_size"] = "16MB" },
                    },
                },
            }
        );
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        foreach (var node in Cluster.Nodes)
        {
            await Eventually.HoldsAsync($"{node.Name} has the slot 'archive'", LongTimeout, async () =>
                await CountSlotsAsync(node, "slot_name = 'archive' AND restart_lsn IS NOT NULL") == 1
            );
        }

        await Eventually.HoldsAsync("the leader has the slot 'reports'", LongTimeout, async () =>
            await CountSlotsAsync(leader, "slot_name = 'reports' AND plugin = 'pgoutput'") == 1
        );
        await Eventually.HoldsAsync("/status has the positions of both slots", LongTimeout, async () =>
            JsonNode.Parse((await Cluster.ReadDcsKeyAsync("status"))?.Value ?? "{}")!["slots"] is JsonObject slots
            && slots.ContainsKey("reports")
            && slots.ContainsKey("archive")
        );
        Assert.Equal(0, await CountSlotsAsync(leader, "slot_name = 'c' AND plugin IS NOT NULL"));
        await WaitForListedProblemAsync(leader, "the logical slot c is not created");

        await AssertOnlyFormerSlotsAreDroppedAsync(leader);
        await AssertInvalidatedSlotsAreRecreatedAsync(leader);
        await AssertMissingPluginIsReportedAsync(leader);
    }

    private static async Task AssertOnlyFormerSlotsAreDroppedAsync(TestNode leader)
    {
        var supportsFailoverSlots = PostgresInstallation.Major >= 17;
        if (supportsFailoverSlots)
        {
            await leader.QueryAsync(
                "SELECT pg_create_logical_replication_slot('native', 'pgoutput', failover => true)"
            );
        }

        await leader.QueryAsync(
            "SELECT pg_create_physical_replication_slot('by_hand', true), pg_create_physical_replication_slot('forgotten', true)"
        );
        await leader.QueryAsync("SELECT pg_create_logical_replication_slot('forgotten_too', 'pgoutput')");
        Assert.Equal(1, await CountSlotsAsync(leader, "slot_name = 'retired'"));
        await leader.Rest.PatchConfigAsync(new() { ["slots"] = new JsonObject { ["retired"] = null } });
        await Eventually.HoldsAsync("the slot that has left the configuration is dropped", LongTimeout, async () =>
            await CountSlotsAsync(leader, "slot_name = 'retired'") == 0
        );
        Assert.Equal(2, await CountSlotsAsync(leader, "slot_name LIKE 'forgotten%'"));
        await leader.QueryAsync(
            "SELECT pg_drop_replication_slot('forgotten'), pg_drop_replication_slot('forgotten_too')"
        );
        Assert.Equal(1, await CountSlotsAsync(leader, "slot_name = 'by_hand'"));
        Assert.Equal(supportsFailoverSlots ? 1 : 0, await CountSlotsAsync(leader, "slot_name = 'native'"));
    }

    private async Task AssertInvalidatedSlotsAreRecreatedAsync(TestNode leader)
    {
        // The permanent slots have no consumer, so a low max_slot_wal_keep_size invalidates them.
        await leader.QueryAsync("ALTER SYSTEM SET max_slot_wal_keep_size = '1MB'");
        await leader.QueryAsync("SELECT pg_reload_conf()");
        var before = await leader.QueryAsync("SELECT pg_current_wal_lsn()");
        for (var i = 0; i < 4; i++)
        {
            await leader.QueryAsync("SELECT pg_logical_emit_message(false, '', repeat('x', 1000000))");
            await leader.QueryAsync("SELECT pg_switch_wal()");
        }

        var written = await leader.QueryAsync("SELECT pg_current_wal_lsn()");
        await Eventually.HoldsAsync(
            "the slots of the replicas have advanced, so that the checkpoint will not invalidate them",
            LongTimeout,
            async () =>
                await CountSlotsAsync(leader, $"active AND restart_lsn >= '{written}'") == Cluster.Nodes.Count - 1
        );
        await leader.QueryAsync("CHECKPOINT");
        await Eventually.HoldsAsync("both permanent slots are recreated", LongTimeout, async () =>
            await CountSlotsAsync(
                leader,
                $"slot_name IN ('archive', 'reports') AND wal_status <> 'lost' AND restart_lsn > '{before}'"
            ) == 2
        );
    }

    private async Task AssertMissingPluginIsReportedAsync(TestNode leader)
    {
        var patched = await leader.Rest.PatchConfigAsync(
            new()
            {
                ["slots"] = new JsonObject
                {
                    ["cdc"] = new JsonObject { ["database"] = "postgres", ["plugin"] = "not_installed" },
                },
            }
        );
        Assert.True(patched.StatusCode == 200, patched.Body);
        await WaitForListedProblemAsync(leader, "the logical slot cdc cannot be created on this member");
        await leader.WaitForLogAsync(ShortTimeout, LogId.SlotsOutOfSync, "not_installed");
    }

    private static async Task<int> CountSlotsAsync(TestNode node, string condition) =>
        int.Parse(
            await node.QueryAsync($"SELECT count(*) FROM pg_replication_slots WHERE {condition}") ?? "-1",
            CultureInfo.InvariantCulture
        );
}
