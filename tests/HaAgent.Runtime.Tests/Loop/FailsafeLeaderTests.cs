using HaAgent.Core.Rules.Failsafe;
using HaAgent.Core.State.Failsafe;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Values;
using HaAgent.Runtime.Ports;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Loop;

/// <summary>
/// Runs the HA loop as a primary in <c>failsafe_mode</c> during a DCS outage. The primary keeps running as long as
/// every member acknowledges its requests, and thereby promises not to become the leader.
/// </summary>
public class FailsafeLeaderTests
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(30);

    [Fact]
    public void KeepsPrimary_WhileAllMembersAcknowledge()
    {
        using var node = LeaderWithoutDcs();
        node.Time.Run(10 * Ttl);
        Assert.Null(node.Server.StoppedAt);
        Assert.True(node.StatusCache.Latest!.IsLeader(node.Time.Now));
        Assert.True(node.StatusCache.Latest.IsFailsafeActive);
        Assert.Equal("P05", node.StatusCache.Latest.RuleId);
    }

    [Theory]
    [InlineData(60)]
    [InlineData(100)]
    [InlineData(300)]
    public void KeepsPrimary_WhenPromisesAreMuchShorterThanTheLease(int ttlSeconds)
    {
        using var node = Leader($$"""{"ttl":{{ttlSeconds}},"retry_timeout":20,"failsafe_mode":true}""");
        node.Members.Promises["b"] = node.Members.Promises["c"] = FailsafeResponse.PatroniMinimumTtl;
        node.Dcs.NetworkState = NetworkState.CutOff;

        node.Time.Run(TimeSpan.FromSeconds(3 * ttlSeconds));

        Assert.Null(node.Server.StoppedAt);
        Assert.InRange(node.Members.Requests.Count, 1, 3 * ttlSeconds);
    }

    [Theory]
    [InlineData(0, 4.5)]
    [InlineData(26, 1)]
    public void LimitsRequestToMaximumOrQuarterOfRemainingTime(int renewedSecondsAgo, double waitSeconds) =>
        Assert.Equal(
            waitSeconds,
            FailsafePolicy
                .GetRequestTimeout(Given.Primary().WithLease(TimeSpan.FromSeconds(renewedSecondsAgo)))
                .TotalSeconds,
            tolerance: 0.1
        );

    [Fact]
    public void WaitsForMembersUntilFencingIsDue_WhenLeaseIsShort()
    {
        var lease = LeaseTimes.From(Given.Now - TimeSpan.FromSeconds(2.3), TimeSpan.FromSeconds(5));
        var leader = Given.Primary().WithAuthority(new WriteAuthority.Lease(lease));
        Assert.Equal(lease.FenceAt - Given.Now, FailsafePolicy.GetRequestTimeout(leader));
    }

    [Fact]
    public void FencesInTime_WhenOneMemberIsUnreachable()
    {
        using var node = Leader();
        node.Members.Promises["b"] = Ttl;
        // The primary is fenced at the same time as without failsafe mode.
        Assert.InRange(MeasureTimeToFence(node), TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(24));
        Assert.True(node.Members.Requests.Count > 1, "the failsafe request was not retried");
    }

    [Fact]
    public void FencesInTime_WhenMemberStopsAcknowledging()
    {
        using var node = LeaderWithoutDcs();
        node.Time.Run(4 * Ttl);
        var last = node.Members.Requests[^1].At;
        node.Members.Promises.Remove("c");
        node.Time.RunUntil(() => node.Server.StoppedAt is not null, Ttl);
        Assert.True(node.Server.StoppedAt < last + Ttl, "the primary outlived the last promise");
    }

    [Fact]
    public void CountsShortestPromiseFromTimeOfRequest()
    {
        using var node = Leader();
        node.Members.Promises["b"] = Ttl;
        node.Members.Promises["c"] = TimeSpan.FromSeconds(25);
        node.Members.Latency = TimeSpan.FromSeconds(1);
        node.Dcs.NetworkState = NetworkState.CutOff;
        node.Time.RunUntil(() => node.StatusCache.Latest!.IsFailsafeActive, Ttl);
        Assert.True(node.StatusCache.Latest!.LeaderUntil <= node.Members.Requests[^1].At + TimeSpan.FromSeconds(25));
        Assert.True(node.Guard.FiresAt < node.StatusCache.Latest.LeaderUntil);
    }

    [Fact]
    public void CountsPromisesFromTheRequest_WhenResponsesAreSlow()
    {
        var sent = Given.Now - TimeSpan.FromSeconds(2);
        var waiting = Given.Primary().WithLease(Ttl / 2).Build().State.Apply(new FailsafeRequestSent(sent));

        var promised = waiting.Apply(new FailsafeResponsesReceived(sent, Ttl, Given.Now));

        Assert.Equal(new WriteAuthority.FailsafePromises(LeaseTimes.From(sent, Ttl)), promised.Leadership.Authority);
    }

    [Fact]
    public void DoesNotReviveExpiredAuthority()
    {
        var sent = Given.Now - TimeSpan.FromSeconds(1);
        foreach (
            var given in (Given[])
                [Given.Primary().WithLease(Ttl), Given.Primary().WithAuthority(new WriteAuthority.None())]
        )
        {
            var before = given.Build().State.Apply(new FailsafeRequestSent(sent));
            Assert.Equal(
                before.Leadership,
                before.Apply(new FailsafeResponsesReceived(sent, Ttl, Given.Now)).Leadership
            );
        }
    }

    [Fact]
    public void SendsNoRequests_WhileDcsConfirmsLease()
    {
        using var node = Leader();
        node.Time.Run(10 * Ttl);
        Assert.Empty(node.Members.Requests);
    }

    [Fact]
    public void SendsNoRequests_WhenModeIsOff()
    {
        using var node = Leader("""{"ttl":30}""");
        node.Members.Promises["b"] = node.Members.Promises["c"] = Ttl;
        Assert.InRange(MeasureTimeToFence(node), TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(24));
        Assert.Empty(node.Members.Requests);
        Assert.Null(node.Dcs.Failsafe);
    }

    [Fact]
    public void ReacquiresLock_WhenDcsRecovers()
    {
        using var node = LeaderWithoutDcs();
        node.Time.Run(3 * Ttl);
        Assert.True(node.Dcs.LockExpiresAt < node.Time.Now);
        node.Dcs.NetworkState = NetworkState.Healthy;
        node.Time.RunUntil(() => node.Dcs.LockExpiresAt > node.Time.Now, TimeSpan.FromSeconds(15));
        node.Time.Run(Ttl);
        Assert.Null(node.Server.StoppedAt);
        Assert.False(node.StatusCache.Latest!.IsFailsafeActive);
    }

    [Fact]
    public void FencesImmediately_WhenDcsRecoversWithAnotherLeader()
    {
        using var node = LeaderWithoutDcs();
        node.Time.Run(3 * Ttl);
        node.Dcs.NetworkState = NetworkState.Healthy;
        node.Time.Run(TimeSpan.FromSeconds(1), () => node.Dcs.SetLeader(new("b")));
        Assert.NotNull(node.Server.StoppedAt);
    }

    [Fact]
    public void MaintainsMemberListAndEmptiesIt_WhenModeIsTurnedOff()
    {
        using var node = Leader();
        Assert.Equal(["a", "b", "c"], node.Dcs.Failsafe!.Keys);
        node.Time.Run(Ttl);
        node.Time.Run(TimeSpan.FromSeconds(2), () => node.Dcs.RemoveMember(new("c")));
        Assert.Equal(["a", "b"], node.Dcs.Failsafe!.Keys);
        node.Time.Run(TimeSpan.FromSeconds(2), () => node.Dcs.WriteConfig("""{"ttl":30}"""));
        Assert.Empty(node.Dcs.Failsafe!);
    }

    /// <summary>
    /// Member keys expire during an outage, so a missing key does not mean that the member has left. If the leader
    /// failed now, only a member listed in <c>/failsafe</c> could succeed it.
    /// </summary>
    [Fact]
    public void KeepsMembersListed_RightAfterOutage()
    {
        using var node = LeaderWithoutDcs();
        node.Time.Run(3 * Ttl, () => node.Dcs.RemoveMember(new("c")));
        node.Dcs.NetworkState = NetworkState.Healthy;
        node.Time.Run(Ttl / 2);
        Assert.Equal(["a", "b", "c"], node.Dcs.Failsafe!.Keys);
        node.Time.Run(Ttl);
        Assert.Equal(["a", "b"], node.Dcs.Failsafe!.Keys);
    }

    private static VirtualNode Leader(string config = """{"ttl":30,"failsafe_mode":true}""")
    {
        var node = new VirtualNode(config);
        node.Dcs.AddMember(Given.CreateMember("b", PostgresRole.Replica));
        node.Dcs.AddMember(Given.CreateMember("c", PostgresRole.Replica));
        node.StartAsLeader();
        node.Time.Run(TimeSpan.FromSeconds(5));
        return node;
    }

    /// <summary>
    /// Returns a leader that has just been cut off from the DCS. The other members acknowledge its failsafe requests.
    /// </summary>
    private static VirtualNode LeaderWithoutDcs()
    {
        var node = Leader();
        node.Members.Promises["b"] = node.Members.Promises["c"] = Ttl;
        node.Dcs.NetworkState = NetworkState.CutOff;
        return node;
    }

    /// <summary>Starts a DCS outage and returns the time until the server is fenced.</summary>
    private static TimeSpan MeasureTimeToFence(VirtualNode node)
    {
        node.Time.Run(TimeSpan.FromSeconds(6)); // until just after a renewal
        var from = node.Time.Now;
        node.Dcs.NetworkState = NetworkState.CutOff;
        node.Time.RunUntil(() => node.Server.StoppedAt is not null, 2 * Ttl);
        return node.Server.StoppedAt!.Value - from;
    }
}
