using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Consul;

/// <summary>Tests faults of the Consul servers and of the network.</summary>
public class ConsulServerFaultTests : FaultTestBase
{
    [Fact]
    public async Task KeepsOneWriterAndAllRows_WhenServersFailOrAreUnreachable()
    {
        await PrepareConsulAsync();
        await Cluster.StartAgentsAsync();

        await RunFaultAsync("the Raft leader is killed", KillRaftLeaderAsync);
        await RunFaultAsync("the quorum is lost", LoseQuorumAsync);
        await RunFaultAsync("the primary's host is partitioned", PartitionAsync);
    }

    /// <summary>The election is usually too short for the agents to report an outage.</summary>
    private async Task KillRaftLeaderAsync(TestNode leader)
    {
        var key = await Cluster.ReadLeaderKeyAsync();
        await (await Cluster.Dcs.GetLeaderAsync()).KillAsync();
        await AssertStaysWritableAsync(leader);
        Assert.Equal(key.Lease, (await Cluster.ReadLeaderKeyAsync()).Lease);
        Cluster.Dcs.StartAll();
    }

    private async Task LoseQuorumAsync(TestNode leader)
    {
        await Task.WhenAll(Cluster.Dcs.Members.Take(2).Select(server => server.KillAsync()));
        await Eventually.HoldsAsync("no node is writable", ReactionTimeout, async () =>
            (await Cluster.GetWritableNodesAsync()).Count == 0
        );
        await WaitForLogLineAsync(leader, "lost their quorum");
        await WaitForLogLineAsync(leader, "demoted self because DCS is not accessible");
        Cluster.Dcs.StartAll();
        await WaitForLogLineAsync(leader, "Consul is available again");
    }

    private async Task PartitionAsync(TestNode leader)
    {
        await Network.IsolateAsync(leader.Name);
        await WaitForFailoverAsync(leader);
        await WaitForLogLineAsync(leader, "it reaches no working Consul server");
        await WaitForLogLineAsync(leader, "the lease could not be renewed in time");
        await Network.ReconnectAsync(leader.Name);
    }
}
