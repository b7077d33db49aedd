using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// A slot that is never advanced fills the disk, and a slot with an old <c>xmin</c> bloats every table of the cluster.
/// </summary>
public class Replication_slots : ClusterTest
{
    private static readonly ClusterOptions Options = new()
    {
        Witness = false,
        LoopWaitSeconds = 1,
        MoreDcs = new()
        {
            ["member_slots_ttl"] = 5,
            ["postgresql"] = new JsonObject { ["parameters"] = new JsonObject { ["hot_standby_feedback"] = "on" } },
        },
    };

    [Fact]
    public async Task Hold_nothing_back_on_a_former_primary_and_go_with_their_member()
    {
        var old = await StartAsync(Options);
        await Cluster.WaitForReplicasAsync(2, Patience);
        await old.QueryAsync("SELECT pg_logical_emit_message(true, '', '')");
        await Eventually.HoldsAsync("the slots of the replicas have an xmin", Patience, async () =>
            await CountAsync(old, "xmin IS NOT NULL") == 2
        );

        var answer = await old.Rest.PostAsync("/switchover", new() { ["leader"] = old.Name });
        Assert.True(answer.Code == 200, answer.Body);
        var leader = await Cluster.WaitForLeaderAsync(Soon, otherThan: old);
        await Cluster.WaitForReplicasAsync(2, Patience);
        await Eventually.HoldsAsync($"the slots on {old.Name} have no xmin", Patience, async () =>
            await CountAsync(old, "xmin IS NULL") == 2
        );

        var gone = Cluster.Nodes.Single(node => node != old && node != leader);
        await Cluster.LoseHostAndLeaseAsync(gone);
        foreach (var node in (AgentProcess[])[leader, old])
        {
            await Eventually.HoldsAsync($"{gone.Name} has no slot on {node.Name}", Patience, async () =>
                await CountAsync(node, $"slot_name = '{gone.Name}'") == 0
            );
        }
    }

    [Fact]
    public async Task Move_on_the_primary_for_a_replica_that_streams_from_another()
    {
        var leader = await StartAsync(Options);
        await Cluster.WaitForReplicasAsync(2, Patience);
        var (source, cascading) = (
            Cluster.Nodes.First(node => node != leader),
            Cluster.Nodes.Last(node => node != leader)
        );
        cascading.WriteConfiguration(
            cascading.Configuration with
            {
                MoreLocal = new() { ["tags"] = new JsonObject { ["replicatefrom"] = source.Name } },
            }
        );
        Assert.True(cascading.Agent.Send(Signal.Hangup));
        await Eventually.HoldsAsync($"{cascading.Name} streams from {source.Name}", Patience, async () =>
            await CountAsync(source, $"slot_name = '{cascading.Name}' AND active") == 1
        );

        await leader.QueryAsync("CREATE TABLE written AS SELECT generate_series(1, 100000)");
        var end = await leader.QueryAsync("SELECT pg_current_wal_flush_lsn()");
        await Eventually.HoldsAsync($"{leader.Name} has advanced the slot of {cascading.Name}", Patience, async () =>
            await CountAsync(leader, $"slot_name = '{cascading.Name}' AND restart_lsn >= '{end}' AND xmin IS NULL") == 1
        );
        Assert.Equal("streaming", (string?)(await cascading.PublishedAsync())["replication_state"]);
    }

    [Fact]
    public async Task Asked_for_by_the_operator_are_there_and_others_go()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Witness = false,
                LoopWaitSeconds = 1,
                MoreDcs = new()
                {
                    ["slots"] = new JsonObject
                    {
                        ["archive"] = new JsonObject { ["type"] = "physical" },
                        ["reports"] = new JsonObject { ["database"] = "postgres", ["plugin"] = "pgoutput" },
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
        await Cluster.WaitForReplicasAsync(2, Patience);
        foreach (var node in Cluster.Nodes)
        {
            await Eventually.HoldsAsync($"{node.Name} has the slot 'archive'", Patience, async () =>
                await CountAsync(node, "slot_name = 'archive' AND restart_lsn IS NOT NULL") == 1
            );
        }

        await Eventually.HoldsAsync("the leader has the slot 'reports'", Patience, async () =>
            await CountAsync(leader, "slot_name = 'reports' AND plugin = 'pgoutput'") == 1
        );
        await Eventually.HoldsAsync("/status has the positions of both slots", Patience, async () =>
            JsonNode.Parse((await Cluster.ReadStoreAsync("status"))?.Value ?? "{}")!["slots"] is JsonObject told
            && told.ContainsKey("reports")
            && told.ContainsKey("archive")
        );
        Assert.Equal(0, await CountAsync(leader, "slot_name = 'c' AND plugin IS NOT NULL"));
        await ListSaysAsync(leader, "the logical slot c is not made");

        await AssertUnknownSlotsAreDroppedAsync(leader);
        await AssertInvalidatedSlotsAreRecreatedAsync(leader);
        await AssertMissingPluginIsReportedAsync(leader);
    }

    private static async Task AssertUnknownSlotsAreDroppedAsync(AgentProcess leader)
    {
        var keptByPostgres = PostgresInstallation.Major >= 17;
        if (keptByPostgres)
        {
            await leader.QueryAsync(
                "SELECT pg_create_logical_replication_slot('native', 'pgoutput', failover => true)"
            );
        }

        await leader.QueryAsync(
            "SELECT pg_create_physical_replication_slot('by_hand', true), pg_create_physical_replication_slot('forgotten', true)"
        );
        await leader.QueryAsync("SELECT pg_create_logical_replication_slot('forgotten_too', 'pgoutput')");
        await Eventually.HoldsAsync("the unknown slots are dropped", Patience, async () =>
            await CountAsync(leader, "slot_name LIKE 'forgotten%'") == 0
        );
        Assert.Equal(1, await CountAsync(leader, "slot_name = 'by_hand'"));
        Assert.Equal(keptByPostgres ? 1 : 0, await CountAsync(leader, "slot_name = 'native'"));
    }

    private async Task AssertInvalidatedSlotsAreRecreatedAsync(AgentProcess leader)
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
            Patience,
            async () => await CountAsync(leader, $"active AND restart_lsn >= '{written}'") == Cluster.Nodes.Count - 1
        );
        await leader.QueryAsync("CHECKPOINT");
        await Eventually.HoldsAsync("both permanent slots are recreated", Patience, async () =>
            await CountAsync(
                leader,
                $"slot_name IN ('archive', 'reports') AND wal_status <> 'lost' AND restart_lsn > '{before}'"
            ) == 2
        );
    }

    private async Task AssertMissingPluginIsReportedAsync(AgentProcess leader)
    {
        var asked = await leader.Rest.PatchConfigAsync(
            new()
            {
                ["slots"] = new JsonObject
                {
                    ["cdc"] = new JsonObject { ["database"] = "postgres", ["plugin"] = "not_installed" },
                },
            }
        );
        Assert.True(asked.Code == 200, asked.Body);
        await ListSaysAsync(leader, "the logical slot cdc cannot be made here");
        await Eventually.HoldsAsync("the log names the plugin", Soon, () =>
            leader
                .LastLog(100)
                .Split('\n')
                .Any(line =>
                    line.Contains("are not as slots asks for", StringComparison.Ordinal)
                    && line.Contains("not_installed", StringComparison.Ordinal)
                )
        );
    }

    private static async Task<int> CountAsync(AgentProcess node, string which) =>
        int.Parse(
            await node.QueryAsync($"SELECT count(*) FROM pg_replication_slots WHERE {which}") ?? "-1",
            CultureInfo.InvariantCulture
        );
}
