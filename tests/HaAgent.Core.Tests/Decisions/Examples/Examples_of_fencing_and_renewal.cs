using HaAgent.Core.Leadership;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>Fence and lease: read before anything else, in every turn.</summary>
internal static class Examples_of_fencing_and_renewal
{
    /// <summary>As a restarted agent finds it: whose the key is must be asked first.</summary>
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
            "A ladder is at work on the server: nothing else touches it",
            Given.Primary().State(s => s.With(new() { Fencing = true })).LeadBy("b")
        ),
        Of<Decision.Fence>(
            ReasonId.GuardFired,
            "The agent was frozen past its deadline: its guard has fired, and the renewal it just got counts for nothing",
            Given.Primary().Guard(g => g with { Fired = true })
        ),
        Of<Decision.Fence>(
            ReasonId.AdoptionNotConfirmed,
            "A restarted agent could not confirm the key of the primary it found by the deadline",
            Given.Primary().StoreSilent().WithAuthority(new NodeAuthority.Provisional(Given.Now))
        ),
        Of<Decision.Fence>(
            ReasonId.AnotherLeads,
            "Another node holds the key while this server is writable",
            Given.Primary().LeadBy("b")
        ),
        Of<Decision.Fence>(
            ReasonId.AnotherLeads,
            "Another node holds the key, and the PostgreSQL that was primary here does not answer",
            Given.Primary().NotAnswering().LeadBy("c")
        ),
        Of<Decision.Fence>(
            ReasonId.AnotherLeads,
            "Another node holds the key while this replica is being promoted: it may become writable at any moment",
            Given
                .Replica()
                .WithLease(TimeSpan.Zero)
                .State(s => s.With(new() { PromoteIssued = true, LocalRole = LocalRole.Primary }))
        ),
        Of<Decision.Fence>(
            ReasonId.AnotherLeads,
            "A restarted agent finds its primary running, and another node holds the key",
            Adopted().LeadBy("b")
        ),
        Of<Decision.Fence>(
            ReasonId.LeaderKeyGone,
            "The key that this primary relies on is gone from the store",
            Given.Primary().NobodyLeads()
        ),
        Of<Decision.Fence>(
            ReasonId.AuthorityRanOut,
            "The lease ran out by the own clock, whatever the store says",
            Given.Primary().WithLease(TimeSpan.FromSeconds(30))
        ),
        Of<Decision.Fence>(
            ReasonId.AuthorityRanOut,
            "The lease ran out and PostgreSQL does not answer: it may still accept writes", // S6
            Given.Primary().NotAnswering().WithLease(TimeSpan.FromSeconds(30))
        ),
        Of<Decision.Fence>(
            ReasonId.AuthorityNearlyRanOut,
            "No renewal was confirmed and an orderly stop must begin now to end in time",
            Given.Primary().WithLease(TimeSpan.FromSeconds(24))
        ),
        Of<Decision.Fence>(
            ReasonId.AuthorityNearlyRanOut,
            "An orderly stop must begin now, in the middle of a switchover: no job puts it off",
            Given
                .Primary()
                .WithLease(TimeSpan.FromSeconds(24))
                .Job(new JobSpec.StopForHandOver(new("b"), false, false, default))
        ),
        Of<Decision.Fence>(
            ReasonId.NoGuard,
            "The primary's guard has been dead for twenty seconds and no other could be started",
            Given.Primary().Guard(g => g with { MissingSince = Given.Now - TimeSpan.FromSeconds(20) })
        ),
        Of<Decision.Fence>(
            ReasonId.WatchdogUnusable,
            "The operator requires a watchdog device, and the primary's host has none any more",
            Given.Primary().WithoutWatchdog()
        ),
        Of<Decision.Fence>(
            ReasonId.HasPromised,
            "Somebody has promoted this PostgreSQL by hand, and this node has promised a leader without the store to lead nowhere",
            Adopted().StoreSilent().HavingPromised(Moment)
        ),
        Of<Decision.Fence>(
            ReasonId.NotInFailsafe,
            "A restarted agent finds its primary running, and the last leader may go on by the word of others",
            Adopted().NobodyLeads().State(s => s.With(new() { IsUnlisted = true }))
        ),
        Of<Decision.AskConsent>(
            ReasonId.MembersAsked,
            "Half of the time is over in which the lease could have been renewed: the members are asked, beside the renewal that is under way",
            Given
                .Primary()
                .Failsafe("a", "b", "c")
                .WithLease(TimeSpan.FromSeconds(17))
                .State(s => s.With(new() { StoreRequest = StoreRequest.Renewing }))
                .StoreSilent()
        ),
        Of<Decision.AskConsent>(
            ReasonId.MembersAsked,
            "A primary goes on by the members' word: it is asked for again with each cycle",
            Given.Primary().Failsafe("a", "b", "c").WithConsent(TimeSpan.FromSeconds(10)).StoreSilent()
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.HasPromised,
            "The leader key came to this node after it had promised to lead nowhere",
            Given.Replica().LeadBy("b").HavingPromised(Moment)
        ),
        Of<Decision.Wait>(
            ReasonId.LeaseRequestUnderWay,
            "A renewal is under way: the next waits for its answer, however due it is",
            Given
                .Primary()
                .WithLease(TimeSpan.FromSeconds(12))
                .State(s => s.With(new() { StoreRequest = StoreRequest.Renewing }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.GuardFired,
            "The guard has ended the server and the key is still in this node's name: others may have it",
            Given.Stopped("a").LeadBy("a").Guard(g => g with { Fired = true, NothingRuns = true })
        ),
        Of<Decision.RenewLease>(
            ReasonId.ConfirmAdoption,
            "A restarted agent found its primary running and its own name in the key",
            Adopted()
        ),
        Of<Decision.RenewLease>(
            ReasonId.ConfirmAdoption,
            "A restarted agent found its primary running and the store is silent: it goes on trying to confirm the key",
            Adopted().StoreSilent()
        ),
        Of<Decision.RenewLease>(
            ReasonId.StoreSilent,
            "The store is silent and a renewal is due: it is tried all the same",
            Given.Primary().WithLease(TimeSpan.FromSeconds(12)).StoreSilent()
        ),
        Of<Decision.RenewLease>(
            ReasonId.RenewalDue,
            "A leader's renewal is due",
            Given.Primary().WithLease(TimeSpan.FromSeconds(10))
        ),
        Of<Decision.RenewLease>(
            ReasonId.RenewalDue,
            "A leader's renewal is due and a switchover was asked for: the renewal comes first",
            Given.Primary().WithLease(TimeSpan.FromSeconds(10)).Requested("a", "b")
        ),
        Of<Decision.RenewLease>(
            ReasonId.RenewalDue,
            "A leader's renewal is due and its PostgreSQL does not answer: the key is kept", // S6
            Given.Primary().NotAnswering().WithLease(TimeSpan.FromSeconds(10))
        ),
        Of<Decision.RenewLease>(
            ReasonId.RenewalDue,
            "A renewal is due while the pre_promote script is asked: it does not wait for the answer", // S2
            Given
                .Replica()
                .LeadBy("b")
                .WithLease(TimeSpan.FromSeconds(10))
                .Job(new JobSpec.PrePromote(["ask"], default, default))
        ),
        Of<Decision.RenewLease>(
            ReasonId.RenewalDue,
            "Under pause a leader's renewal is due",
            Given.Primary().Paused().WithLease(TimeSpan.FromSeconds(10))
        ),
    ];
}
