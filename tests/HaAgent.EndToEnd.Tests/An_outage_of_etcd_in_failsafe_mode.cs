using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

public class An_outage_of_etcd_in_failsafe_mode : ClusterTest
{
    private static readonly ClusterOptions Options = new()
    {
        EtcdMembers = 3,
        MoreDcs = new() { ["failsafe_mode"] = true },
    };

    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(Options.TtlSeconds);

    [Fact]
    public async Task Disturbs_nobody_while_every_member_agrees_and_ends_writing_in_time_when_one_does_not_answer()
    {
        var leader = await StartAsync(Options);
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);
        var postmaster = leader.PostmasterPid();
        await Eventually.HoldsAsync("the failsafe key lists all members", Soon, async () =>
            (await leader.Rest.GetAsync("/failsafe")) is { Code: 200, Json: var list }
            && list.AsObject().Count == Cluster.Nodes.Count
        );

        await Cluster.Store.KillAllAsync();
        var before = await leader.QueryAsync("SELECT pg_current_wal_insert_lsn()");
        var outage = TimeProvider.System.GetTimestamp();
        await Eventually.KeepsHoldingAsync("the leader accepts writes during the outage", 2.5 * Ttl, async () =>
            (await Cluster.WritableAsync()).SequenceEqual([leader.Name])
        );
        await writer.NextAcknowledgementAsync(Soon);
        Assert.Equal(200, await leader.Rest.CheckAsync("/primary"));
        foreach (var replica in Cluster.Nodes.Where(node => node != leader))
        {
            Assert.Equal(
                "2",
                await replica.QueryAsync($"SELECT count(*) FROM pg_replication_slots WHERE restart_lsn > '{before}'")
            );
        }

        foreach (var node in Cluster.Nodes)
        {
            Assert.Equal(
                "true",
                (await node.Rest.GetAsync("/patroni")).Json["failsafe_mode_is_active"]?.ToJsonString()
            );
        }

        Cluster.Store.StartAll();
        await Cluster.Store.WaitUntilHealthyAsync();
        await Cluster.Store.WaitForRenewalAsync(await Cluster.LeaderKeyAsync(), Patience);
        await writer.NextAcknowledgementAsync(Soon);
        Measured.Note(
            "longest write interruption in failsafe mode",
            writer.LongestInterruption(outage).Length,
            $"ttl = {Ttl.TotalSeconds} s"
        );
        Assert.Equal("", writer.Disturbance);
        Assert.Equal(postmaster, leader.PostmasterPid());

        // The member's PostgreSQL keeps running, but without its agent the leader cannot rule out that it is promoted.
        var silent = Cluster.Nodes.First(node => node != leader);
        await silent.KillAgentAsync();
        await Cluster.Store.KillAllAsync();
        outage = TimeProvider.System.GetTimestamp();
        await Eventually.HoldsAsync("no node is writable", Patience, async () =>
            (await Cluster.WritableAsync()).Count == 0
        );
        var writableFor = TimeProvider.System.GetElapsedTime(outage);
        Measured.Note(
            "time from losing etcd and a member until no node is writable",
            writableFor,
            $"ttl = {Ttl.TotalSeconds} s"
        );
        Assert.True(
            writableFor < Ttl,
            $"The primary stayed writable for {writableFor} without the DCS and one member."
        );

        Cluster.Store.StartAll();
        await Cluster.Store.WaitUntilHealthyAsync();
        silent.Start();
        await Cluster.WaitForLeaderAsync(Patience);
        await Cluster.WaitForReplicasAsync(2, Patience);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }
}
