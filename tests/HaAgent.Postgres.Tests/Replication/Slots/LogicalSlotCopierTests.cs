using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;

namespace HaAgent.Postgres.Tests.Replication.Slots;

/// <summary>
/// PostgreSQL cannot create a slot at a past LSN, so the agent copies the slot's state file from the primary.
/// </summary>
public class LogicalSlotCopierTests
{
    private static readonly PermanentSlot Reports = new("reports", "postgres", "pgoutput");

    [Fact]
    public async Task LetsSubscriberContinueOnPromotedReplica()
    {
        // PostgreSQL 19 raises the level by itself.
        var config = CreateDynamicConfig();
        config["postgresql"]!["parameters"]!["wal_level"] = PostgresInstallation.Major < 19 ? "logical" : "replica";
        await using var primary = await TestServer.StartPrimaryAsync(dynamicConfig: config);
        await using var replica = await primary.StartReplicaAsync("b", dynamicConfig: config);
        TestServer.AssertSucceeded(
            await primary.Server.ChangeSlotsAsync(
                [new SlotChange.CreateLogical("reports", "postgres", "pgoutput")],
                TestServer.Cancellation
            )
        );
        await primary.QueryAsync("CREATE TABLE t (i int)");
        await primary.QueryAsync("CREATE PUBLICATION p FOR TABLE t");
        Assert.Equal("on", await replica.QueryAsync("SHOW hot_standby_feedback"));
        await WaitForReplayAsync(primary, replica);

        var leaderSlots = await replica.Server.QueryLeaderSlotsAsync(
            primary.Upstream,
            "b",
            [Reports, new("others", "postgres", "pgoutput")],
            TestServer.Cancellation
        );
        Assert.Equal("", leaderSlots.Error);
        Assert.Equal(("reports", ""), (Assert.Single(leaderSlots.Slots).Name, leaderSlots.Slots[0].UnusableReason));
        // The copy fails while the server is running.
        Assert.False(
            (await replica.Server.CopySlotsAsync(primary.Upstream, [Reports], TestServer.Cancellation)).Succeeded
        );

        await replica.StopAsync();
        TestServer.AssertSucceeded(
            await replica.Server.CopySlotsAsync(primary.Upstream, [Reports], TestServer.Cancellation)
        );
        // A second copy replaces the first.
        TestServer.AssertSucceeded(
            await replica.Server.CopySlotsAsync(primary.Upstream, [Reports], TestServer.Cancellation)
        );
        await replica.StartAsync(asPrimary: false, primary.Upstream);
        Assert.True(Assert.Single((await replica.ProbeAsync()).Slots).Matches(Reports));

        await primary.QueryAsync("INSERT INTO t VALUES (1)");
        Assert.True(
            Lsn.TryParse(await primary.QueryAsync("SELECT pg_current_wal_flush_lsn()::text"), out var confirmed)
        );
        await primary.QueryAsync("INSERT INTO t VALUES (2)");
        await WaitForReplayAsync(primary, replica);

        TestServer.AssertSucceeded(
            await replica.Server.ChangeSlotsAsync(
                [new SlotChange.AdvanceLogical("reports", "postgres", confirmed)],
                TestServer.Cancellation
            )
        );
        Assert.Equal(confirmed, Assert.Single((await replica.ProbeAsync()).Slots).ConfirmedFlush);

        await primary.StopAsync();
        await replica.QueryAsync("SELECT pg_promote()");
        const string Insert = "get_byte(data, 0) = ascii('I')";
        Assert.Equal(
            "1",
            await replica.QueryAsync(
                $"SELECT count(*) FROM pg_logical_slot_get_binary_changes('reports', NULL, NULL, 'proto_version', '1', 'publication_names', 'p') WHERE {Insert}"
            )
        );
    }

    /// <summary>
    /// A copied slot would prevent the start if <c>wal_level</c> is too low, and would be useless if its WAL is gone.
    /// </summary>
    [Fact]
    public async Task RejectsCopy_WhenServerCouldNotUseSlot()
    {
        await using var primary = await TestServer.StartPrimaryAsync(dynamicConfig: CreateDynamicConfig());
        TestServer.AssertSucceeded(
            await primary.Server.ChangeSlotsAsync(
                [new SlotChange.CreateLogical("reports", "postgres", "pgoutput")],
                TestServer.Cancellation
            )
        );
        // A base backup starts in a new WAL segment, so the replica lacks the slot's WAL.
        await using var replica = await primary.StartReplicaAsync("b", dynamicConfig: CreateDynamicConfig());
        Assert.Equal("", await GetCopyProblemAsync()); // The primary still has the WAL.
        var segment = await primary.QueryAsync(
            "SELECT pg_walfile_name(restart_lsn) FROM pg_replication_slots WHERE slot_name = 'reports'"
        );
        File.Delete(Path.Combine(primary.Options.DataDirectory, "pg_wal", segment!));
        Assert.Contains($"WAL segment {segment}", await GetCopyProblemAsync(), StringComparison.Ordinal);

        replica.Server.Configure(replica.Options, []);
        Assert.Equal(
            PostgresInstallation.Major < 19,
            (await GetCopyProblemAsync()).Contains("wal_level", StringComparison.Ordinal)
        );

        async Task<string> GetCopyProblemAsync() =>
            Assert
                .Single(
                    (
                        await replica.Server.QueryLeaderSlotsAsync(
                            primary.Upstream,
                            "b",
                            [Reports],
                            TestServer.Cancellation
                        )
                    ).Slots
                )
                .UnusableReason;
    }

