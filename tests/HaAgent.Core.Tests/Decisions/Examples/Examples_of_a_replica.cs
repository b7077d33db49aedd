using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>PostgreSQL runs in recovery: it follows, or it may take over.</summary>
internal static class Examples_of_a_replica
{
    private static readonly ulong Here = Given.Here.Value;
    private static readonly Instant AfterTheLoss = Given.Now + TimeSpan.FromMilliseconds(1);
    private static readonly UnsupportedSetting Unsupported = new(
        "postgresql.pre_promote",
        "ask 'me",
        EndangersCommits: true
    );

    private static Given Winner() => Given.Replica().LeadBy("b").WithLease(TimeSpan.Zero);

    private static Given Diverging(RewindState state) =>
        Given.Replica().Settings(s => s with { UsePgRewind = true }).State(s => s.With(new() { Rewind = state }));

    private static Given LackingASlot() =>
        Given
            .Replica()
            .Settings(s => s with { PermanentSlots = [new("reports", "app", "pgoutput")] })
            .Store(c => c with { Status = c.Status with { Slots = c.Status.Slots.Add("reports", Given.Here) } })
            .State(s => s.With(new() { SlotsToCopy = ["reports"] }));

    private static Given ReadAgain(Given given, Instant at) =>
        given.With(v => v with { Postgres = v.Postgres with { Sql = v.Sql()! with { AskedAt = at } } });

