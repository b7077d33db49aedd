using System.Text.Json.Nodes;
using HaAgent.Testing.Cluster;

namespace HaAgent.Testing.EarlyTakeover;

/// <summary>The members of a healthy cluster in synchronous mode.</summary>
/// <param name="Standby">The synchronous standby.</param>
/// <param name="Replica">The asynchronous standby, or the synchronous one if there is no other.</param>
public sealed record TakeoverRoles(TestNode Leader, TestNode Standby, TestNode Replica)
{
    /// <summary>Waits until both standbys stream, and the leader and one of them are ready for a takeover.</summary>
    /// <remarks>Members that run Patroni need only be in <c>/sync</c>.</remarks>
    public static Task<TakeoverRoles> WaitUntilArmedAsync(TestCluster cluster) =>
        Eventually.FindAsync("the cluster is ready for an early takeover", TakeoverFixture.Timeout, () =>
            FindAsync(cluster)
        );

    private static async Task<TakeoverRoles?> FindAsync(TestCluster cluster)
    {
        var sync = await ReadAsync(cluster, "sync");
        var leader = cluster.Nodes.FirstOrDefault(node => node.Name == (string?)sync?["leader"]);
        var standby = cluster.Nodes.FirstOrDefault(node => node.Name == (string?)sync?["sync_standby"]);
        if (leader is null || standby is null)
        {
            return null;
        }

        var replica = cluster.Nodes.Except([leader, standby]).SingleOrDefault(standby);
        var areReady = await IsReadyAsync(cluster, leader) && await IsReadyAsync(cluster, standby);
        if (!areReady || await replica.Rest.CheckHealthAsync("/replica") != 200)
        {
            return null;
        }

        var streaming = await cluster.GetStreamingReplicasAsync();
        return streaming.SetEquals([standby.Name, replica.Name]) ? new(leader, standby, replica) : null;
    }

    private static async Task<bool> IsReadyAsync(TestCluster cluster, TestNode node) =>
        node.AgentProgram is not null
        || (string?)(await ReadAsync(cluster, $"members/{node.Name}"))?["haagent"]?["early_takeover"] == "ready";

    private static async Task<JsonNode?> ReadAsync(TestCluster cluster, string key) =>
        JsonNode.Parse((await cluster.ReadDcsKeyAsync(key))?.Value ?? "null");
}
