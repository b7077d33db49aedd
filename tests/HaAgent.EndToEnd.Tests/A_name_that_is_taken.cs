using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>An operator has copied a configuration file or a whole machine without changing <c>name</c>.</summary>
public class A_name_that_is_taken : ClusterTest
{
    [Fact]
    public async Task Is_refused_to_a_node_without_a_server_in_words_that_help()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 2 });
        var other = Cluster.Nodes.Single(node => node != leader);
        await other.LoseHostAsync();
        other.WriteConfiguration(other.Configuration with { Name = leader.Name });
        other.Start();

        Assert.Equal(1, await other.Agent.WaitForExitAsync(Patience));
        Assert.Contains(
            $"Can't start; there is already a node named '{leader.Name}' running",
            other.LastLog(),
            StringComparison.Ordinal
        );
        Assert.Contains($":{leader.Configuration.RestPort}", other.LastLog(), StringComparison.Ordinal);
        await AssertOneWriterAtMostAsync();
    }

    /// <summary>
    /// This is the most dangerous case: PostgreSQL is already running, so the agent must manage it at once.
    /// </summary>
    [Fact]
    public async Task Does_not_make_a_replica_that_runs_into_a_second_leader()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 2 });
        var other = Cluster.Nodes.Single(node => node != leader);
        await other.KillAgentAsync();
        other.WriteConfiguration(other.Configuration with { Name = leader.Name });
        other.Start();

        Assert.Equal(1, await other.Agent.WaitForExitAsync(Patience));
        Assert.Contains("already a node named", other.LastLog(), StringComparison.Ordinal);
        await Cluster.WaitForCyclesAsync(3, Patience); // a second leader would appear in this time
        Assert.Equal(200, await leader.Rest.CheckAsync("/primary"));
        Assert.NotEqual(200, await other.Rest.CheckAsync("/primary"));
        Assert.Equal("t", await other.QueryAsync("SELECT pg_is_in_recovery()"));
        await AssertOneWriterAtMostAsync();
    }

    /// <summary>
    /// The agent's own REST API is already up when etcd returns the member key. The agent must not mistake itself for
    /// another member with the same name.
    /// </summary>
    [Fact]
    public async Task Is_not_that_of_an_agent_that_is_restarted_while_etcd_is_slow()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 2 });
        var (postmaster, key) = (leader.PostmasterPid(), await Cluster.LeaderKeyAsync());
        await leader.KillAgentAsync();
        await StartWithoutStoreAsync(leader);

        await Eventually.HoldsAsync("the node is the leader again", Patience, async () =>
            await leader.Rest.CheckAsync("/primary") == 200
        );
        Assert.Equal(key.Value, (await Cluster.LeaderKeyAsync()).Value);
        Assert.Equal(postmaster, leader.PostmasterPid());
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    public async Task Ends_the_second_agent_also_when_etcd_tells_of_it_late()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 2 });
        var other = Cluster.Nodes.Single(node => node != leader);
        await other.KillAgentAsync();
        other.WriteConfiguration(other.Configuration with { Name = leader.Name });
        await StartWithoutStoreAsync(other);

        Assert.Equal(1, await other.Agent.WaitForExitAsync(Patience));
        Assert.Contains($":{leader.Configuration.RestPort}", other.LastLog(), StringComparison.Ordinal);
        Assert.Equal("t", await other.QueryAsync("SELECT pg_is_in_recovery()"));
        Assert.Equal(200, await leader.Rest.CheckAsync("/primary"));
        await AssertOneWriterAtMostAsync();
    }

    /// <summary>Starts the agent so that its HA loop and REST API are running before etcd responds.</summary>
    private async Task StartWithoutStoreAsync(AgentProcess node)
    {
        foreach (var member in Cluster.Store.Members)
        {
            member.Freeze();
        }

        node.Start();
        await Eventually.HoldsAsync("the REST API responds", Soon, async () =>
            (await node.Rest.GetAsync("/liveness")).Code == 200
        );
        foreach (var member in Cluster.Store.Members)
        {
            member.Thaw();
        }
    }
}
