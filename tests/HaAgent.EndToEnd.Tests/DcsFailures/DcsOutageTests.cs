using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;

namespace HaAgent.EndToEnd.Tests.DcsFailures;

public class DcsOutageTests : ClusterTestBase
{
    [Fact]
    public async Task DoesNotInterruptWrites_WhenOutageIsShorterThanTtl()
    {
        // The outage includes the start of three servers, which takes ZooKeeper more than 10 s on a busy machine.
        var ttl = TestDcs.Selected == TestDcsKind.ZooKeeper ? 45 : 20;
        var leader = await StartAsync(new ClusterOptions { DcsMembers = 3, TtlSeconds = ttl });
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        var postmaster = leader.FindPostmasterPid();

        var key = await Cluster.ReadLeaderKeyAsync();
        await Cluster.Dcs.KillAllAsync();
        await Eventually.HoldsAsync("a lease renewal has failed", ShortTimeout, () => CountFailedRenewals(leader) > 0);
        Cluster.Dcs.StartAll();
        await Cluster.Dcs.WaitUntilHealthyAsync();

        // After two renewals, the leader no longer depends on a renewal from before the outage.
        await Cluster.Dcs.WaitForRenewalAsync(key, LongTimeout);
        await Cluster.Dcs.WaitForRenewalAsync(key, LongTimeout);
        Assert.Equal(key, await Cluster.ReadDcsKeyAsync("leader"));
        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.Equal("", writer.FirstFailure);
        Assert.Equal(postmaster, leader.FindPostmasterPid());
        await AssertWritableAsync(leader.Name);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    [Extended]
    public async Task DemotesInTimeAndRecovers_WhenOutageIsLongerThanTtl()
    {
        var options = new ClusterOptions { DcsMembers = 3 };
        var leader = await StartAsync(options);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        await Cluster.Dcs.KillAllAsync();
        var outageStart = TimeProvider.System.GetTimestamp();
        await Eventually.HoldsAsync("no node is writable", LongTimeout, async () =>
            (await Cluster.GetWritableNodesAsync(responsive: Cluster.Nodes)).Count == 0
        );
        var writableFor = TimeProvider.System.GetElapsedTime(outageStart);
        TestArtifacts.RecordMeasurement(
            "time from a DCS outage until no node is writable",
            writableFor,
            $"ttl = {options.TtlSeconds} s"
        );
        Assert.True(
            writableFor < TimeSpan.FromSeconds(options.TtlSeconds),
            $"The primary stayed writable for {writableFor} without the DCS."
        );
        Assert.InRange(CountFailedRenewals(leader), 1, MaxFailedRenewals);

        // Without the DCS, the replicas cannot see the lease expire. They must not promote based on their own clocks.
        await Eventually.AssertHoldsForAsync(
            "no node is writable during the outage",
            TimeSpan.FromSeconds(options.TtlSeconds) - writableFor + TimeSpan.FromSeconds(3),
            async () => (await Cluster.GetWritableNodesAsync()).Count == 0
        );

        Cluster.Dcs.StartAll();
        await Cluster.Dcs.WaitUntilHealthyAsync();
        await Cluster.WaitForLeaderAsync(LongTimeout);
        await writer.WaitForCommitAsync(ShortTimeout);
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        Assert.Single(await Cluster.GetWritableNodesAsync(responsive: Cluster.Nodes));
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    /// <summary>
    /// The most renewals that may fail during an outage. The leader retries once per <c>retry_timeout</c>, and a few
    /// more times shortly before its lease expires.
    /// </summary>
    private const int MaxFailedRenewals = 20;

    private static int CountFailedRenewals(TestNode leader) => leader.CountLogged(LogId.LeaseUnknown);

    [Fact]
    public async Task DoesNotInterruptWrites_WhenDcsMembersHangOneAtATime()
    {
        // Each hang must be shorter than ttl on Consul. Otherwise the session's timer expires on a hung Consul leader,
        // and that server destroys the session when it is elected again. ZooKeeper replaces a hung leader only after
        // syncLimit, which is 10 s, and the previous member's hang may already have cost a renewal.
        var ttl = TestDcs.Selected switch
        {
            TestDcsKind.Consul => 60,
            TestDcsKind.ZooKeeper => 45,
            _ => 20,
        };
        var leader = await StartAsync(new ClusterOptions { DcsMembers = 3, TtlSeconds = ttl });
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        var key = await Cluster.ReadLeaderKeyAsync();
        foreach (var member in Cluster.Dcs.Members)
        {
            // An etcd member that hangs is harder for the agent to handle than one that refuses connections.
            member.Freeze();
            await Cluster.Dcs.WaitForRenewalAsync(key, LongTimeout);
            member.Thaw();
            await Cluster.Dcs.WaitUntilHealthyAsync();
        }

        Assert.Equal(key, await Cluster.ReadDcsKeyAsync("leader"));

        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.Equal("", writer.FirstFailure);
        await AssertWritableAsync(leader.Name);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }
}
