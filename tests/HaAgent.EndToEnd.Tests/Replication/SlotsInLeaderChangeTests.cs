using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Replication;

/// <summary>Tests what a leader change does to the slots that the agent does not copy.</summary>
public class SlotsInLeaderChangeTests : ClusterTestBase
{
    private const string ShowStandbySlots = "SHOW synchronized_standby_slots";
    private const string LogicalSlots =
        "SELECT string_agg(slot_name, ',' ORDER BY slot_name) FROM pg_replication_slots WHERE plugin <> ''";

    [Fact]
    public async Task KeepsSlotsAfterCrashAndNamesThemInSwitchover()
    {
        const string Settings = """
            {"slots": {"barman": {"type": "physical"}}, "ignore_slots": [{"name": "ignored"}, {"name": "wal"}],
             "postgresql": {"parameters": {"wal_level": "logical", "hot_standby_feedback": "on"}}}
            """;
        var primary = await StartAsync(CreateOptions(Settings, nodes: 2));
        var standby = Cluster.Nodes.Single(node => node != primary);
        var loss = $"would be lost: {standby.Name} reports no usable copy of ignored, unlisted, wal";
        await CreateSlotsAndKillBackendAsync(primary, standby);
        await WaitForValueAsync(primary, $"{LogicalSlots} AND NOT pg_is_in_recovery()", "ignored,unlisted");
        await CreateSlotsAndKillServerAsync(primary);
        await primary.WaitForLogAsync(LongTimeout, LogId.NoHandover, loss);

        await WaitForOutputAsync(["switchover", "--dry-run", "--force"], loss);
        var switchover = await Cluster.Ctl.RunAsync(["switchover", "--force"]);
        Assert.Contains(loss, switchover.Err, StringComparison.Ordinal);
        await Cluster.WaitForLeaderAsync(standby, LongTimeout);
        primary.AssertLogged(LogId.SlotLoss, loss);
        await WaitForOutputAsync(["events", "-f", "json"], loss);

        await WaitForValueAsync(primary, LogicalSlots, "ignored");
        await WaitForListedProblemAsync(primary, "unused replication slots retain WAL on this standby");
        await primary.QueryAsync("SELECT pg_drop_replication_slot('ignored')");
        await WaitForValueAsync(standby, "SELECT count(catalog_xmin) FROM pg_replication_slots", "0");
    }

    [Fact]
    public async Task HoldsBackFailoverSlotsForSynchronousStandbys()
    {
        Assert.SkipWhen(PostgresInstallation.Major < 17, "Failover slots are new in PostgreSQL 17");
        const string Settings = """
            {"synchronous_mode": true, "manage_synchronized_standby_slots": true, "ignore_slots": [{"name": "cdc"}],
             "postgresql": {"parameters":
                {"wal_level": "logical", "hot_standby_feedback": "on", "sync_replication_slots": "on"}}}
            """;
        var primary = await StartAsync(CreateOptions(Settings, nodes: 3));
        await primary.QueryAsync("SELECT pg_create_logical_replication_slot('cdc', 'pgoutput', failover => true)");
        var standby = (await WaitForSyncStandbysAsync(1))[0];
        Assert.Equal(standby.Name, await primary.QueryAsync(ShowStandbySlots));

        await primary.Rest.PatchConfigAsync(new() { ["synchronous_mode"] = "quorum" });
        var voters = await WaitForSyncStandbysAsync(2);
        await WaitForValueAsync(primary, ShowStandbySlots, string.Join(',', voters.Select(node => node.Name)));
        var other = voters.Single(node => node != standby);
        await AssertConsumerWaitsUntilStandbyIsRemovedAsync(primary, other);

        await WaitForCopyAsync(primary, standby);
        var switchover = await Cluster.Ctl.RunAsync(["switchover", "--candidate", standby.Name, "--force"]);
        Assert.DoesNotContain("would be lost", switchover.Err, StringComparison.Ordinal);
        await Cluster.WaitForLeaderAsync(standby, LongTimeout);
        await WaitForValueAsync(standby, ShowStandbySlots, primary.Name);

        // PostgreSQL synchronizes the slot only after the agent has dropped the former primary's own.
        await WaitForCopyAsync(standby, primary);
        await standby.Rest.PatchConfigAsync(new() { ["manage_synchronized_standby_slots"] = false });
        await WaitForValueAsync(standby, ShowStandbySlots, "");
    }

