using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Failover;

[Collection(nameof(NonParallel))]
public class PostgresCrashTests : ClusterTestBase
{
    private static readonly TimeProvider Clock = TimeProvider.System;

    [Fact]
    [Extended]
    public async Task ReactsBeforeNextCycleAndKeepsRows_WhenPrimaryCrashes()
    {
        // With a long loop_wait, an agent that noticed the crash only in its next cycle would fail this test.
        var leader = await StartAsync(
            new ClusterOptions
            {
                TtlSeconds = 30,
                LoopWaitSeconds = 10,
                RetryTimeoutSeconds = 10,
            }
        );
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        var oldPostmaster = leader.FindPostmasterPid();

        var killedAt = Clock.GetTimestamp();
        leader.KillPostgres();
        await Eventually.HoldsAsync(
            "the agent has restarted PostgreSQL or released the leader lock",
            LongTimeout,
            async () =>
                leader.FindPostmasterPid() is { } pid && pid != oldPostmaster
                || (await Cluster.ReadDcsKeyAsync("leader"))?.Value != leader.Name
        );
        var reactionTime = Clock.GetElapsedTime(killedAt);
        TestArtifacts.RecordMeasurement(
            "time from a PostgreSQL crash to the agent's reaction",
            reactionTime,
            "detection within 0.2 s"
        );
        Assert.True(
            reactionTime < TimeSpan.FromSeconds(5),
            $"The agent reacted {reactionTime} after the crash, as if it had waited for its next cycle."
        );

        await Cluster.WaitForLeaderAsync(LongTimeout);
        await writer.WaitForCommitAsync(ShortTimeout);
        TestArtifacts.RecordMeasurement(
            "write interruption after a PostgreSQL crash",
            writer.GetLongestInterruption().Duration,
            "1 s plus crash recovery"
        );
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        Assert.Single(await Cluster.GetWritableNodesAsync(responsive: Cluster.Nodes));
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task RestartsReplicaWithoutInterruptingWrites_WhenReplicaCrashes()
    {
        var leader = await StartAsync(new ClusterOptions());
        var replica = Cluster.Nodes.First(n => n != leader);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        replica.KillPostgres();
        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);

        await AssertWritableAsync(leader.Name);
        Assert.Equal("", writer.FirstFailure);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }
}