    [Fact]
    public async Task RejectsCopy_WhenPluginIsMissing()
    {
        await using var primary = await TestServer.StartPrimaryAsync(dynamicConfig: CreateDynamicConfig());
        await using var replica = await primary.StartReplicaAsync("b", dynamicConfig: CreateDynamicConfig());
        TestServer.AssertSucceeded(
            await primary.Server.ChangeSlotsAsync(
                [new SlotChange.CreateLogical("reports", "postgres", "pgoutput")],
                TestServer.Cancellation
            )
        );
        await replica.QueryAsync("ALTER SYSTEM SET dynamic_library_path = '/nowhere'");
        await replica.QueryAsync("SELECT pg_reload_conf()");
        await Eventually.HoldsAsync(
            "the replica rejects the copy and names the plugin",
            TestServer.WaitTimeout,
            async () =>
                (await replica.Server.QueryLeaderSlotsAsync(primary.Upstream, "b", [Reports], TestServer.Cancellation))
                    .Slots.Single()
                    .UnusableReason.Contains("pgoutput", StringComparison.Ordinal),
            TestServer.Cancellation
        );
    }

    [Fact]
    public async Task WarnsAndKeepsCopy_WhenPluginIsNotListed()
    {
        var config = CreateDynamicConfig();
        await using var primary = await TestServer.StartPrimaryAsync(dynamicConfig: config);
        Assert.SkipWhen(
            await primary.QueryAsync("SELECT count(*) FROM pg_settings WHERE name = 'output_plugin_libraries'") == "0",
            "This minor release does not restrict output plugins."
        );
        config["postgresql"]!["parameters"]!["output_plugin_libraries"] = "pgoutput";
        await using var replica = await primary.StartReplicaAsync("b", dynamicConfig: config);
        var slot = new PermanentSlot("reports", "postgres", "test_decoding");
        await primary.QueryAsync(
            "SELECT slot_name FROM pg_create_logical_replication_slot('reports', 'test_decoding')"
        );

        var found = await replica.Server.QueryLeaderSlotsAsync(primary.Upstream, "b", [slot], TestServer.Cancellation);

        Assert.Equal("", Assert.Single(found.Slots).UnusableReason);
        Assert.Contains("Add test_decoding to output_plugin_libraries", $"{replica.Log}", StringComparison.Ordinal);
        await replica.StopAsync();
        TestServer.AssertSucceeded(
            await replica.Server.CopySlotsAsync(primary.Upstream, [slot], TestServer.Cancellation)
        );
        await replica.StartAsync(asPrimary: false, primary.Upstream);
        await primary.QueryAsync("CREATE TABLE t (i int)");
        var advance = new SlotChange.AdvanceLogical("reports", "postgres", (await primary.ProbeAsync()).Flushed);
        await primary.QueryAsync("INSERT INTO t VALUES (1)");
        await WaitForReplayAsync(primary, replica);
        TestServer.AssertSucceeded(await replica.Server.ChangeSlotsAsync([advance], TestServer.Cancellation));
        await replica.QueryAsync("SELECT pg_promote()");
        await replica.QueryAsync("ALTER ROLE CURRENT_USER SET output_plugin_libraries = test_decoding");
        Assert.Equal(
            "1",
            await replica.QueryAsync(
                "SELECT count(*) FROM pg_logical_slot_get_changes('reports', NULL, NULL) WHERE data ~ 'INSERT'"
            )
        );
    }

    private static async Task WaitForReplayAsync(TestServer primary, TestServer replica)
    {
        var end = (await primary.ProbeAsync()).Flushed;
        await Eventually.HoldsAsync(
            "the replica has replayed all WAL",
            TestServer.WaitTimeout,
            async () => (await replica.ProbeAsync()).Replayed >= end,
            TestServer.Cancellation
        );
    }

    private static JsonObject CreateDynamicConfig() =>
        JsonNode
            .Parse(
                """
                {
                  "slots": {"reports": {"database": "postgres", "plugin": "pgoutput"}},
                  "postgresql": {"parameters": {"wal_level": "logical"}}
                }
                """
            )!
            .AsObject();
}
