using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using Npgsql;

namespace HaAgent.Postgres.Tests.Replication.Slots;

/// <summary>
/// A replica that was created after a logical slot's <c>restart_lsn</c> lacks the WAL and the snapshots that decoding
/// needs. The agent must fetch those files from the primary.
/// </summary>
public class SlotWalFetcherTests
{
    private const string Changes = "('reports', NULL, NULL, 'proto_version', '1', 'publication_names', 'p')";
    private const string Consume = $"SELECT count(*) FROM pg_logical_slot_get_binary_changes{Changes}";
    private const string ConsumeInserts = $"{Consume} WHERE get_byte(data, 0) = ascii('I')";

    private static readonly PermanentSlot Reports = new("reports", "postgres", "pgoutput");

    [Fact]
    [Slow]
    public async Task DecodesUnreadRows_WhenTheirWalSpansTwoTimelines()
    {
        await using var first = await StartPrimaryWithSlotAsync();
        await first.QueryAsync("INSERT INTO t SELECT generate_series(1, 100)");
        await using var second = await StartReplicaWithSlotCopyAsync(first, "b");
        await FetchAndPromoteAsync(second, first);

        await second.QueryAsync("INSERT INTO t VALUES (101)");
        await using var third = await StartReplicaWithSlotCopyAsync(second, "c");
        await FetchAndPromoteAsync(third, second);
        Assert.Equal("101", await third.QueryAsync(ConsumeInserts));
    }

    /// <summary>
    /// If the serialized snapshot were not fetched, decoding would skip both rows and report no error.
    /// </summary>
    [Fact]
    public async Task DecodesUnreadRows_WhenATransactionWasOpenAtRestartLsn()
    {
        await using var primary = await StartPrimaryWithSlotAsync();
        await using var source = primary.CreateDataSource();
        await using (var open = await source.OpenConnectionAsync(TestServer.Cancellation))
        {
            await using var begin = new NpgsqlCommand("BEGIN; SELECT txid_current()", open);
            await begin.ExecuteNonQueryAsync(TestServer.Cancellation);
            for (var round = 0; round < 2; round++)
            {
                await primary.QueryAsync("INSERT INTO t VALUES (0)");
                await primary.QueryAsync("CHECKPOINT");
                await primary.QueryAsync(Consume); // Advances restart_lsn to the checkpoint.
            }

            await primary.QueryAsync("INSERT INTO t VALUES (1)");
            await using var commit = new NpgsqlCommand("INSERT INTO t VALUES (2); COMMIT", open);
            await commit.ExecuteNonQueryAsync(TestServer.Cancellation);
        }

        await using var replica = await StartReplicaWithSlotCopyAsync(primary, "b");
        var snapshots = Path.Combine(replica.Options.DataDirectory, "pg_logical", "snapshots");
        Array.ForEach(Directory.GetFiles(snapshots), File.Delete); // A restartpoint would delete them too.
        await FetchAndPromoteAsync(replica, primary);
        Assert.Equal("2", await replica.QueryAsync(ConsumeInserts));
    }

    [Fact]
    [Slow]
    public async Task ReportsUnavailable_WhenThePrimaryLacksTheWalToo()
    {
        await using var primary = await StartPrimaryWithSlotAsync();
        await using var replica = await StartReplicaWithSlotCopyAsync(primary, "b");
        var segment = await primary.QueryAsync(
            "SELECT pg_walfile_name(restart_lsn) FROM pg_replication_slots WHERE slot_name = 'reports'"
        );
        File.Delete(Path.Combine(primary.Options.DataDirectory, "pg_wal", segment!));

        var fetch = await replica.Server.FetchSlotWalAsync(primary.Upstream, "reports", TestServer.Cancellation);
        Assert.Equal(SlotWalState.Unavailable, fetch.State);
        Assert.Contains(segment!, fetch.Problem, StringComparison.Ordinal);
    }

    private static async Task<TestServer> StartPrimaryWithSlotAsync()
    {
        var primary = await TestServer.StartPrimaryAsync(dynamicConfig: CreateDynamicConfig());
        await primary.QueryAsync("CREATE TABLE t (i int)");
        await primary.QueryAsync("CREATE PUBLICATION p FOR TABLE t");
        await primary.QueryAsync("SELECT pg_create_logical_replication_slot('reports', 'pgoutput')::text");
        return primary;
    }

    /// <summary>
    /// Starts a replica that has the slot's state file but not the slot's WAL, as after a slot copy by Patroni.
    /// </summary>
    private static async Task<TestServer> StartReplicaWithSlotCopyAsync(TestServer primary, string name)
    {
        var replica = await primary.StartReplicaAsync(name, dynamicConfig: CreateDynamicConfig());
        await replica.StopAsync();
        TestServer.AssertSucceeded(
            await replica.Server.CopySlotsAsync(primary.Upstream, [Reports], TestServer.Cancellation)
        );
        await replica.StartAsync(asPrimary: false, primary.Upstream);
        Assert.True(Lsn.TryParse(await primary.QueryAsync("SELECT pg_current_wal_flush_lsn()::text"), out var end));
        await Eventually.HoldsAsync(
            $"{name} has caught up",
            TestServer.WaitTimeout,
            async () => (await replica.ProbeAsync()).Replayed >= end,
            TestServer.Cancellation
        );
        return replica;
    }

    private static async Task FetchAndPromoteAsync(TestServer replica, TestServer primary)
    {
        var fetch = await replica.Server.FetchSlotWalAsync(primary.Upstream, "reports", TestServer.Cancellation);
        Assert.Equal(new(SlotWalState.Complete), fetch);
        await primary.StopAsync();
        await replica.QueryAsync("SELECT pg_promote()");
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
