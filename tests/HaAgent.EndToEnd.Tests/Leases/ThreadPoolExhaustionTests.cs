using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Leases;

public class ThreadPoolExhaustionTests : ClusterTestBase
{
    /// <summary>The size at which the agent's thread pool stops growing.</summary>
    private const int Threads = 512;

    [Fact]
    public async Task LosesLeaderLockWithoutSplitBrain()
    {
        var oldLeader = await StartAsync(new ClusterOptions { CanBlockAgents = true });
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        await oldLeader.Blocker.BlockAllPoolThreadsAsync(Threads);
        var leader = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: oldLeader);
        await AssertWritableAsync(leader.Name);
        await writer.WaitForCommitAsync(ShortTimeout);

        oldLeader.Blocker.Release();
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await AssertWritableAsync(leader.Name);
        await AssertNoSplitBrainAsync();
    }
}
