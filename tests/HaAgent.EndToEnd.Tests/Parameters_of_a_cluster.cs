using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

public class Parameters_of_a_cluster : ClusterTest
{
    [Fact]
    public async Task Reach_every_server_and_what_waits_for_a_restart_is_told_until_it_has_come()
    {
        var primary = await StartAsync(new ClusterOptions { Nodes = 2, LoopWaitSeconds = 1 });
        await Cluster.WaitForReplicasAsync(1, Patience);
        var replica = Cluster.Nodes.Single(node => node != primary);

        await ChangeAsync(
            primary,
            new()
            {
                ["max_connections"] = 60,
                ["work_mem"] = "9MB",
                ["timezone"] = "Mars",
            }
        );
        const string Waiting = """{"max_connections":{"old_value":"100","new_value":"60"}}""";
        foreach (var node in Cluster.Nodes)
        {
            await AwaitReasonAsync(node, Waiting);
            await Eventually.HoldsAsync("the reloadable parameter is applied", Soon, async () =>
                await node.QueryAsync("SHOW work_mem") == "9MB"
            );
            await Eventually.HoldsAsync($"the member key of {node.Name} reports the pending restart", Soon, async () =>
                (await Cluster.ReadStoreAsync($"members/{node.Name}"))?.Value.Contains(
                    $"\"pending_restart_reason\":{Waiting}",
                    StringComparison.Ordinal
                ) == true
            );
        }

        Assert.Equal(2, (await primary.Rest.GetAsync("/cluster")).Body.Split("pending_restart_reason").Length - 1);
        Assert.Contains(
            "max_connections: 100->60",
            (await Cluster.Ctl.RunAsync(["list"])).Out,
            StringComparison.Ordinal
        );

        // A standby can lower max_connections only after its primary has done so.
        await RestartAsync(replica);
        Assert.Equal("100", await replica.QueryAsync("SHOW max_connections"));
        await AwaitReasonAsync(replica, Waiting);
        await RestartAsync(primary);
        Assert.Equal("60", await primary.QueryAsync("SHOW max_connections"));
        await AwaitReasonAsync(primary, reason: null);
        await TestCluster.WaitUntilCaughtUpAsync(primary, [replica], Patience);
        await RestartAsync(replica);
        Assert.Equal("60", await replica.QueryAsync("SHOW max_connections"));
        await AwaitReasonAsync(replica, reason: null);

        // If the primary raises max_connections, the standby cannot continue recovery and must restart with the new
        // value.
        await ChangeAsync(primary, new() { ["max_connections"] = 150 });
        await AwaitReasonAsync(primary, """{"max_connections":{"old_value":"60","new_value":"150"}}""");
        await RestartAsync(primary);
        await Eventually.HoldsAsync("the replica has the primary's max_connections", Patience, async () =>
            await replica.QueryAsync("SHOW max_connections") == "150"
        );
        await Cluster.WaitForReplicasAsync(1, Patience);
        await AwaitReasonAsync(replica, reason: null);

        // A new agent reloads PostgreSQL, because the killed agent may have written files without reloading.
        var told = await replica.QueryAsync("SELECT pg_conf_load_time()::text");
        await replica.KillAgentAsync();
        replica.Start();
        await Eventually.HoldsAsync("the server has reloaded its configuration", Patience, async () =>
            await replica.QueryAsync("SELECT pg_conf_load_time()::text") is { } now && now != told
        );
        await AssertOneWriterAtMostAsync();
    }

    private static async Task ChangeAsync(AgentProcess node, JsonObject parameters) =>
        Assert.Equal(
            200,
            (
                await node.Rest.PatchConfigAsync(
                    new() { ["postgresql"] = new JsonObject { ["parameters"] = parameters } }
                )
            ).Code
        );

    private static async Task RestartAsync(AgentProcess node)
    {
        var answer = await node.Rest.PostAsync("/restart", new() { ["restart_pending"] = true });
        Assert.Equal((200, "restarted successfully"), (answer.Code, answer.Body));
    }

    private static Task AwaitReasonAsync(AgentProcess node, string? reason) =>
        Eventually.HoldsAsync($"{node.Name} has the pending restart reason {reason ?? "null"}", Soon, async () =>
            await node.Rest.StatusAsync() is { } status && status["pending_restart_reason"]?.ToJsonString() == reason
        );
}
