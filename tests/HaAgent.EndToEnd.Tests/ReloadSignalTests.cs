using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

public class ReloadSignalTests : ClusterTest
{
    [Fact]
    public async Task Reloads_WhenRequestQueueIsFull()
    {
        var options = new ClusterOptions
        {
            Nodes = 2,
            TtlSeconds = 60,
            LoopWaitSeconds = 10,
            RetryTimeoutSeconds = 20,
        };
        var leader = await StartAsync(options);
        await Cluster.WaitForReplicasAsync(1, Patience);
        var parameters = new JsonObject { ["parameters"] = new JsonObject { ["work_mem"] = "9MB" } };
        leader.WriteConfiguration(leader.Configuration with { MoreLocal = new() { ["postgresql"] = parameters } });

        // Each request keeps its place in the queue while its write waits for etcd.
        var at = TimeProvider.System.GetUtcNow().AddHours(1).ToString("yyyy-MM-ddTHH:mm:sszzz", null);
        Cluster.Store.Members[0].Freeze();
        var body = new JsonObject { ["leader"] = leader.Name, ["scheduled_at"] = at };
        var requests = Enumerable.Range(0, 20).Select(_ => leader.Rest.PostAsync("/switchover", body)).ToList();
        var refused = await await Task.WhenAny(requests);
        Assert.Contains("Too many requests", refused.Body, StringComparison.Ordinal);

        Assert.True(leader.Agent.Send(Signal.Hangup));
        Cluster.Store.Members[0].Thaw();

        await Eventually.HoldsAsync("the new work_mem is applied", Patience, async () =>
            await leader.QueryAsync("SHOW work_mem") == "9MB"
        );
        await Task.WhenAll(requests);
    }
}
