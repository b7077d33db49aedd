using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

public class Losing_the_primarys_host : ClusterTest
{
    private static readonly TimeProvider Clock = TimeProvider.System;

    [Fact]
    [Quick]
    public async Task Costs_no_acknowledged_row_and_the_successor_waits_until_the_lease_has_run_out()
    {
        var options = new ClusterOptions();
        var old = await StartAsync(options);
        await Cluster.RequireOneReplicaAsync();
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);

        var key = await Cluster.LeaderKeyAsync();
        var leaseLeft = await Cluster.Store.LeaseLeftAsync(key);
        var lost = Clock.GetTimestamp();
        await old.LoseHostAsync();

        var successor = await Cluster.WaitForLeaderAsync(Patience, otherThan: old);
        await writer.NextAcknowledgementAsync(Soon);
        var gap = writer.LongestInterruption();
        Measured.Note(
            $"write interruption after a host loss, ttl {options.TtlSeconds}",
            gap.Length,
            $"ttl + 2 s = {options.TtlSeconds + 2} s"
        );
        var waited = Clock.GetElapsedTime(lost, gap.Start) + gap.Length;
        Assert.True(
            waited >= leaseLeft,
            $"A row was written {waited} after the host loss, but the lease had {leaseLeft} left."
        );

        // When the host returns, its agent finds the old data and rejoins as a replica.
        old.Start();
        await Cluster.WaitUntilStreamingAsync(old, Patience);
        await AssertWritableAsync(successor.Name);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    public async Task Together_with_the_leader_of_etcd_costs_no_acknowledged_row_either()
    {
        var options = new ClusterOptions { EtcdMembers = 3 };
        var old = await StartAsync(options);
        await Cluster.RequireOneReplicaAsync();
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);

        var storeLeader = await Cluster.Store.LeaderAsync();
        await Task.WhenAll(storeLeader.KillAsync(), old.LoseHostAsync());

        var successor = await Cluster.WaitForLeaderAsync(Patience, otherThan: old);
        await writer.NextAcknowledgementAsync(Soon);
        Measured.Note(
            $"write interruption after losing a host and the etcd leader, ttl {options.TtlSeconds}",
            writer.LongestInterruption().Length,
            $"ttl + 5 s = {options.TtlSeconds + 5} s"
        );
        await AssertWritableAsync(successor.Name);
        await AssertNothingLostAsync(writer, Cluster.Nodes.Where(n => n != old));
        await AssertOneWriterAtMostAsync();
    }
}
