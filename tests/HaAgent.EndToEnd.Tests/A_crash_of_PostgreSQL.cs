using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

[Collection(nameof(Undisturbed))]
public class A_crash_of_PostgreSQL : ClusterTest
{
    private static readonly TimeProvider Clock = TimeProvider.System;

    [Fact]
    [Quick]
    public async Task On_the_primary_is_seen_at_once_and_costs_no_acknowledged_row()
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
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);
        var old = leader.PostmasterPid();

        var killed = Clock.GetTimestamp();
        leader.KillPostgres();
        await Eventually.HoldsAsync(
            "the agent has restarted PostgreSQL or released the leader lock",
            Patience,
            async () =>
                leader.PostmasterPid() is { } pid && pid != old
                || (await Cluster.ReadStoreAsync("leader"))?.Value != leader.Name
        );
        var acted = Clock.GetElapsedTime(killed);
        Measured.Note("time from a PostgreSQL crash to the agent's reaction", acted, "detection within 0.2 s");
        Assert.True(
            acted < TimeSpan.FromSeconds(5),
            $"The agent reacted {acted} after the crash, as if it had waited for its next cycle."
        );

        await Cluster.WaitForLeaderAsync(Patience);
        await writer.NextAcknowledgementAsync(Soon);
        Measured.Note(
            "write interruption after a PostgreSQL crash",
            writer.LongestInterruption().Length,
            "goal 1 s plus crash recovery"
        );
        await Cluster.WaitForReplicasAsync(2, Patience);
        Assert.Single(await Cluster.WritableAsync());
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    public async Task On_a_replica_is_mended_without_disturbing_the_primary()
    {
        var leader = await StartAsync(new ClusterOptions());
        var replica = Cluster.Nodes.First(n => n != leader);
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);

        replica.KillPostgres();
        await Cluster.WaitUntilStreamingAsync(replica, Patience);

        await AssertWritableAsync(leader.Name);
        Assert.Equal("", writer.Disturbance);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }
}
