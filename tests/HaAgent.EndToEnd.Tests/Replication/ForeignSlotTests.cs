using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Replication;

/// <summary>Tests the slots that other programs create for themselves.</summary>
public class ForeignSlotTests : ClusterTestBase
{
    private const string ListSlots = "SELECT string_agg(slot_name, ',' ORDER BY slot_name) FROM pg_replication_slots";
    private const string Refusal = "would lose the logical slot reader";

    [Fact]
    public async Task DropsOnlyItsOwnSlot_WhenItWasRetiredWhileTheAgentWasDown()
    {
        var leader = await StartAsync(CreateOptions("""{"slots": {"old": {"type": "physical"}}}"""));
        await leader.QueryAsync("SELECT pg_create_physical_replication_slot('barman', true)::text");
        await WaitForSlotsAsync(leader, "barman,old");

        await leader.StopAsync(LongTimeout);
        await RunAsync("edit-config", "--force", "-s", "slots.old=null");
        leader.Start();
        await WaitForSlotsAsync(leader, "barman");

        await leader.QueryAsync("SELECT pg_create_physical_replication_slot('old', true)::text");
        await WaitForListedProblemAsync(leader, "the slot barman has no consumer");
        Assert.Equal("barman,old", await leader.QueryAsync(ListSlots));
    }

    [Fact]
    public async Task DropsIdleSlotAndFreesItsWal_OnlyWhenItRetainsMoreThanIsFree()
    {
        var leader = await StartAsync(
            CreateOptions("""{"postgresql": {"parameters": {"wal_keep_size": "16MB"}}}""") with
            {
                VolumeMebibytes = 400,
            }
        );
        var firstSegment = await leader.QueryAsync(
            "SELECT pg_walfile_name(lsn) FROM pg_create_physical_replication_slot('abandoned', true)"
        );
        await SwitchSegmentsAsync(leader, 4);
        await WaitForListedProblemAsync(leader, "the inactive physical slot abandoned retains WAL");

        await SwitchSegmentsAsync(leader, 10); // 16 MiB each; in total more than half of the volume

        var dropped = await leader.WaitForEventAsync("the idle slot abandoned was dropped", LongTimeout);
        Assert.Equal("slot_dropped", (string?)dropped["finding"]?["id"]);
        Assert.Equal("critical", (string?)dropped["finding"]?["severity"]);
        await Eventually.HoldsAsync("a checkpoint has removed the slot's WAL", ShortTimeout, async () =>
            await leader.QueryAsync($"SELECT count(*) FROM pg_ls_waldir() WHERE name = '{firstSegment}'") == "0"
        );
    }

    [Fact]
    public async Task DropsIdleSlot_WhenItThreatensAWraparound()
    {
        const int TransactionsPerSegment = 1 << 20;
        const int Segment = 1100;
        var leader = await StartAsync(
            CreateOptions("""{"postgresql": {"parameters": {"wal_level": "logical", "autovacuum": "off"}}}""")
        );
        await leader.QueryAsync("SELECT pg_create_logical_replication_slot('reader', 'test_decoding')::text");
        await leader.StopAsync(LongTimeout);
        await RunAsPostgresAsync("truncate", "--size=256K", Path.Join(leader.DataDirectory, $"pg_xact/{Segment:X4}"));
        await RunAsPostgresAsync(
            Path.Join(leader.Configuration.BinDirectory, "pg_resetwal"),
            $"--next-transaction-id={Segment * TransactionsPerSegment}",
            leader.DataDirectory
        );

        // The agent starts a server as a standby, which the wal_level that pg_resetwal has recorded would prevent.
        await leader.RunPgCtlAsync("start", "--log", "/dev/null");
        await leader.RunPgCtlAsync("stop");
        leader.Start();
        await WaitForSlotsAsync(leader, "reader");

        // Until slots lists a logical slot, the agent leaves all logical slots to the operator.
        await RunAsync("edit-config", "--force", "-s", "slots.reports={database: postgres, plugin: pgoutput}");

        await leader.WaitForEventAsync("reader was dropped, because it threatened a transaction ID", LongTimeout);
        await WaitForSlotsAsync(leader, "reports");
    }

