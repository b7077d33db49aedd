using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

public class An_outage_of_etcd : ClusterTest
{
    [Fact]
    public async Task That_is_shorter_than_the_lease_disturbs_nobody()
    {
        var leader = await StartAsync(new ClusterOptions { EtcdMembers = 3 });
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);
        var postmaster = leader.PostmasterPid();

        var key = await Cluster.LeaderKeyAsync();
        await Cluster.Store.KillAllAsync();
        await Eventually.HoldsAsync("a lease renewal has failed", Soon, () => RenewalsInVain(leader) > 0);
        Cluster.Store.StartAll();
        await Cluster.Store.WaitUntilHealthyAsync();

        // After two renewals, the leader no longer depends on a renewal from before the outage.
        await Cluster.Store.WaitForRenewalAsync(key, Patience);
        await Cluster.Store.WaitForRenewalAsync(key, Patience);
        Assert.Equal(key, await Cluster.ReadStoreAsync("leader"));
        await writer.NextAcknowledgementAsync(Soon);
        Assert.Equal("", writer.Disturbance);
        Assert.Equal(postmaster, leader.PostmasterPid());
        await AssertWritableAsync(leader.Name);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    [Quick]
    public async Task That_outlasts_the_lease_ends_writing_in_time_and_its_return_begins_it_again()
    {
        var options = new ClusterOptions { EtcdMembers = 3 };
        var leader = await StartAsync(options);
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);

        await Cluster.Store.KillAllAsync();
        var outage = TimeProvider.System.GetTimestamp();
        await Eventually.HoldsAsync("no node is writable", Patience, async () =>
            (await Cluster.WritableAsync()).Count == 0
        );
        var writableFor = TimeProvider.System.GetElapsedTime(outage);
        Measured.Note(
            "time from an etcd outage until no node is writable",
            writableFor,
            $"ttl = {options.TtlSeconds} s"
        );
        Assert.True(
            writableFor < TimeSpan.FromSeconds(options.TtlSeconds),
            $"The primary stayed writable for {writableFor} without the DCS."
        );
        Assert.InRange(RenewalsInVain(leader), 1, MostRenewalsInVain);

        // Without the DCS, the replicas cannot see the lease expire. They must not promote based on their own clocks.
        await Eventually.KeepsHoldingAsync(
            "no node is writable during the outage",
            TimeSpan.FromSeconds(options.TtlSeconds) - writableFor + TimeSpan.FromSeconds(3),
            async () => (await Cluster.WritableAsync()).Count == 0
        );

        Cluster.Store.StartAll();
        await Cluster.Store.WaitUntilHealthyAsync();
        await Cluster.WaitForLeaderAsync(Patience);
        await writer.NextAcknowledgementAsync(Soon);
        await Cluster.WaitForReplicasAsync(2, Patience);
        Assert.Single(await Cluster.WritableAsync());
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }

    /// <summary>
    /// The leader retries once per <c>retry_timeout</c>, and a few more times shortly before its deadline.
    /// </summary>
    private const int MostRenewalsInVain = 20;

    private static int RenewalsInVain(AgentProcess leader) =>
        File.ReadLines(leader.LogFile)
            .Count(line => line.Contains("did not confirm the leader lock", StringComparison.Ordinal));

    [Fact]
    public async Task Member_after_member_disturbs_nobody()
    {
        var leader = await StartAsync(new ClusterOptions { EtcdMembers = 3 });
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);
        var key = await Cluster.LeaderKeyAsync();
        foreach (var member in Cluster.Store.Members)
        {
            // A member that hangs is harder for a client to handle than one that refuses connections.
            member.Freeze();
            await Cluster.Store.WaitForRenewalAsync(key, Patience);
            member.Thaw();
            await Cluster.Store.WaitUntilHealthyAsync();
        }

        Assert.Equal(key, await Cluster.ReadStoreAsync("leader"));

        await writer.NextAcknowledgementAsync(Soon);
        Assert.Equal("", writer.Disturbance);
        await AssertWritableAsync(leader.Name);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }
}
