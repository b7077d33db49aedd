using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Values;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Status;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Status;

public class FloatingIpPolicyTests
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(30);
    private static readonly Instant LeaseEnd = LeaseTimes.From(Given.Now, Ttl).LeaseEnd;

    [Fact]
    public void PrimaryHoldsAddressUntilItsAuthorityEnds()
    {
        var age = TimeSpan.FromSeconds(7);
        var expected = new FloatingIpClaim(FloatingIpAction.Hold, LeaseEnd - age);

        Assert.Equal(expected, GetClaim(Given.Primary().WithLease(age)));
        Assert.Equal(expected, GetClaim(Given.Primary().WithLease(age).WithDcsUnavailable()));
        Assert.Equal(expected, GetClaim(Given.Primary().WithFailsafeAuthority(age).WithDcsUnavailable()));
        Assert.Equal(expected, GetClaim(Given.Primary().WithFailsafeAuthority(age).WithoutLeader()));
    }

    [Fact]
    public void RemovesAddress_WhenNodeIsNotTheOnlyPossiblePrimary()
    {
        Given[] nodes =
        [
            Given.Replica(),
            Given.Replica().Paused(),
            Given.Primary().WithLease(Ttl),
            Given.Primary().WithLeader("b"),
            Given.Primary().WithLeader("b").Paused(),
            Given.Primary().WithoutLeader(),
            Given.Primary().WithGuard(guard => guard with { HasFired = true }),
            Given.Primary().WithState(state => state.With(new() { IsBeingFenced = true })),
            Given.Primary().Paused().WithState(state => state.With(new() { PendingDcsRequest = DcsRequest.Releasing })),
            Given.Primary().Running(inRecovery: true).InStandbyCluster(),
        ];

        Assert.All(nodes, node => Assert.Equal(FloatingIpAction.Remove, GetClaim(node).Action));
    }

    [Fact]
    public void RemovesAddress_AsSoonAsFencingIsDecided()
    {
        var fence = new Decision.Fence(Given.Now, ReasonId.LeaseAboutToExpire);

        Assert.Equal(FloatingIpAction.Remove, FloatingIpPolicy.GetClaim(Given.Primary(), fence).Action);
    }

    [Fact]
    public void TakesAddressOnlyForRunningPrimary()
    {
        Assert.Equal(FloatingIpAction.Prepare, GetClaim(Given.Primary().Running(inRecovery: true)).Action);
        Assert.Equal(new(FloatingIpAction.Keep, LeaseEnd), GetClaim(Given.Stopped("a").WithLease(TimeSpan.Zero)));
    }

    [Fact]
    public void DoesNotExtendLifetime_WhileLockIsUnconfirmed()
    {
        var restarted = Given.Primary().WithAuthority(new WriteAuthority.Provisional(LeaseEnd));

        Assert.Equal(new(FloatingIpAction.Wait), GetClaim(restarted));
    }

    [Fact]
    public void PauseExtendsAddressButDoesNotGrantIt_WithoutTheLeaderKey()
    {
        var expired = Given.Primary().Paused().WithLease(2 * Ttl).WithDcsUnavailable();

        Assert.Equal(new(FloatingIpAction.Hold, LeaseEnd, Ttl), GetClaim(Given.Primary().Paused()));
        Assert.Equal(new(FloatingIpAction.Keep, LeaseEnd - (2 * Ttl), Ttl), GetClaim(expired));
    }

    [Fact]
    public void ShortensLifetimeBeforeLease_WhenTtlIsLowered()
    {
        using var node = new VirtualNode("""{"ttl":120,"loop_wait":10,"retry_timeout":10}""").StartAsLeader();
        node.FloatingIp.Latest = new(IsHeld: true, node.Dcs.LockExpiresAt);

        node.Time.Run(TimeSpan.FromSeconds(1), () => node.Dcs.WriteConfig("""{"ttl":30}"""));
        var claim = node.StatusCache.Latest!.FloatingIpClaim;
        Assert.Equal(120, node.Dcs.LockTtl.TotalSeconds);
        Assert.True(claim.Until < node.Time.Now + Ttl);

        node.FloatingIp.Latest = new(IsHeld: true, claim.Until);
        node.Time.Run(TimeSpan.FromSeconds(11));
        Assert.Equal(Ttl, node.Dcs.LockTtl);
    }

    [Fact]
    public void ReleasesLockOnlyAfterRemoval()
    {
        using var node = new VirtualNode("""{"ttl":30}""").StartAsLeader();
        var removal = new TaskCompletionSource();
        node.FloatingIp.Removal = removal.Task;

        node.Time.Run(TimeSpan.FromSeconds(5), () =>
            node.Guard.Latest = new(HasFired: true, IsServerGone: true, MissingSince: null)
        );
        node.Time.Run(TimeSpan.FromSeconds(10));
        Assert.NotNull(node.Server.StoppedAt);
        Assert.True(node.Dcs.LockExpiresAt > node.Time.Now);

        node.Time.Run(TimeSpan.FromSeconds(0.1), removal.SetResult);
        Assert.Equal(Instant.Zero, node.Dcs.LockExpiresAt);
    }

    private static FloatingIpClaim GetClaim(NodeView view) =>
        FloatingIpPolicy.GetClaim(view, new Decision.Wait(ReasonId.JobRunning));
}