    [Fact]
    public async Task RefusesPlannedLeaderChanges_UntilTheSlotInUseIsPermanent()
    {
        var leader = await StartWithSlotInUseAsync();
        await RunAsync("edit-config", "--force", "-p", "shared_buffers=20MB");
        string[][] commands =
        [
            ["switchover"],
            ["switchover", "--dry-run"],
            ["drain", leader.Name],
            ["rollout"],
        ];
        foreach (var command in commands)
        {
            var refused = await Cluster.Ctl.RunAsync([.. command, "--force"]);
            Assert.Equal(1, refused.ExitCode);
            Assert.Contains(Refusal, refused.Out + refused.Err, StringComparison.Ordinal);
        }

        Assert.Null(await Cluster.ReadDcsKeyAsync("haagent/operation"));
        await RunAsync("rollout", "--keep-leader", "--dry-run");
        await RunAsync("drain", Cluster.Nodes.Single(node => node != leader).Name, "--dry-run");

        const string Entry = """slots.reader={type: logical, database: "postgres", plugin: "test_decoding"}""";
        Assert.Contains(Entry, (await Cluster.Ctl.RunAsync(["switchover", "--force"])).Err, StringComparison.Ordinal);
        await RunAsync("edit-config", "--force", "-s", Entry);
        await Eventually.HoldsAsync("the switchover is accepted", LongTimeout * 2, async () =>
        {
            await ConsumeAsync(leader);
            return (await Cluster.Ctl.RunAsync(["switchover", "--force"])).ExitCode == 0;
        });
        var successor = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: leader);
        Assert.Contains("reader", await successor.QueryAsync(ListSlots), StringComparison.Ordinal);
        Assert.Null(await Cluster.ReadDcsKeyAsync("haagent/recreated_slots"));
    }

    [Fact]
    public async Task DrainsLeader_WhenSlotLossIsAllowed()
    {
        var leader = await StartWithSlotInUseAsync();
        await RunAsync("drain", leader.Name, "--drain-time", "0", "--force", "--allow-slot-loss");
        await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: leader);
    }

    private static ClusterOptions CreateOptions(string settings, int nodes = 1) =>
        new()
        {
            Nodes = nodes,
            UseWitness = false,
            LoopWaitSeconds = 1,
            DcsOverrides = JsonNode.Parse(settings)!.AsObject(),
        };

    private static async Task SwitchSegmentsAsync(TestNode primary, int count)
    {
        for (var segment = 0; segment < count; segment++)
        {
            await WalSegments.SwitchAsync(primary);
        }
    }

    private static async Task ConsumeAsync(TestNode primary)
    {
        await primary.QueryAsync("SELECT pg_logical_emit_message(true, '', '')::text");
        await primary.QueryAsync("SELECT count(*) FROM pg_logical_slot_get_changes('reader', NULL, NULL)");
    }

    private static async Task RunAsPostgresAsync(string program, params string[] arguments) =>
        (await CommandRunner.RunAsync(program, arguments, LongTimeout, unprivileged: true)).EnsureSuccess();

    private static Task WaitForSlotsAsync(TestNode node, string expected) =>
        Eventually.HoldsAsync($"{node.Name} has the slots {expected}", LongTimeout, async () =>
            await node.IsWritableAsync() && await node.QueryAsync(ListSlots) == expected
        );

    private async Task RunAsync(params string[] arguments) => (await Cluster.Ctl.RunAsync(arguments)).EnsureSuccess();

    private async Task<TestNode> StartWithSlotInUseAsync()
    {
        var leader = await StartAsync(
            CreateOptions("""{"postgresql": {"parameters": {"wal_level": "logical"}}}""", nodes: 2)
        );
        await Cluster.WaitForReplicasAsync(1, LongTimeout);
        await leader.QueryAsync("SELECT pg_create_logical_replication_slot('reader', 'test_decoding')::text");
        await Eventually.HoldsAsync("why reports the slot", LongTimeout, async () =>
        {
            await ConsumeAsync(leader);
            return (await Cluster.Ctl.RunAsync(["why"])).Out.Contains(Refusal, StringComparison.Ordinal);
        });
        return leader;
    }
}
