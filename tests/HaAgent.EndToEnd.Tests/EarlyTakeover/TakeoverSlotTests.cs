using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.EarlyTakeover;

public class TakeoverSlotTests : TakeoverTestBase
{
    [Fact]
    public async Task ReportsObstacleAndKeepsLeader_WhenAConditionForConsentFails()
    {
        await PrepareWithSlotAsync();
        var (leader, standby, _) = await Fixture.StartAsync();

        await leader.QueryAsync("CREATE ROLE batch; ALTER ROLE batch SET synchronous_commit = local");
        await AssertObstacleAsync(leader, "synchronous_commit is local or off");
        await leader.QueryAsync("DROP ROLE batch");
        await leader.QueryAsync("ALTER SYSTEM SET full_page_writes = off");
        await leader.QueryAsync("SELECT pg_reload_conf()");
        await AssertObstacleAsync(leader, "pg_rewind needs full_page_writes");
        await leader.QueryAsync("ALTER SYSTEM RESET full_page_writes");
        await leader.QueryAsync("SELECT pg_reload_conf()");
        await leader.QueryAsync("SELECT pg_create_logical_replication_slot('cdc', 'test_decoding')");
        await AssertObstacleAsync(leader, "has the logical slot cdc");

        await Fixture.PartitionAsync(leader);
        await Eventually.AssertHoldsForAsync($"{standby.Name} is not the leader", ObservationPeriod, async () =>
            await standby.Rest.CheckHealthAsync("/leader") != 200
        );
    }

    private async Task PrepareWithSlotAsync()
    {
        await PrepareAsync();
        Fixture.Configure("bootstrap.dcs.postgresql.parameters.wal_level", "logical");
        Fixture.Configure("bootstrap.dcs.ignore_slots", new JsonArray(new JsonObject { ["name"] = "cdc" }));
    }

    private async Task AssertObstacleAsync(TestNode leader, string obstacle)
    {
        var delay = await Eventually.HoldsAsync($"{leader.Name} publishes: {obstacle}", Timeout, async () =>
            (await Cluster.ReadDcsKeyAsync($"members/{leader.Name}"))!.Value.Contains(
                obstacle,
                StringComparison.Ordinal
            )
        );
        TestContext.Current.TestOutputHelper?.WriteLine($"The obstacle was published after {delay}.");
        Assert.Contains(obstacle, await RunCtlAsync("why"), StringComparison.Ordinal);
        Assert.Contains(obstacle, await RunCtlAsync("doctor"), StringComparison.Ordinal);
    }
}
