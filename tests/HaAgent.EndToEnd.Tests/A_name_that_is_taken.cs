using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>Somebody has copied a configuration file, or a whole machine, and forgotten to change <c>name</c>.</summary>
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

    /// <summary>The worst form: its server runs already, so the agent has to look after it at once.</summary>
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
        await Cluster.WaitForCyclesAsync(3, Patience); // in which a second leader would have shown itself
        Assert.Equal(200, await leader.Rest.CheckAsync("/primary"));
        Assert.NotEqual(200, await other.Rest.CheckAsync("/primary"));
        Assert.Equal("t", await other.QueryAsync("SELECT pg_is_in_recovery()"));
        await AssertOneWriterAtMostAsync();
    }

    /// <summary>The agent's own API answers by the time etcd tells the address of who has this name: that is no namesake.</summary>
    [Fact]
    public async Task Is_not_that_of_an_agent_that_is_restarted_while_etcd_is_slow()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 2 });
        var (postmaster, key) = (leader.PostmasterPid(), await Cluster.LeaderKeyAsync());
        await leader.KillAgentAsync();
        await StartWithoutStoreAsync(leader);

        await Eventually.HoldsAsync("it leads again", Patience, async () =>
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

    /// <summary>Its loop and its API begin before etcd has answered.</summary>
    private async Task StartWithoutStoreAsync(AgentProcess node)
    {
        foreach (var member in Cluster.Store.Members)
        {
            member.Freeze();
        }

        node.Start();
        await Eventually.HoldsAsync("its API answers", Soon, async () =>
            (await node.Rest.GetAsync("/liveness")).Code == 200
        );
        foreach (var member in Cluster.Store.Members)
        {
            member.Thaw();
        }
    }
}