    public static readonly Example[] All =
    [
        Of<Decision.Wait>(
            ReasonId.PromoteStillRunning,
            "The promotion was issued and is not seen yet: it is not issued twice",
            Winner().State(s => s.With(new() { PromoteIssued = true, LocalRole = LocalRole.Primary }))
        ),
        Of<Decision.ClearFailover>(
            ReasonId.PrePromoteRefused,
            "The pre_promote script has refused, and the request that named this replica is still there",
            Winner()
                .AskingBeforeAPromotion()
                .Requested("a", "b")
                .State(s => s.With(new() { Promotion = PromotionStep.Refused }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.PrePromoteRefused,
            "The pre_promote script has refused: the key is given up for another to try",
            Winner().AskingBeforeAPromotion().State(s => s.With(new() { Promotion = PromotionStep.Refused }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.NotAllowed,
            "The key is held by a node that became nofailover meanwhile: it is given up",
            Winner().Tags(t => t with { NoFailover = true })
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.UnsupportedSettings,
            "The key is held by a node of a cluster that asks for a promise it cannot keep",
            Winner().Settings(s => s with { Unsupported = [Unsupported] })
        ),
        Of<Decision.ReserveTimeline>(
            ReasonId.TimelineReserved,
            "The key is held, and the store does not know yet which number the new timeline will have", // S7
            Winner()
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.PromoteFailed,
            "The promotion failed: the key is given up for another to try",
            Winner().State(s => s.With(new() { Promotion = PromotionStep.Failed }))
        ),
        Of<Decision.Wait>(
            ReasonId.PromoteAwaitsCheckpointer,
            "The key is held, and clients of this node would not wait for a standby yet: the mode was switched on a moment ago", // S4
            Winner().WithReservedTimeline().Synchronous(quorum: 1, "b", "c")
        ),
        Of<Decision.Wait>(
            ReasonId.TooLateToBegin,
            "The key is held, and the lease has no time left for a promotion: it waits for the renewal",
            Winner()
                .WithLease(TimeSpan.FromSeconds(25))
                .State(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromSeconds(1) }))
        ),
        Of<JobSpec.PrePromote>(
            ReasonId.PrePromoteAsked,
            "The key is held and there is a pre_promote script: it is asked first",
            Winner().AskingBeforeAPromotion()
        ),
        Of<JobSpec.Promote>(
            ReasonId.PromoteWonTheLease,
            "The key is held and confirmed, and a timeline is reserved: the replica is promoted", // S3
            Winner().WithReservedTimeline()
        ),
        Of<Decision.Wait>(
            ReasonId.StoreSilent,
            "The store is silent: a replica does nothing", // S3, S6
            Given.Replica().StoreSilent()
        ),
        Of<Decision.Wait>(
            ReasonId.AwaitingHandOver,
            "A switchover names this replica: it is ready, and begins no job, not even a comparison that is due",
            Diverging(RewindState.CheckDue).Requested("a", "b")
        ),
        Of<JobSpec.Compare>(
            ReasonId.RewindCheckDue,
            "A running replica has reason to compare its history with the leader's",
            Diverging(RewindState.CheckDue)
        ),
        Of<JobSpec.Stop>(
            ReasonId.RewindNeeded,
            "A running replica's history has diverged: it stops to be rewound",
            Diverging(RewindState.Needed)
        ),
        Of<JobSpec.Stop>(
            ReasonId.RewindFailedDiscard,
            "A running replica could not be rewound and may be made anew: it stops for it",
            Diverging(RewindState.Failed).Settings(s => s with { RemoveDataDirectoryOnRewindFailure = true })
        ),
        Of<Decision.Wait>(
            ReasonId.DivergedAndLeft,
            "A replica has left the leader's history, and nothing may be done about it unasked",
            Given.Replica().State(s => s.With(new() { Rewind = RewindState.Failed, HasTwinTimeline = true }))
        ),
        Of<Decision.Wait>(
            ReasonId.RewindNeeded,
            "A replica has left the leader's history, and its last repair failed a moment ago",
            Diverging(RewindState.Needed).State(s => s.With(new() { RepairFailedAt = Given.Now }))
        ),
        Of<JobSpec.CopySlots>(
            ReasonId.LogicalSlotsMissing,
            "The leader has a logical slot that this replica is to have too: it stops for a moment to get a copy",
            LackingASlot()
        ),
        Of<Decision.Wait>(
            ReasonId.AwaitsSyncRelease,
            "A synchronous standby is to stop for a copy of a slot: first commits must wait for another",
            LackingASlot().Synchronous(0, "b").State(s => s.With(new() { LeavingSince = Given.Now }))
        ),
        Of<Decision.Wait>(
            ReasonId.FollowingNobody,
            "A replica tagged nostream follows nobody",
            Given.Replica().Tags(t => t with { NoStream = true })
        ),
        Of<Decision.Wait>(ReasonId.Following, "A replica follows its leader", Given.Replica()),
        Of<Decision.Wait>(
            ReasonId.RewindNeeded,
            "Nobody leads, and this replica's history has left the cluster's",
            Given.Replica().Loss().State(s => s.With(new() { Rewind = RewindState.Needed }))
        ),
        Of<Decision.Wait>(
            ReasonId.NotAllowed,
            "Nobody leads, and this replica is tagged nofailover",
            Given.Replica().Loss().Tags(t => t with { NoFailover = true })
        ),
        Of<Decision.Wait>(
            ReasonId.UnsupportedSettings,
            "Nobody leads, and the cluster asks for a promise that this node cannot keep",
            Given.Replica().Loss().Settings(s => s with { Unsupported = [Unsupported] })
        ),
        Of<Decision.Wait>(
            ReasonId.WatchdogUnusable,
            "Nobody leads, and this replica's host has no watchdog device, which the operator requires",
            Given.Replica().Loss().WithoutWatchdog()
        ),
        Of<Decision.Wait>(
            ReasonId.PositionUnknown,
            "Nobody leads, and this replica does not know how far it is", // S6
            Given.Replica().Running(inRecovery: true, position: 0).Loss()
        ),
        Of<Decision.Wait>(
            ReasonId.PrimaryStillWrites,
            "The leader's key has expired, WAL still arrives from it, and primary_race_backoff asks for patience",
            Given
                .Replica()
                .Loss()
                .Settings(s => s with { PrimaryRaceBackoff = TimeSpan.FromSeconds(15) })
                .State(s => s.With(new() { Wal = new(Given.Now, Given.Here, HasMoved: true) }))
        ),
        Of<Decision.Wait>(
            ReasonId.HasPromised,
            "Nobody holds the key, and this replica has promised a leader without the store to lead nowhere",
            Given.Replica().Loss().HavingPromised(TimeSpan.FromSeconds(5))
        ),
        Of<Decision.Wait>(
            ReasonId.NotInFailsafe,
            "Nobody holds the key, and the last leader may go on by the word of members that this replica is not among",
            Given.Replica().Loss().State(s => s.With(new() { IsUnlisted = true }))
        ),
        Of<Decision.Wait>(
            ReasonId.HeldBack,
            "Nobody leads, and this replica gave the key up a moment ago",
            Given.Replica().Loss().State(s => s.With(new() { HoldBackUntil = Given.Now + TimeSpan.FromSeconds(1) }))
        ),
        Of<Decision.Wait>(
            ReasonId.HeldBack,
            "Nobody leads, and the store refused this replica the key a moment ago",
            Given.Replica().Loss().State(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromMilliseconds(1) }))
        ),
        Of<Decision.RaceForLease>(
            ReasonId.RequestedCandidate,
            "The old leader handed over to this replica",
            Given.Replica().Requested("a", "b").NobodyLeads()
        ),
        Of<Decision.RaceForLease>(
            ReasonId.RequestedCandidate,
            "The leader is lost, and an operator asked for a failover to this replica: it asks nobody",
            Given.Replica().Requested("", "b").Loss()
        ),
        Of<Decision.AskPeers>(
            ReasonId.EarlyExpiryAsk,
            "The lease ended sooner than it should: the old leader is asked whether it lives", // S1
            Given.Replica().Loss(early: true)
        ),
        Of<Decision.Wait>(
            ReasonId.EarlyExpiryAsk,
            "The lease ended sooner than it should and the old leader's answer is awaited", // S1
            Given.Replica().Loss(early: true).State(s => s.With(new() { AskingSince = Given.Now }))
        ),
        Of<Decision.Wait>(
            ReasonId.LagTooLarge,
            "Nobody leads, and this replica is too far behind the leader's last word",
            Given.Replica().Running(inRecovery: true, Here - 1048577).Loss()
        ),
        Of<Decision.Wait>(
            ReasonId.LagTooLarge,
            "Nobody leads, an operator asked for a failover to another replica, and this one is too far behind to take its place",
            Given.Replica().Running(inRecovery: true, Here - 1048577).Loss().Requested("", "c")
        ),
        Of<Decision.Wait>(
            ReasonId.TimelineBehind,
            "Nobody leads, check_timeline is on, and this replica's timeline is behind the cluster's",
            Given
                .Replica()
                .Loss()
                .Settings(s => s with { CheckTimeline = true })
                .Store(c => c with { History = [new(new(4), new(1), "", null, null)] })
        ),
        Of<Decision.AskPeers>(
            ReasonId.RaceAskPeers,
            "Nobody leads: the others are asked how far they are",
            Given.Replica().Loss()
        ),
        Of<Decision.AskPeers>(
            ReasonId.RaceAskPeers,
            "Nobody leads, and what the others said is from before the loss: they are asked again",
            ReadAgain(Given.Replica().Loss().Says("a", Here).Says("c", Here), at: AfterTheLoss)
                .State(s => s.With(new() { Loss = s.Store.Loss! with { At = AfterTheLoss } }))
                .With(v => v with { At = AfterTheLoss })
        ),
        Of<Decision.AskPeers>(
            ReasonId.RaceAskPeers,
            "Nobody leads, and this replica's own position was read before the loss: it is not compared with the others'",
            ReadAgain(
                Given.Replica().Loss().SaysNothing("a").Says("c", Here),
                at: Given.Now - TimeSpan.FromMilliseconds(1)
            )
        ),
        Of<Decision.AskPeers>(
            ReasonId.RaceAskPeers,
            "The leader's lease ran out under a switchover to this replica: nobody handed over to it, so it asks like any other",
            Given.Replica().Requested("a", "b").Loss()
        ),
        Of<Decision.Wait>(
            ReasonId.RacePeersAsked,
            "Nobody leads, and the others' answers are awaited",
            Given.Replica().Loss().SaysNothing("a").State(s => s.With(new() { AskingSince = Given.Now }))
        ),
        Of<Decision.Wait>(
            ReasonId.GivenAwayAhead,
            "The old leader handed over at a position that this replica does not have, and another member, which may have it, does not answer",
            Given
                .Replica("c")
                .Running(inRecovery: true, Here - 1)
                .Loss(byExpiry: false)
                .SaysNothing("a")
                .SaysNothing("b")
        ),
        Of<Decision.Wait>(
            ReasonId.CandidateShouldLead,
            "The old leader let go for another replica, and that one answers",
            Given.Replica("c").Requested("a", "b").Loss(byExpiry: false).SaysNothing("a").Says("b", Here)
        ),
        Of<Decision.Wait>(
            ReasonId.CandidateShouldLead,
            "This node was asked to hand over to whoever can, is a replica by now, and somebody can",
            Given
                .Replica("a")
                .Requested("a", "")
                .Loss(byExpiry: false)
                .Says("b", Here)
                .SaysNothing("c")
                .State(s => s.With(new() { RenewAt = default }))
        ),
        Of<Decision.Wait>(
            ReasonId.AnotherIsAlive,
            "Nobody leads, and a primary says that it is alive", // S1
            Given.Replica().Loss().Says("a", 0x1000, inRecovery: false).Says("c", Here)
        ),
        Of<Decision.Wait>(
            ReasonId.AnotherIsAhead,
            "Nobody leads, and another replica is a single byte ahead",
            Given.Replica().Loss().SaysNothing("a").Says("c", Here + 1)
        ),
        Of<Decision.Wait>(
            ReasonId.NotSynchronous,
            "Nobody leads, each commit is with the synchronous standby, and this replica is another one", // S4
            Given.Replica().Synchronous(quorum: 0, "c").Loss().SaysNothing("a").SaysNothing("c")
        ),
        Of<Decision.Wait>(
            ReasonId.NotSynchronous,
            "The old leader handed over to this replica, which is no synchronous standby any more", // S4
            Given.Replica().Synchronous(quorum: 0, "c").Requested("a", "b").NobodyLeads()
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "Nobody leads, and only a replica that is no synchronous standby is ahead of the one that is",
            Given.Replica().Synchronous(quorum: 0, "b").Loss().SaysNothing("a").Says("c", Here + 1)
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "The last leader of a synchronous cluster is back as a replica, and ahead by what was acknowledged to nobody",
            Given.Replica().Synchronous(quorum: 0, "b").Loss().Says("a", Here + 1).SaysNothing("c")
        ),
        Of<Decision.AskPeers>(
            ReasonId.RaceAskPeers,
            "A switchover named this replica, each commit is with one of two standbys, and nobody knows whether this one has the last", // S4
            Given.Replica().Synchronous(quorum: 1, "b", "c").Requested("a", "b").NobodyLeads()
        ),
        Of<Decision.Wait>(
            ReasonId.QuorumNotReached,
            "The last leader that wrote /sync is back, another has begun a timeline since, and only one member tells how far it is", // S4
            Given
                .Replica("a")
                .Synchronous(quorum: 2, "b", "c")
                .Loss(leader: "b")
                .SaysNothing("b")
                .Says("c", Here)
                .Store(c => c with { Timelines = c.Timelines with { Highest = new(2) } })
                .State(s => s.With(new() { RenewAt = default }))
        ),
        Of<Decision.Wait>(
            ReasonId.QuorumNotReached,
            "Nobody leads, each commit is with one of two standbys, and the other one does not answer", // S4
            Given.Replica().Synchronous(quorum: 1, "b", "c").Loss().SaysNothing("a").SaysNothing("c")
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "Nobody leads, each commit is with one of two standbys, and the other one is not ahead of this one",
            Given.Replica().Synchronous(quorum: 1, "b", "c").Loss().SaysNothing("a").Says("c", Here)
        ),
        Of<Decision.Wait>(
            ReasonId.AnotherReplays,
            "Nobody leads, replay is paused here, and another replica is as far and replays",
            Given.Replica().ReplayPaused().Loss().SaysNothing("a").Says("c", Here)
        ),
        Of<Decision.Wait>(
            ReasonId.AnotherHasPriority,
            "Nobody leads, and another replica is as far and has a higher priority",
            Given.Replica().Loss().SaysNothing("a").Says("c", Here, tags: t => t with { FailoverPriority = 2 })
        ),
        Of<Decision.Wait>(
            ReasonId.AnotherIsUnheard,
            "Nobody leads, and another replica is alive but cannot be asked, for TLS between the two fails",
            Given.Replica().Loss().SaysNothing("a").SaysNothing("c", PeerSilence.TlsFailed)
        ),
        Of<Decision.Wait>(
            ReasonId.AnotherIsUnheard,
            "Nobody has led since this agent was started, and another member is alive but cannot be asked",
            Given.Replica().NobodyLeads().SaysNothing("a", PeerSilence.TlsFailed).SaysNothing("c")
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "Nobody leads, and nobody is ahead of this replica",
            Given.Replica().Loss().SaysNothing("a").Says("c", Here)
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "Nobody leads, and the only replica that is ahead of this one is tagged nofailover",
            Given.Replica().Loss().SaysNothing("a").Says("c", Here + 1, tags: t => t with { NoFailover = true })
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "Nobody leads, nobody else answers, and this replica is just as far behind as maximum_lag_on_failover allows",
            Given.Replica().Running(inRecovery: true, Here - 1048576).Loss().SaysNothing("a").SaysNothing("c")
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "The old leader let go for another replica, and that one does not answer",
            Given.Replica("c").Requested("a", "b").Loss(byExpiry: false).SaysNothing("a").SaysNothing("b")
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "The lease ended sooner than it should, and the old leader does not answer",
            Given.Replica().Loss(early: true).SaysNothing("a").Says("c", Here)
        ),
    ];
}
