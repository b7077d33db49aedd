using HaAgent.Core.Leadership;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>Rule examples for fencing and for the renewal of the lease.</summary>
internal static class Examples_of_fencing_and_renewal
{
    /// <summary>A primary that a restarted agent has found running, and whose lock is not confirmed yet.</summary>
    private static Given Adopted() =>
        Given
            .Primary()
            .WithAuthority(new NodeAuthority.Provisional(Given.Now + TimeSpan.FromSeconds(5)))
            .State(s => s.With(new() { RenewAt = default }));

    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(5);

    public static readonly Example[] All =
    [
        Of<Decision.Wait>(
            ReasonId.FencingUnderWay,
            "Fencing is in progress",
            Given.Primary().State(s => s.With(new() { Fencing = true })).LeadBy("b")
        ),
        Of<Decision.Fence>(
            ReasonId.GuardFired,
            "The lease guard has fired, although the lease has just been renewed",
            Given.Primary().Guard(g => g with { Fired = true })
        ),
        Of<Decision.Fence>(
            ReasonId.AdoptionNotConfirmed,
            "A restarted agent could not confirm the lock of its running primary by the deadline",
            Given.Primary().StoreSilent().WithAuthority(new NodeAuthority.Provisional(Given.Now))
        ),
        Of<Decision.Fence>(
            ReasonId.AnotherLeads,
            "Another member holds the lock while this server is writable",
            Given.Primary().LeadBy("b")
        ),
        Of<Decision.Fence>(
            ReasonId.AnotherLeads,
            "Another member holds the lock, and the former primary does not respond",
            Given.Primary().NotAnswering().LeadBy("c")
        ),
        Of<Decision.Fence>(
            ReasonId.AnotherLeads,
            "Another member holds the lock while this replica is being promoted",
            Given
                .Replica()
                .WithLease(TimeSpan.Zero)
                .State(s => s.With(new() { PromoteIssued = true, LocalRole = LocalRole.Primary }))
        ),
        Of<Decision.Fence>(
            ReasonId.AnotherLeads,
            "A restarted agent finds its primary running, and another member holds the lock",
            Adopted().LeadBy("b")
        ),
        Of<Decision.Fence>(
            ReasonId.LeaderKeyGone,
            "The primary's leader key is missing from the DCS",
            Given.Primary().NobodyLeads()
        ),
        Of<Decision.Fence>(
            ReasonId.AuthorityRanOut,
            "The lease has expired on the local clock, although the DCS still shows the key",
            Given.Primary().WithLease(TimeSpan.FromSeconds(30))
        ),
        Of<Decision.Fence>(
            ReasonId.AuthorityRanOut,
            "The lease has expired, and PostgreSQL does not respond", // Invariant S6
            Given.Primary().NotAnswering().WithLease(TimeSpan.FromSeconds(30))
        ),
        Of<Decision.Fence>(
            ReasonId.AuthorityNearlyRanOut,
            "The lease is about to expire",
            Given.Primary().WithLease(TimeSpan.FromSeconds(24))
        ),
        Of<Decision.Fence>(
            ReasonId.AuthorityNearlyRanOut,
            "The lease is about to expire while a switchover job is running",
            Given
                .Primary()
                .WithLease(TimeSpan.FromSeconds(24))
                .Job(new JobSpec.StopForHandOver(new("b"), false, false, default))
        ),
        Of<Decision.Fence>(
            ReasonId.NoGuard,
            "The primary's lease guard has been missing for 20 seconds",
            Given.Primary().Guard(g => g with { MissingSince = Given.Now - TimeSpan.FromSeconds(20) })
        ),
        Of<Decision.Fence>(
            ReasonId.WatchdogUnusable,
            "The primary's host has lost the required watchdog device",
            Given.Primary().WithoutWatchdog()
        ),
        Of<Decision.Fence>(
            ReasonId.HasPromised,
            "This server was promoted by hand while a failsafe promise is active",
            Adopted().StoreSilent().HavingPromised(Moment)
        ),
        Of<Decision.Fence>(
            ReasonId.NotInFailsafe,
            "A restarted agent finds its primary running, and this node is not listed in /failsafe",
            Adopted().NobodyLeads().State(s => s.With(new() { IsUnlisted = true }))
        ),
        Of<Decision.AskConsent>(
            ReasonId.MembersAsked,
            "Half of the time for a renewal has passed, and the renewal is still pending",
            Given
                .Primary()
                .Failsafe("a", "b", "c")
                .WithLease(TimeSpan.FromSeconds(17))
                .State(s => s.With(new() { StoreRequest = StoreRequest.Renewing }))
                .StoreSilent()
        ),
        Of<Decision.AskConsent>(
            ReasonId.MembersAsked,
            "The primary runs in failsafe mode, and the acknowledgements are one loop_wait old",
            Given.Primary().Failsafe("a", "b", "c").WithConsent(TimeSpan.FromSeconds(10)).StoreSilent()
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.HasPromised,
            "This node got the leader key after making a failsafe promise",
            Given.Replica().LeadBy("b").HavingPromised(Moment)
        ),
        Of<Decision.Wait>(
            ReasonId.LeaseRequestUnderWay,
            "A renewal is due, and the previous one is still pending",
            Given
                .Primary()
                .WithLease(TimeSpan.FromSeconds(12))
                .State(s => s.With(new() { StoreRequest = StoreRequest.Renewing }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.GuardFired,
            "The lease guard has terminated the server, and the leader key still names this node",
            Given.Stopped("a").LeadBy("a").Guard(g => g with { Fired = true, NothingRuns = true })
        ),
        Of<Decision.RenewLease>(
            ReasonId.ConfirmAdoption,
            "A restarted agent finds its primary running and its name in the leader key",
            Adopted()
        ),
        Of<Decision.RenewLease>(
            ReasonId.ConfirmAdoption,
            "A restarted agent finds its primary running, and the DCS is unavailable",
            Adopted().StoreSilent()
        ),
        Of<Decision.RenewLease>(
            ReasonId.StoreSilent,
            "A renewal is due, and the DCS is unavailable",
            Given.Primary().WithLease(TimeSpan.FromSeconds(12)).StoreSilent()
        ),
        Of<Decision.RenewLease>(
            ReasonId.RenewalDue,
            "A renewal is due",
            Given.Primary().WithLease(TimeSpan.FromSeconds(10))
        ),
        Of<Decision.RenewLease>(
            ReasonId.RenewalDue,
            "A renewal is due, and a switchover has been requested",
            Given.Primary().WithLease(TimeSpan.FromSeconds(10)).Requested("a", "b")
        ),
        Of<Decision.RenewLease>(
            ReasonId.RenewalDue,
            "A renewal is due, and PostgreSQL does not respond", // Invariant S6
            Given.Primary().NotAnswering().WithLease(TimeSpan.FromSeconds(10))
        ),
        Of<Decision.RenewLease>(
            ReasonId.RenewalDue,
            "A renewal is due while the pre_promote script is running", // Invariant S2
            Given
                .Replica()
                .LeadBy("b")
                .WithLease(TimeSpan.FromSeconds(10))
                .Job(new JobSpec.PrePromote(["ask"], default, default))
        ),
        Of<Decision.RenewLease>(
            ReasonId.RenewalDue,
            "During a pause, a renewal is due",
            Given.Primary().Paused().WithLease(TimeSpan.FromSeconds(10))
        ),
    ];
}
