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
        await WaitForOutageCauseAsync(leader, "lost their quorum");
        await WaitForDecisionAsync(leader, "X50", "demoted self");
        Cluster.Dcs.StartAll();
        await WaitForNewLogAsync(leader, LogId.DcsOutageEnd);
    }

    private async Task PartitionAsync(TestNode leader)
    {
        await Network.IsolateAsync(leader.Name);
        await WaitForFailoverAsync(leader);
        await WaitForOutageCauseAsync(leader, "no working Consul server");
        await WaitForDecisionAsync(leader, "F60");
        await Network.ReconnectAsync(leader.Name);
    }
}
