using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

[Collection(nameof(Undisturbed))]
public class The_end_of_an_agent : ClusterTest
{
    [Fact]
    [Quick]
    public async Task In_order_on_the_leader_hands_over_every_row_at_once()
    {
        var options = new ClusterOptions();
        var old = await StartAsync(options);
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);

        var exitCode = await old.StopAsync(Patience);
        var successor = await Cluster.WaitForLeaderAsync(Soon, otherThan: old);
        await writer.NextAcknowledgementAsync(Soon);
        var interruption = writer.LongestInterruption().Length;
        Measured.Note("write interruption when the primary's agent shuts down", interruption, "1 s; goal 0.4 s");
        Assert.True(
            interruption < TimeSpan.FromSeconds(options.TtlSeconds) / 2,
            $"Writes were interrupted for {interruption}, so the leader lock was not handed over."
        );

        Assert.Equal(0, exitCode);
        Assert.Empty(old.PostgresProcesses());
        await AssertWritableAsync(successor.Name);
        old.Start();
        await Cluster.WaitUntilStreamingAsync(old, Patience);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    public async Task By_a_crash_is_not_noticed_by_clients_when_it_is_started_again()
    {
        var leader = await StartAsync(new ClusterOptions());
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);
        var postmaster = leader.PostmasterPid();

        var key = await Cluster.LeaderKeyAsync();

        await leader.KillAgentAsync();
        leader.Start();
        await Eventually.HoldsAsync("the restarted agent reports that it is the leader", Soon, async () =>
            await leader.Rest.CheckAsync("/primary") == 200
        );

        // The leader key was never deleted. It is now attached to the new agent's lease, so it survives the expiry of
        // the old lease.
        var adopted = await Cluster.LeaderKeyAsync();
        Assert.Equal((key.Value, key.CreateRevision), (adopted.Value, adopted.CreateRevision));
        Assert.NotEqual(key.Lease, adopted.Lease);
        await Eventually.HoldsAsync("the killed agent's lease has expired", Patience, async () =>
            await Cluster.Store.LeaseLeftAsync(key) < TimeSpan.Zero
        );
        await Cluster.Store.WaitForRenewalAsync(adopted, Soon);
        await writer.NextAcknowledgementAsync(Soon);
        Measured.Note(
            "longest write interruption when the agent is killed and restarted",
            writer.LongestInterruption().Length,
            "no gap"
        );
        Assert.Equal("", writer.Disturbance);
        Assert.Equal(postmaster, leader.PostmasterPid());
        Assert.Equal(leader.Name, (await Cluster.ReadStoreAsync("leader"))?.Value);
        await AssertWritableAsync(leader.Name);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    public async Task By_a_crash_on_a_replica_leaves_it_streaming_and_is_no_reason_for_anything()
    {
        var leader = await StartAsync(new ClusterOptions());
        var replica = Cluster.Nodes.First(n => n != leader);
        var postmaster = replica.PostmasterPid();
        await using var writer = Cluster.StartWriter(Pace);

        await replica.KillAgentAsync();
        replica.Start();
        await Cluster.WaitUntilStreamingAsync(replica, Soon);

        Assert.Equal(postmaster, replica.PostmasterPid());
        await AssertWritableAsync(leader.Name);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        Assert.Equal("", writer.Disturbance);
        await AssertOneWriterAtMostAsync();
    }
}
