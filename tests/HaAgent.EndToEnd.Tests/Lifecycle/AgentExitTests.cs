using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Lifecycle;

[Collection(nameof(NonParallel))]
public class AgentExitTests : ClusterTestBase
{
    [Fact]
    public async Task HandsOverBeforeLeaseExpires_WhenLeadersAgentShutsDown()
    {
        var options = new ClusterOptions();
        var oldLeader = await StartAsync(options);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        var exitCode = await oldLeader.StopAsync(LongTimeout);
        var successor = await Cluster.WaitForLeaderAsync(ShortTimeout, otherThan: oldLeader);
        await writer.WaitForCommitAsync(ShortTimeout);
        var interruption = writer.GetLongestInterruption().Duration;
        TestArtifacts.RecordMeasurement(
            "write interruption when the primary's agent shuts down",
            interruption,
            "0.4 s"
        );
        Assert.True(
            interruption < TimeSpan.FromSeconds(options.TtlSeconds) / 2,
            $"Writes were interrupted for {interruption}, so the leader lock was not handed over."
        );

        Assert.Equal(0, exitCode);
        Assert.Empty(oldLeader.GetPostgresProcesses());
        await AssertWritableAsync(successor.Name);
        oldLeader.Start();
        await Cluster.WaitUntilStreamingAsync(oldLeader, LongTimeout);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task DoesNotInterruptWrites_WhenLeadersAgentCrashesAndRestarts()
    {
        var leader = await StartAsync(new ClusterOptions());
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        var postmaster = leader.FindPostmasterPid();

        var key = await Cluster.ReadLeaderKeyAsync();

        await leader.KillAgentAsync();
        leader.Start();
        await Eventually.HoldsAsync("the restarted agent reports that it is the leader", ShortTimeout, async () =>
            await leader.Rest.CheckHealthAsync("/primary") == 200
        );

        // The leader key was never deleted. The key is now attached to the new agent's lease, so it survives the expiry
        // of the old lease.
        var adopted = await Cluster.ReadLeaderKeyAsync();
        Assert.Equal((key.Value, key.CreateRevision), (adopted.Value, await Cluster.ReadTenureStartAsync()));
        Assert.NotEqual(key.Lease, adopted.Lease);
        await Eventually.HoldsAsync("the killed agent's lease has expired", LongTimeout, async () =>
            await Cluster.Dcs.GetRemainingTtlAsync(key) < TimeSpan.Zero
        );
        await Cluster.Dcs.WaitForRenewalAsync(adopted, ShortTimeout);
        await writer.WaitForCommitAsync(ShortTimeout);
        TestArtifacts.RecordMeasurement(
            "longest write interruption when the agent is killed and restarted",
            writer.GetLongestInterruption().Duration,
            "no gap"
        );
        Assert.Equal("", writer.FirstFailure);
        Assert.Equal(postmaster, leader.FindPostmasterPid());
        Assert.Equal(leader.Name, (await Cluster.ReadDcsKeyAsync("leader"))?.Value);
        await AssertWritableAsync(leader.Name);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task KeepsReplicaStreaming_WhenItsAgentCrashesAndRestarts()
    {
        var leader = await StartAsync(new ClusterOptions());
        var replica = Cluster.Nodes.First(n => n != leader);
        var postmaster = replica.FindPostmasterPid();
        await using var writer = Cluster.StartWriter(WriteInterval);

        await replica.KillAgentAsync();
        replica.Start();
        await Cluster.WaitUntilStreamingAsync(replica, ShortTimeout);

        Assert.Equal(postmaster, replica.FindPostmasterPid());
        await AssertWritableAsync(leader.Name);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        Assert.Equal("", writer.FirstFailure);
        await AssertNoSplitBrainAsync();
    }
}
