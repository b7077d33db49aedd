using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Failover;

public class PrimaryHostLossTests : ClusterTestBase
{
    private static readonly TimeProvider Clock = TimeProvider.System;

    [Fact]
    [Extended]
    public async Task KeepsRowsAndPromotesOnlyAfterLeaseExpires()
    {
        var options = new ClusterOptions();
        var oldLeader = await StartAsync(options);
        await Cluster.EnableQuorumCommitAsync();
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        var key = await Cluster.ReadLeaderKeyAsync();
        var lostAt = Clock.GetTimestamp(); // read first, so that the lease lasts at least remainingTtl from here
        var remainingTtl = await Cluster.Dcs.GetRemainingTtlAsync(key);
        await oldLeader.KillHostAsync();

        var successor = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: oldLeader);
        await writer.WaitForCommitAsync(ShortTimeout);
        var gap = writer.GetLongestInterruption();
        TestArtifacts.RecordMeasurement(
            $"write interruption after a host loss, ttl {options.TtlSeconds}",
            gap.Duration,
            $"ttl + 2 s = {options.TtlSeconds + 2} s"
        );
        var waited = Clock.GetElapsedTime(lostAt, gap.Start) + gap.Duration;
        Assert.True(
            waited >= remainingTtl,
            $"A row was written {waited} after the host loss, but the lease had {remainingTtl} left."
        );

        // When the host returns, its agent finds the old data and rejoins as a replica.
        oldLeader.Start();
        await Cluster.WaitUntilStreamingAsync(oldLeader, LongTimeout);
        await AssertWritableAsync(successor.Name);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
        Assert.Contains(Cluster.Witness!.Writes, write => write.Node == successor.Name);
    }

    [Fact]
    public async Task KeepsRows_WhenDcsLeaderFailsAtTheSameTime()
    {
        var options = new ClusterOptions { DcsMembers = 3 };
        var oldLeader = await StartAsync(options);
        await Cluster.EnableQuorumCommitAsync();
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        var dcsLeader = await Cluster.Dcs.GetLeaderAsync();
        await Task.WhenAll(dcsLeader.KillAsync(), oldLeader.KillHostAsync());

        var successor = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: oldLeader);
        await writer.WaitForCommitAsync(ShortTimeout);
        TestArtifacts.RecordMeasurement(
            $"write interruption after losing a host and the DCS leader, ttl {options.TtlSeconds}",
            writer.GetLongestInterruption().Duration,
            $"ttl + 5 s = {options.TtlSeconds + 5} s"
        );
        await AssertWritableAsync(successor.Name);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes.Where(n => n != oldLeader));
        await AssertNoSplitBrainAsync();
    }
}
