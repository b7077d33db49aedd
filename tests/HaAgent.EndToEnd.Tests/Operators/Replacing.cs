using System.Text.Json.Nodes;
using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.Operators;

/// <summary>Tests <c>PUT /config</c>, which replaces the whole dynamic configuration.</summary>
public class Replacing(OperatedCluster operated) : OperatorTest(operated)
{
    private const string ShowLimit = "SHOW vacuum_cost_limit";

    [Fact]
    public async Task The_configuration_of_the_cluster_drops_what_is_not_in_the_new_one_and_the_old_one_can_be_put_back()
    {
        var (old, limit) = (await StoredAsync(), await Leader.QueryAsync(ShowLimit));
        var next = old.DeepClone();
        Assert.True(next.AsObject().Remove("maximum_lag_on_failover"));
        next["postgresql"]!["parameters"]!["vacuum_cost_limit"] = 321;

        Assert.Equal(400, (await Replica.Rest.PutConfigAsync("not an object")).Code);
        Assert.Equal(old, await StoredAsync(), JsonNode.DeepEquals);

        var answer = await Replica.Rest.PutConfigAsync(next);
        Assert.Equal(200, answer.Code);
        Assert.Equal(next, answer.Json, JsonNode.DeepEquals);
        Assert.Equal(next, await StoredAsync(), JsonNode.DeepEquals);
        await ApplyAsync("321");

        Assert.Equal(200, (await Leader.Rest.PutConfigAsync(old)).Code);
        Assert.Equal(old, await StoredAsync(), JsonNode.DeepEquals);
        await ApplyAsync(limit);
    }

    private async Task<JsonNode> StoredAsync() => JsonNode.Parse((await Cluster.ReadStoreAsync("config"))!.Value)!;

    private async Task ApplyAsync(string? limit)
    {
        foreach (var node in Cluster.Nodes)
        {
            await Eventually.HoldsAsync($"{node.Name} has the limit {limit}", Soon, async () =>
                await node.QueryAsync(ShowLimit) == limit
            );
        }
    }
}
