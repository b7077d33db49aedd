using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>Rule examples for a server in recovery: promotion, replication and the election.</summary>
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
        given.With(view => view with { Postgres = view.Postgres with { Sql = view.Sql()! with { AskedAt = at } } });

    public static readonly Example[] All =
    [
        Of<Decision.Wait>(
            ReasonId.PromoteStillRunning,
            "The promotion is in progress",
            Winner().State(s => s.With(new() { PromoteIssued = true, LocalRole = LocalRole.Primary }))
        ),
        Of<Decision.ClearFailover>(
            ReasonId.PrePromoteRefused,
            "The pre_promote script has failed, and the request still names this replica",
            Winner()
                .AskingBeforeAPromotion()
                .Requested("a", "b")
                .State(s => s.With(new() { Promotion = PromotionStep.Refused }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.PrePromoteRefused,
            "The pre_promote script has failed",
            Winner().AskingBeforeAPromotion().State(s => s.With(new() { Promotion = PromotionStep.Refused }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.NotAllowed,
            "The lock holder has since been tagged nofailover",
            Winner().Tags(t => t with { NoFailover = true })
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.UnsupportedSettings,
            "The lock holder has an unsupported setting that could lose commits",
            Winner().Settings(s => s with { Unsupported = [Unsupported] })
        ),
        Of<Decision.ReserveTimeline>(
            ReasonId.TimelineReserved,
            "The lock holder has not reserved a timeline", // Invariant S7
            Winner()
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.PromoteFailed,
            "The promotion has failed",
            Winner().State(s => s.With(new() { Promotion = PromotionStep.Failed }))
        ),
        Of<Decision.Wait>(
            ReasonId.PromoteAwaitsCheckpointer,
            "Synchronous mode has just been turned on, and commits would not wait for a standby yet", // Invariant S4
            Winner().WithReservedTimeline().Synchronous(quorum: 1, "b", "c")
        ),
        Of<Decision.Wait>(
            ReasonId.TooLateToBegin,
            "The lock holder's lease is too short for a promotion",
            Winner()
                .WithLease(TimeSpan.FromSeconds(25))
                .State(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromSeconds(1) }))
        ),
        Of<JobSpec.PrePromote>(
            ReasonId.PrePromoteAsked,
            "The lock holder has a pre_promote script",
            Winner().AskingBeforeAPromotion()
        ),
        Of<JobSpec.Promote>(
            ReasonId.PromoteWonTheLease,
            "The lock holder has reserved a timeline", // Invariant S3
            Winner().WithReservedTimeline()
        ),
        Of<Decision.Wait>(
            ReasonId.StoreSilent,
            "The DCS is unavailable to a replica", // Invariants S3, S6
            Given.Replica().StoreSilent()
        ),
        Of<Decision.Wait>(
            ReasonId.AwaitingHandOver,
            "A switchover names this replica while its divergence check is due",
            Diverging(RewindState.CheckDue).Requested("a", "b")
        ),
        Of<JobSpec.Compare>(
            ReasonId.RewindCheckDue,
            "A running replica's divergence check is due",
            Diverging(RewindState.CheckDue)
        ),
        Of<JobSpec.Stop>(ReasonId.RewindNeeded, "A running replica has diverged", Diverging(RewindState.Needed)),
        Of<JobSpec.Stop>(
            ReasonId.RewindFailedDiscard,
            "pg_rewind has failed for a running replica, and the settings allow removing its data",
            Diverging(RewindState.Failed).Settings(s => s with { RemoveDataDirectoryOnRewindFailure = true })
        ),
        Of<Decision.Wait>(
            ReasonId.DivergedAndLeft,
            "A replica has diverged, and the settings allow no repair",
            Given.Replica().State(s => s.With(new() { Rewind = RewindState.Failed, HasTwinTimeline = true }))
        ),
        Of<Decision.Wait>(
            ReasonId.RewindNeeded,
            "A replica has diverged, and its repair has just failed",
            Diverging(RewindState.Needed).State(s => s.With(new() { RepairFailedAt = Given.Now }))
        ),
        Of<JobSpec.CopySlots>(
            ReasonId.LogicalSlotsMissing,
            "The replica lacks a permanent logical slot of the leader",
            LackingASlot()
        ),
        Of<Decision.Wait>(
            ReasonId.AwaitsSyncRelease,
            "A synchronous standby must stop to copy a logical slot",
            LackingASlot().Synchronous(0, "b").State(s => s.With(new() { LeavingSince = Given.Now }))
        ),
        Of<Decision.Wait>(
            ReasonId.FollowingNobody,
            "The replica is tagged nostream",
            Given.Replica().Tags(t => t with { NoStream = true })
        ),
        Of<Decision.Wait>(ReasonId.Following, "A replica follows its leader", Given.Replica()),
        Of<Decision.Wait>(
            ReasonId.RewindNeeded,
            "There is no leader, and this replica has diverged",
            Given.Replica().Loss().State(s => s.With(new() { Rewind = RewindState.Needed }))
        ),
        Of<Decision.Wait>(
            ReasonId.NotAllowed,
            "There is no leader, and this replica is tagged nofailover",
            Given.Replica().Loss().Tags(t => t with { NoFailover = true })
        ),
        Of<Decision.Wait>(
            ReasonId.UnsupportedSettings,
            "There is no leader, and this replica has an unsupported setting that could lose commits",
            Given.Replica().Loss().Settings(s => s with { Unsupported = [Unsupported] })
        ),
        Of<Decision.Wait>(
            ReasonId.WatchdogUnusable,
            "There is no leader, and this replica lacks the required watchdog device",
            Given.Replica().Loss().WithoutWatchdog()
        ),
        Of<Decision.Wait>(
            ReasonId.PositionUnknown,
            "There is no leader, and this replica's WAL position is unknown", // Invariant S6
            Given.Replica().Running(inRecovery: true, position: 0).Loss()
        ),
        Of<Decision.Wait>(
            ReasonId.PrimaryStillWrites,
            "The lock has expired, WAL still arrives, and primary_race_backoff is set",
            Given
                .Replica()
                .Loss()
                .Settings(s => s with { PrimaryRaceBackoff = TimeSpan.FromSeconds(15) })
                .State(s => s.With(new() { Wal = new(Given.Now, Given.Here, HasMoved: true) }))
        ),
        Of<Decision.Wait>(
            ReasonId.HasPromised,
            "There is no leader, and this replica has made a failsafe promise",
            Given.Replica().Loss().HavingPromised(TimeSpan.FromSeconds(5))
        ),
        Of<Decision.Wait>(
            ReasonId.NotInFailsafe,
            "There is no leader, and this replica is not listed in /failsafe",
            Given.Replica().Loss().State(s => s.With(new() { IsUnlisted = true }))
        ),
        Of<Decision.Wait>(
            ReasonId.HeldBack,
            "There is no leader, and this replica has just released the lock",
            Given.Replica().Loss().State(s => s.With(new() { HoldBackUntil = Given.Now + TimeSpan.FromSeconds(1) }))
        ),
        Of<Decision.Wait>(
            ReasonId.HeldBack,
            "There is no leader, and this replica has just failed to acquire the lock",
            Given.Replica().Loss().State(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromMilliseconds(1) }))
        ),
        Of<Decision.RaceForLease>(
            ReasonId.RequestedCandidate,
            "The old leader has released the lock for this replica",
            Given.Replica().Requested("a", "b").NobodyLeads()
        ),
        Of<Decision.RaceForLease>(
            ReasonId.RequestedCandidate,
            "The leader is lost, and a manual failover names this replica",
            Given.Replica().Requested("", "b").Loss()
        ),
        Of<Decision.AskPeers>(
            ReasonId.EarlyExpiryAsk,
            "The lease expired early, and the old leader has not been polled", // Invariant S1
            Given.Replica().Loss(early: true)
        ),
        Of<Decision.Wait>(
            ReasonId.EarlyExpiryAsk,
            "The lease expired early, and the poll of the old leader is in progress", // Invariant S1
            Given.Replica().Loss(early: true).State(s => s.With(new() { AskingSince = Given.Now }))
        ),
        Of<Decision.Wait>(
            ReasonId.LagTooLarge,
            "There is no leader, and this replica lags too far behind the last leader",
            Given.Replica().Running(inRecovery: true, Here - 1048577).Loss()
        ),
        Of<Decision.Wait>(
            ReasonId.LagTooLarge,
            "There is no leader, a manual failover names another replica, and this one lags too much",
            Given.Replica().Running(inRecovery: true, Here - 1048577).Loss().Requested("", "c")
        ),
        Of<Decision.Wait>(
            ReasonId.TimelineBehind,
            "There is no leader, check_timeline is on, and this replica is on an old timeline",
            Given
                .Replica()
                .Loss()
                .Settings(s => s with { CheckTimeline = true })
                .Store(c => c with { History = [new(new(4), new(1), "", null, null)] })
        ),
        Of<Decision.AskPeers>(
            ReasonId.RaceAskPeers,
            "There is no leader, and the other members have not been polled",
            Given.Replica().Loss()
        ),
        Of<Decision.AskPeers>(
            ReasonId.RaceAskPeers,
            "There is no leader, and the poll results predate the loss of the leader",
            ReadAgain(Given.Replica().Loss().Says("a", Here).Says("c", Here), at: AfterTheLoss)
                .State(s => s.With(new() { Loss = s.Store.Loss! with { At = AfterTheLoss } }))
                .With(view => view with { At = AfterTheLoss })
        ),
        Of<Decision.AskPeers>(
            ReasonId.RaceAskPeers,
            "There is no leader, and the local position was read before the loss of the leader",
            ReadAgain(
                Given.Replica().Loss().SaysNothing("a").Says("c", Here),
                at: Given.Now - TimeSpan.FromMilliseconds(1)
            )
        ),
        Of<Decision.AskPeers>(
            ReasonId.RaceAskPeers,
            "The lock expired during a switchover to this replica",
            Given.Replica().Requested("a", "b").Loss()
        ),
        Of<Decision.Wait>(
            ReasonId.RacePeersAsked,
            "There is no leader, and a poll is in progress",
            Given.Replica().Loss().SaysNothing("a").State(s => s.With(new() { AskingSince = Given.Now }))
        ),
        Of<Decision.Wait>(
            ReasonId.GivenAwayAhead,
            "The old leader released the lock at an LSN that this replica lacks, and another member is unreachable",
            Given
                .Replica("c")
                .Running(inRecovery: true, Here - 1)
                .Loss(byExpiry: false)
                .SaysNothing("a")
                .SaysNothing("b")
        ),
        Of<Decision.Wait>(
            ReasonId.CandidateShouldLead,
            "The old leader released the lock for another replica, which responds",
            Given.Replica("c").Requested("a", "b").Loss(byExpiry: false).SaysNothing("a").Says("b", Here)
        ),
        Of<Decision.Wait>(
            ReasonId.CandidateShouldLead,
            "This node was asked to step down, is now a replica, and another member can take over",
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
            "There is no leader, and a member reports that it is a primary", // Invariant S1
            Given.Replica().Loss().Says("a", 0x1000, inRecovery: false).Says("c", Here)
        ),
        Of<Decision.Wait>(
            ReasonId.AnotherIsAhead,
            "There is no leader, and another replica is one byte ahead",
            Given.Replica().Loss().SaysNothing("a").Says("c", Here + 1)
        ),
        Of<Decision.Wait>(
            ReasonId.NotSynchronous,
            "There is no leader, and this replica is not the synchronous standby", // Invariant S4
            Given.Replica().Synchronous(quorum: 0, "c").Loss().SaysNothing("a").SaysNothing("c")
        ),
        Of<Decision.Wait>(
            ReasonId.NotSynchronous,
            "The old leader released the lock for this replica, which is no longer synchronous", // Invariant S4
            Given.Replica().Synchronous(quorum: 0, "c").Requested("a", "b").NobodyLeads()
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "There is no leader, and only an asynchronous replica is ahead of this synchronous standby",
            Given.Replica().Synchronous(quorum: 0, "b").Loss().SaysNothing("a").Says("c", Here + 1)
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "The last leader of a synchronous cluster is back as a replica, with additional unacknowledged WAL",
            Given.Replica().Synchronous(quorum: 0, "b").Loss().Says("a", Here + 1).SaysNothing("c")
        ),
        Of<Decision.AskPeers>(
            ReasonId.RaceAskPeers,
            "A switchover in quorum mode names this replica, which has no votes yet", // Invariant S4
            Given.Replica().Synchronous(quorum: 1, "b", "c").Requested("a", "b").NobodyLeads()
        ),
        Of<Decision.Wait>(
            ReasonId.QuorumNotReached,
            "The leader in /sync is back, a newer timeline exists, and only one member responds", // Invariant S4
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
            "There is no leader in quorum mode, and the other standby is unreachable", // Invariant S4
            Given.Replica().Synchronous(quorum: 1, "b", "c").Loss().SaysNothing("a").SaysNothing("c")
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "There is no leader in quorum mode, and the other standby is not ahead",
            Given.Replica().Synchronous(quorum: 1, "b", "c").Loss().SaysNothing("a").Says("c", Here)
        ),
        Of<Decision.Wait>(
            ReasonId.AnotherReplays,
            "There is no leader, local replay is paused, and a replica at the same LSN is replaying",
            Given.Replica().ReplayPaused().Loss().SaysNothing("a").Says("c", Here)
        ),
        Of<Decision.Wait>(
            ReasonId.AnotherHasPriority,
            "There is no leader, and a replica at the same LSN has a higher priority",
            Given.Replica().Loss().SaysNothing("a").Says("c", Here, tags: t => t with { FailoverPriority = 2 })
        ),
        Of<Decision.Wait>(
            ReasonId.AnotherIsUnheard,
            "There is no leader, and another replica cannot be polled because of a TLS error",
            Given.Replica().Loss().SaysNothing("a").SaysNothing("c", PeerSilence.TlsFailed)
        ),
        Of<Decision.Wait>(
            ReasonId.AnotherIsUnheard,
            "There has been no leader since the agent started, and a member cannot be polled because of a TLS error",
            Given.Replica().NobodyLeads().SaysNothing("a", PeerSilence.TlsFailed).SaysNothing("c")
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "There is no leader, and no member is ahead of this replica",
            Given.Replica().Loss().SaysNothing("a").Says("c", Here)
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "There is no leader, and the only replica that is ahead is tagged nofailover",
            Given.Replica().Loss().SaysNothing("a").Says("c", Here + 1, tags: t => t with { NoFailover = true })
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "There is no leader, no member responds, and this replica lags by exactly maximum_lag_on_failover",
            Given.Replica().Running(inRecovery: true, Here - 1048576).Loss().SaysNothing("a").SaysNothing("c")
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "The old leader released the lock for another replica, which is unreachable",
            Given.Replica("c").Requested("a", "b").Loss(byExpiry: false).SaysNothing("a").SaysNothing("b")
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "The lease expired early, and the old leader is unreachable",
            Given.Replica().Loss(early: true).SaysNothing("a").Says("c", Here)
        ),
    ];
}
