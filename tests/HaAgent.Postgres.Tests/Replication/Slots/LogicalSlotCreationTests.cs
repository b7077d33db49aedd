using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests.Replication.Slots;

public class LogicalSlotCreationTests
{
    [Fact]
    public async Task ReportsFailedSlotsAndCreatesTheOthers()
    {
        await using var primary = await TestServer.StartPrimaryAsync(
            dynamicConfig: new()
            {
                ["postgresql"] = new JsonObject { ["parameters"] = new JsonObject { ["wal_level"] = "logical" } },
            }
        );
        var result = await primary.Server.ChangeSlotsAsync(
            [
                new SlotChange.CreateLogical("cdc", "postgres", "wal2json_is_not_here"),
                new SlotChange.CreateLogical("orders", "no_such_database", "pgoutput"),
                new SlotChange.CreateLogical("reports", "postgres", "pgoutput"),
            ],
            TestServer.Cancellation
        );
        Assert.False(result.Succeeded);
        Assert.Contains("cdc: ", result.Detail, StringComparison.Ordinal);
        Assert.Contains("wal2json_is_not_here", result.Detail, StringComparison.Ordinal);
        Assert.Contains("orders in no_such_database: ", result.Detail, StringComparison.Ordinal);
        Assert.Equal(
            "reports",
            await primary.QueryAsync("SELECT string_agg(slot_name, ' ') FROM pg_replication_slots")
        );
    }
}
