using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Rule examples for fencing and for the renewal of the lease.</summary>
internal static class FencingAndRenewalExamples
{
    /// <summary>
    /// Builds the view of a restarted agent that has found its primary running and has not confirmed the leader lock
    /// yet.
    /// </summary>
    private static Given AdoptedPrimary() =>
        Given
            .Primary()
            .WithAuthority(new WriteAuthority.Provisional(Given.Now + TimeSpan.FromSeconds(5)))
            .WithState(s => s.With(new() { RenewAt = default }));

    private static readonly TimeSpan ShortTime = TimeSpan.FromSeconds(5);

    public static readonly RuleExample[] All =
    [
        Expect<Decision.Wait>(
            ReasonId.FencingInProgress,
            "Fencing is in progress",
            Given.Primary().WithState(s => s.With(new() { IsBeingFenced = true })).WithLeader("b")
        ),
        Expect<Decision.Fence>(
            ReasonId.GuardFired,
            "The lease guard has fired, although the lease has just been renewed",
            Given.Primary().WithGuard(g => g with { HasFired = true })
        ),
        Expect<Decision.Fence>(
            ReasonId.LockNotConfirmed,
            "A restarted agent could not confirm the lock of its running primary by the deadline",
            Given.Primary().WithDcsUnavailable().WithAuthority(new WriteAuthority.Provisional(Given.Now))
        ),
        Expect<Decision.Fence>(
            ReasonId.LockHeldByOtherMember,
            "Another member holds the lock while this server is writable",
            Given.Primary().WithLeader("b")
        ),
        Expect<Decision.Fence>(
            ReasonId.LockHeldByOtherMember,
            "Another member holds the lock, and the former primary does not respond",
            Given.Primary().NotResponding().WithLeader("c")
        ),
        Expect<Decision.Fence>(
            ReasonId.LockHeldByOtherMember,
            "Another member holds the lock while this replica is being promoted",
            Given
                .Replica()
                .WithLease(TimeSpan.Zero)
                .WithState(s => s.With(new() { IsPromotionIssued = true, LocalRole = LocalRole.Primary }))
        ),
        Expect<Decision.Fence>(
            ReasonId.LockHeldByOtherMember,
            "A restarted agent finds its primary running, and another member holds the lock",
            AdoptedPrimary().WithLeader("b")
        ),
        Expect<Decision.Fence>(
            ReasonId.LeaderKeyMissing,
            "The primary's leader key is missing from the DCS",
            Given.Primary().WithoutLeader()
        ),
        Expect<Decision.Fence>(
            ReasonId.WriteAuthorityExpired,
            "The lease has expired on the local clock, although the DCS still shows the key",
            Given.Primary().WithLease(TimeSpan.FromSeconds(30))
        ),
        Expect<Decision.Fence>(
            ReasonId.WriteAuthorityExpired,
            "The lease has expired, and PostgreSQL does not respond", // Invariant S6
            Given.Primary().NotResponding().WithLease(TimeSpan.FromSeconds(30))
        ),
        Expect<Decision.Fence>(
            ReasonId.LeaseAboutToExpire,
            "The lease is about to expire",
            Given.Primary().WithLease(TimeSpan.FromSeconds(24))
        ),
        Expect<Decision.Fence>(
            ReasonId.LeaseAboutToExpire,
            "The lease is about to expire while a switchover job is running",
            Given
                .Primary()
                .WithLease(TimeSpan.FromSeconds(24))
                .WithJob(new JobSpec.StopForHandover(new("b"), false, false, default))
        ),
        Expect<Decision.Wait>(
            ReasonId.Leading,
            "The primary's lease guard has been missing for 20 seconds",
            Given.Primary().WithGuard(g => g with { MissingSince = Given.Now - TimeSpan.FromSeconds(20) })
        ),
        Expect<Decision.Fence>(
            ReasonId.WatchdogUnusable,
            "The primary's host has lost the required watchdog device",
            Given.Primary().WithoutWatchdog()
        ),
        Expect<Decision.Fence>(
            ReasonId.FailsafePromiseActive,
            "This server was promoted by hand while a failsafe promise is active",
            AdoptedPrimary().WithDcsUnavailable().WithFailsafePromise(ShortTime)
        ),
        Expect<Decision.Fence>(
            ReasonId.NotListedInFailsafe,
            "A restarted agent finds its primary running, and this node is not listed in /failsafe",
            AdoptedPrimary().WithoutLeader().WithState(s => s.With(new() { IsUnlisted = true }))
        ),
        Expect<Decision.RequestFailsafe>(
            ReasonId.RequestingFailsafe,
            "Half of the time for a renewal has passed, and the renewal is still pending",
            Given
                .Primary()
                .WithFailsafeMode("a", "b", "c")
                .WithLease(TimeSpan.FromSeconds(17))
                .WithState(s => s.With(new() { PendingDcsRequest = DcsRequest.Renewing }))
                .WithDcsUnavailable()
        ),
        Expect<Decision.RequestFailsafe>(
            ReasonId.RequestingFailsafe,
            "The primary runs in failsafe mode, and the acknowledgements are one loop_wait old",
            Given
                .Primary()
                .WithFailsafeMode("a", "b", "c")
                .WithFailsafeAuthority(TimeSpan.FromSeconds(10))
                .WithDcsUnavailable()
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.FailsafePromiseActive,
            "This node got the leader key after making a failsafe promise",
            Given.Replica().WithLeader("b").WithFailsafePromise(ShortTime)
        ),
        Expect<Decision.Wait>(
            ReasonId.DcsRequestPending,
            "A renewal is due, and the previous one is still pending",
            Given
                .Primary()
                .WithLease(TimeSpan.FromSeconds(12))
                .WithState(s => s.With(new() { PendingDcsRequest = DcsRequest.Renewing }))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.GuardFired,
            "The lease guard has terminated the server, and the leader key still names this node",
            Given.Stopped("a").WithLeader("a").WithGuard(g => g with { HasFired = true, IsServerGone = true })
        ),
        Expect<Decision.RenewLease>(
            ReasonId.ConfirmingLock,
            "A restarted agent finds its primary running and its name in the leader key",
            AdoptedPrimary()
        ),
        Expect<Decision.RenewLease>(
            ReasonId.ConfirmingLock,
            "A restarted agent finds its primary running, and the DCS is unavailable",
            AdoptedPrimary().WithDcsUnavailable()
        ),
        Expect<Decision.RenewLease>(
            ReasonId.DcsUnavailable,
            "A renewal is due, and the DCS is unavailable",
            Given.Primary().WithLease(TimeSpan.FromSeconds(12)).WithDcsUnavailable()
        ),
        Expect<Decision.RenewLease>(
            ReasonId.RenewalDue,
            "A renewal is due",
            Given.Primary().WithLease(TimeSpan.FromSeconds(10))
        ),
        Expect<Decision.RenewLease>(
            ReasonId.RenewalDue,
            "A renewal is due, and a switchover has been requested",
            Given.Primary().WithLease(TimeSpan.FromSeconds(10)).WithFailoverRequest("a", "b")
        ),
        Expect<Decision.RenewLease>(
            ReasonId.RenewalDue,
            "A renewal is due, and PostgreSQL does not respond", // Invariant S6
            Given.Primary().NotResponding().WithLease(TimeSpan.FromSeconds(10))
        ),
        Expect<Decision.RenewLease>(
            ReasonId.RenewalDue,
            "A renewal is due while the pre_promote script is running", // Invariant S2
            Given
                .Replica()
                .WithLeader("b")
                .WithLease(TimeSpan.FromSeconds(10))
                .WithJob(new JobSpec.PrePromote(["ask"], default, default))
        ),
        Expect<Decision.RenewLease>(
            ReasonId.RenewalDue,
            "During a pause, a renewal is due",
            Given.Primary().Paused().WithLease(TimeSpan.FromSeconds(10))
        ),
    ];
}
