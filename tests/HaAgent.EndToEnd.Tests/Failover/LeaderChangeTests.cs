using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Failover;

/// <summary>Changes the leader of one cluster twice while a client writes through HAProxy.</summary>
public class LeaderChangeTests : ClusterTestBase
{
    [Fact]
    [Quick]
    public async Task KeepsAcknowledgedRows_InSwitchoverAndFailover()
    {
        var first = await StartAsync(new ClusterOptions { UseHaProxy = true });
        await Cluster.EnableQuorumCommitAsync();
        await using var writer = Cluster.StartWriterThroughHaProxy(TimeSpan.FromMilliseconds(20));
        await writer.WaitForCommitAsync(LongTimeout);

        var second = Cluster.Nodes.First(node => node != first);
        (await Cluster.Ctl.RunAsync(["switchover", "--candidate", second.Name, "--force"])).EnsureSuccess();
        await Cluster.WaitForLeaderAsync(second, LongTimeout);
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await writer.WaitForCommitAsync(LongTimeout);

        await second.KillHostAsync();
        var third = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: second);
        await writer.WaitForCommitAsync(LongTimeout);

        await AssertWritableAsync(third.Name);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes.Where(node => node != second));
        await AssertNoSplitBrainAsync();
    }
}