    private static ClusterOptions CreateOptions(string settings, int nodes) =>
        new()
        {
            Nodes = nodes,
            UseWitness = false,
            LoopWaitSeconds = 1,
            DcsOverrides = JsonNode.Parse(settings)!.AsObject(),
        };

    private static async Task CreateSlotsAndKillBackendAsync(TestNode primary, TestNode standby)
    {
        await primary.QueryAsync("SELECT pg_replication_slot_advance('barman', pg_current_wal_flush_lsn())");
        await primary.QueryAsync("CHECKPOINT"); // Otherwise the crash would undo the advance.
        await primary.QueryAsync(
            "SELECT pg_logical_emit_message(true, '', repeat('x', 8 << 20)) FROM generate_series(1, 20)"
        );
        await TestCluster.WaitUntilCaughtUpAsync(primary, [standby], LongTimeout);

        await using var session = await primary.ConnectAsync();
        await primary.QueryAsync("SELECT pg_create_logical_replication_slot('ignored', 'pgoutput')");
        await primary.QueryAsync("SELECT pg_create_logical_replication_slot('unlisted', 'pgoutput')");

        // The postmaster waits 5 s for the suspended process, which gives the agent time for a handover.
        Suspend(primary, "background writer");
        LinuxProcesses.Send(session.ProcessID, Signal.Kill);
        await Eventually.HoldsAsync("the server has crashed", LongTimeout, () =>
            CountLogLines(primary, "terminating any other") > 0
        );
    }

    private static async Task CreateSlotsAndKillServerAsync(TestNode primary)
    {
        // The temporary slot is in pg_replslot too, but does not survive the crash.
        await using var session = await primary.ConnectAsync();
        await using var command = session.CreateCommand();
        command.CommandText = """
            SELECT pg_create_physical_replication_slot('temporary', true, true)::text,
                   pg_create_physical_replication_slot('wal', true)::text
            """;
        await command.ExecuteNonQueryAsync();
        primary.KillPostgres();
    }

    private static void Suspend(TestNode node, string title) =>
        LinuxProcesses.Send(
            node.GetPostgresProcesses().Single(p => p.Title.Contains(title, StringComparison.Ordinal)).Pid,
            Signal.Stop
        );

    private static Task<string?> ConsumeAsync(TestNode primary) =>
        primary.QueryAsync("SELECT pg_replication_slot_advance('cdc', pg_current_wal_flush_lsn())::text");

    private static Task WaitForValueAsync(TestNode node, string query, string expected) =>
        Eventually.HoldsAsync($"{query} returns '{expected}' on {node.Name}", LongTimeout, async () =>
            await node.QueryAsync(query) == expected
        );

    private Task WaitForOutputAsync(string[] command, string text) =>
        Eventually.HoldsAsync($"{command[0]} prints: {text}", LongTimeout, async () =>
            (await Cluster.Ctl.RunAsync(command)).Out.Contains(text, StringComparison.Ordinal)
        );

    private Task WaitForCopyAsync(TestNode primary, TestNode standby) =>
        Eventually.HoldsAsync($"{standby.Name} publishes its copy", LongTimeout, async () =>
        {
            // An idle postmaster restarts its slot sync worker only once a minute. A connection wakes it.
            await standby.IsWritableAsync();

            // PostgreSQL keeps a copy only after the primary's slot has advanced past it.
            await primary.QueryAsync("SELECT txid_current(), pg_log_standby_snapshot()::text");
            await ConsumeAsync(primary);
            var member = JsonNode.Parse((await Cluster.ReadDcsKeyAsync($"members/{standby.Name}"))?.Value ?? "{}");
            return member?["haagent"]?["slots"] is not null;
        });

    private async Task AssertConsumerWaitsUntilStandbyIsRemovedAsync(TestNode primary, TestNode standby)
    {
        Suspend(standby, "walreceiver");
        await primary.QueryAsync("CREATE TABLE unreplicated ()");
        var consuming = ConsumeAsync(primary);
        await WaitForValueAsync(
            primary,
            "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'WaitForStandbyConfirmation'",
            "1"
        );
        await Cluster.KillHostAndRevokeLeaseAsync(standby);
        await consuming;
    }
}
