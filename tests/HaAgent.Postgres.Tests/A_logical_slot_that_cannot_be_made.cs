using System.Text.Json.Nodes;
using HaAgent.Core.Server;

namespace HaAgent.Postgres.Tests;

public class A_logical_slot_that_cannot_be_made
{
    [Fact]
    public async Task Is_named_with_the_reason_and_is_in_the_way_of_no_other()
    {
        await using var primary = await TestServer.PrimaryAsync(
            dynamicConfig: new()
            {
                ["postgresql"] = new JsonObject { ["parameters"] = new JsonObject { ["wal_level"] = "logical" } },
            }
        );
        var made = await primary.Server.ChangeSlotsAsync(
            [
                new SlotChange.CreateLogical("cdc", "postgres", "wal2json_is_not_here"),
                new SlotChange.CreateLogical("orders", "no_such_database", "pgoutput"),
                new SlotChange.CreateLogical("reports", "postgres", "pgoutput"),
            ],
            TestServer.Stop
        );
        Assert.False(made.Done);
        Assert.Contains("cdc: ", made.Detail, StringComparison.Ordinal);
        Assert.Contains("wal2json_is_not_here", made.Detail, StringComparison.Ordinal);
        Assert.Contains("orders in no_such_database: ", made.Detail, StringComparison.Ordinal);
        Assert.Equal("reports", await primary.AskAsync("SELECT string_agg(slot_name, ' ') FROM pg_replication_slots"));
    }
}
