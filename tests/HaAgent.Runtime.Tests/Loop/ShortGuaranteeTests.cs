using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Status;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Loop;

/// <summary>
/// Tests the HA loop with the lease terms of Consul with a Patroni member: a lease is guaranteed for half of
/// <c>ttl</c>, and expires after <c>ttl</c> but not before 20 seconds.
/// </summary>
public class ShortGuaranteeTests
{
    private static readonly LeaseTerms Terms = new(ExpiryFactor: 2, MinLeaseTtl: TimeSpan.FromSeconds(10));

    [Theory]
    [InlineData(5, 5, 20)]
    [InlineData(15, 10, 20)]
    [InlineData(20, 10, 20)]
    [InlineData(25, 12.5, 25)]
    [InlineData(30, 15, 30)]
    public void DerivesGuaranteeAndExpiryFromTtl(int ttl, double guarantee, double expiry) =>
        Assert.Equal(
            (Seconds(guarantee), Seconds(expiry)),
            (Terms.GetGuarantee(Seconds(ttl)), Terms.GetExpiry(Seconds(ttl)))
        );

    [Fact]
    public void LeavesValidTimingUnchanged_WhenWholeTtlIsGuaranteed()
    {
        for (var ttl = 5; ttl <= 300; ttl++)
        {
            var timing = new Timing(Seconds(ttl), Seconds(1), Seconds((ttl - 1) / 2));
            Assert.Equal(timing, LeaseTimes.FitTiming(timing, LeaseTerms.Exact));
        }
    }

    [Theory]
    [InlineData("""{"ttl":30,"loop_wait":10,"retry_timeout":10}""", 35)] // The whole retry_timeout fits.
    [InlineData("""{"ttl":20,"loop_wait":2,"retry_timeout":9}""", 60)]
    [InlineData("""{"ttl":60,"loop_wait":10,"retry_timeout":25}""", 21)]
    [InlineData("""{"ttl":60,"loop_wait":10,"retry_timeout":10}""", 6)]
    public void RenewsAtModerateRate(string config, int perMinute)
    {
        using var node = Start(config);
        var before = node.Dcs.LockRequestCount;
        node.Time.Run(TimeSpan.FromMinutes(1));

        // A tick of the loop can bring a renewal forward.
        Assert.InRange(node.Dcs.LockRequestCount - before, perMinute - 1, perMinute + 6);
        Assert.Null(node.Server.StoppedAt);
    }

    [Fact]
    public void KeepsPrimary_WhenOutageIsShorterThanRetryTimeout()
    {
        using var node = Start("""{"ttl":30,"loop_wait":10,"retry_timeout":4}""");
        node.Dcs.NetworkState = NetworkState.CutOff;
        node.Time.Run(Seconds(3.9));
        node.Dcs.NetworkState = NetworkState.Healthy;
        node.Time.Run(TimeSpan.FromMinutes(1));
        Assert.Null(node.Server.StoppedAt);
    }

    [Fact]
    public void RestartsReadOnly_WhenFencedBeforeReadHasTimedOut()
    {
        using var node = Start("""{"ttl":20,"loop_wait":2,"retry_timeout":9}""");
        node.Dcs.NetworkState = NetworkState.ResponsesAreLost;
        node.Time.RunUntil(() => node.Server.StoppedAt is not null, Seconds(10));
        node.Dcs.NetworkState = NetworkState.CutOff;
        node.Time.Run(TimeSpan.FromMinutes(1));
        Assert.Contains(node.Log.Lines, line => line.Contains("demoted self because DCS", StringComparison.Ordinal));
    }

    [Fact]
    public void FencesWithinGuarantee_WhenResponseForShorterLeaseIsLost()
    {
        using var node = Start("""{"ttl":60}""");
        node.Dcs.WriteConfig("""{"ttl":30}""");
        node.Time.RunUntil(() => node.EffectiveTiming.Ttl == Seconds(30), Seconds(1));
        node.Dcs.NetworkState = NetworkState.ResponsesAreLost; // The request is in flight.
        node.Time.Run(TimeSpan.FromMilliseconds(100));
        Assert.Equal(Seconds(30), node.Dcs.LockTtl);
        node.Dcs.NetworkState = NetworkState.CutOff;
        node.Time.Run(TimeSpan.FromMinutes(1));
        Assert.True(node.Server.StoppedAt < node.Dcs.LockGuaranteedUntil);
    }

    [Fact]
    public void AllowsRestartInPlace()
    {
        using var node = Start("""{"ttl":30}""");
        node.Time.Run(Seconds(1));
        Assert.Null(AgentRestartCheck.FindObstacle(node.StatusCache.Latest!));
    }

    [Fact]
    public void LogsRenewalIntervalAndMarginOnce()
    {
        using var node = Start("""{"ttl":30}""");
        node.Time.Run(TimeSpan.FromMinutes(1));
        Assert.EndsWith(
            "guarantees a lease for 15 s. A leader renews it every 1.7 s, and fences its primary if a renewal is delayed by 10.0 s",
            Assert.Single(node.Log.WithEventId(1700)),
            StringComparison.Ordinal
        );
        Assert.Empty(node.Log.WithEventId(1701));
    }

    [Fact]
    public void Warns_WhenDcsCannotExpireLeaseWithinTtl()
    {
        using var node = Start("""{"haagent":{"failover_profile":"fast"}}""");
        Assert.Contains("expires after 20 s", Assert.Single(node.Log.WithEventId(1701)), StringComparison.Ordinal);
    }

    /// <summary>A backend learns the minimum TTL of its server only when the server refuses a shorter one.</summary>
    [Fact]
    public void UsesLongerGuarantee_AfterBackendLearnsMinimumTtl()
    {
        using var node = Start("""{"ttl":10,"loop_wait":1,"retry_timeout":2}""", LeaseTerms.Weakest);
        node.Time.Run(Seconds(3), () => node.Dcs.LeaseTerms = Terms);
        Assert.InRange(node.StatusCache.Latest!.LeaderUntil - node.Time.Now, Seconds(7), Seconds(10));
    }

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private static VirtualNode Start(string config, LeaseTerms? terms = null)
    {
        var node = new VirtualNode(config);
        node.Dcs.LeaseTerms = terms ?? Terms;
        return node.StartAsLeader();
    }
}
