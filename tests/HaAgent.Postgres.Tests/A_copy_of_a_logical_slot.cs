using System.Text.Json.Nodes;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// PostgreSQL cannot create a slot at a past LSN, so the agent copies the slot's state file from the primary.
/// </summary>
public class A_copy_of_a_logical_slot
{
    private static readonly PermanentSlot Reports = new("reports", "postgres", "pgoutput");

    [Fact]
    public async Task Lets_a_subscriber_go_on_with_a_promoted_replica()
    {
        await using var primary = await TestServer.PrimaryAsync(dynamicConfig: Configuration());
        await using var replica = await primary.ReplicaAsync("b", dynamicConfig: Configuration());
        TestServer.Succeeds(
            await primary.Server.ChangeSlotsAsync(
                [new SlotChange.CreateLogical("reports", "postgres", "pgoutput")],
                TestServer.Stop
            )
        );
        await primary.AskAsync("CREATE TABLE t (i int)");
        await primary.AskAsync("CREATE PUBLICATION p FOR TABLE t");
        Assert.Equal("on", await replica.AskAsync("SHOW hot_standby_feedback"));

        var asked = await replica.Server.AskSlotsAsync(
            primary.Upstream,
            "b",
            [Reports, new("others", "postgres", "pgoutput")],
            TestServer.Stop
        );
        Assert.Equal("", asked.Detail);
        Assert.Equal(("reports", ""), (Assert.Single(asked.Slots).Name, asked.Slots[0].Objection));
        // The copy fails while the server is running.
        Assert.False((await replica.Server.CopySlotsAsync(primary.Upstream, [Reports], TestServer.Stop)).Done);

        await replica.StopAsync();
        TestServer.Succeeds(await replica.Server.CopySlotsAsync(primary.Upstream, [Reports], TestServer.Stop));
        // A second copy replaces the first.
        TestServer.Succeeds(await replica.Server.CopySlotsAsync(primary.Upstream, [Reports], TestServer.Stop));
        await replica.StartAsync(asPrimary: false, primary.Upstream);
        Assert.True(Assert.Single((await replica.ProbeAsync()).Slots).Is(Reports));

        await primary.AskAsync("INSERT INTO t VALUES (1)");
        Assert.True(Lsn.TryParse(await primary.AskAsync("SELECT pg_current_wal_flush_lsn()::text"), out var confirmed));
        await primary.AskAsync("INSERT INTO t VALUES (2)");
        Assert.True(Lsn.TryParse(await primary.AskAsync("SELECT pg_current_wal_flush_lsn()::text"), out var end));
        await Eventually.HoldsAsync(
            "the replica has replayed both rows",
            TestServer.Soon,
            async () => (await replica.ProbeAsync()).Replayed >= end,
            TestServer.Stop
        );

        TestServer.Succeeds(
            await replica.Server.ChangeSlotsAsync(
                [new SlotChange.AdvanceLogical("reports", "postgres", confirmed)],
                TestServer.Stop
            )
        );
        Assert.Equal(confirmed, Assert.Single((await replica.ProbeAsync()).Slots).ConfirmedFlush);

        await primary.StopAsync();
        await replica.AskAsync("SELECT pg_promote()");
        const string Insert = "get_byte(data, 0) = ascii('I')";
        Assert.Equal(
            "1",
            await replica.AskAsync(
                $"SELECT count(*) FROM pg_logical_slot_get_binary_changes('reports', NULL, NULL, 'proto_version', '1', 'publication_names', 'p') WHERE {Insert}"
            )
        );
    }

    /// <summary>PostgreSQL would not start with the slot, or would not find the slot's WAL.</summary>
    [Fact]
    public async Task Is_refused_where_the_server_could_not_use_it()
    {
        await using var primary = await TestServer.PrimaryAsync(dynamicConfig: Configuration());
        TestServer.Succeeds(
            await primary.Server.ChangeSlotsAsync(
                [new SlotChange.CreateLogical("reports", "postgres", "pgoutput")],
                TestServer.Stop
            )
        );
        // A base backup starts in a new WAL segment, so the replica lacks the slot's WAL.
        await using var replica = await primary.ReplicaAsync("b", dynamicConfig: Configuration());
        Assert.Equal("", await ObjectionAsync()); // the primary has the WAL
        var segment = await primary.AskAsync(
            "SELECT pg_walfile_name(restart_lsn) FROM pg_replication_slots WHERE slot_name = 'reports'"
        );
        File.Delete(Path.Combine(primary.Options.DataDirectory, "pg_wal", segment!));
        Assert.Contains($"WAL segment {segment}", await ObjectionAsync(), StringComparison.Ordinal);

        replica.Server.Configure(replica.Options, []);
        Assert.Contains("wal_level", await ObjectionAsync(), StringComparison.Ordinal);

        async Task<string> ObjectionAsync() =>
            Assert
                .Single((await replica.Server.AskSlotsAsync(primary.Upstream, "b", [Reports], TestServer.Stop)).Slots)
                .Objection;
    }

    [Fact]
    public async Task Is_refused_where_its_plugin_is_missing()
    {
        await using var primary = await TestServer.PrimaryAsync(dynamicConfig: Configuration());
        await using var replica = await primary.ReplicaAsync("b", dynamicConfig: Configuration());
        TestServer.Succeeds(
            await primary.Server.ChangeSlotsAsync(
                [new SlotChange.CreateLogical("reports", "postgres", "pgoutput")],
                TestServer.Stop
            )
        );
        await replica.AskAsync("ALTER SYSTEM SET dynamic_library_path = '/nowhere'");
        await replica.AskAsync("SELECT pg_reload_conf()");
        await Eventually.HoldsAsync(
            "the replica rejects the copy and names the plugin",
            TestServer.Soon,
            async () =>
                (await replica.Server.AskSlotsAsync(primary.Upstream, "b", [Reports], TestServer.Stop))
                    .Slots.Single()
                    .Objection.Contains("pgoutput", StringComparison.Ordinal),
            TestServer.Stop
        );
    }

    private static JsonObject Configuration() =>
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
