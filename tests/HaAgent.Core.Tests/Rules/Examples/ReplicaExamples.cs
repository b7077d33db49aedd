using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Promotion;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Rule examples for a server in recovery: promotion, replication and the election.</summary>
internal static class ReplicaExamples
{
    private static readonly ulong DefaultLsn = Given.DefaultLsn.Value;
    private static readonly Instant AfterLeaderLoss = Given.Now + TimeSpan.FromMilliseconds(1);
    private const string Unsupported = "postgresql.pre_promote";

    private static Given LockHolder() => Given.Replica().WithLeader("b").WithLease(TimeSpan.Zero);

    private static Given ReplicaWithRewindState(RewindState state) =>
        Given
            .Replica()
            .WithSettings(s => s with { UsePgRewind = true })
            .WithState(s => s.With(new() { Rewind = state }));

    private static Given ReplicaWithMissingSlot() =>
        Given
            .Replica()
            .WithSettings(s => s with { PermanentSlots = [new("reports", "app", "pgoutput")] })
            .WithCluster(c =>
                c with
                {
                    Status = c.Status with { Slots = c.Status.Slots.Add("reports", Given.DefaultLsn) },
                }
            )
            .WithState(s => s.With(new() { SlotsToCopy = ["reports"] }));

    /// <summary>Returns the replica <c>c</c>, which has been able to copy a slot for the given time.</summary>
    private static Given SecondReplicaWithMissingSlot(Func<Member, Member> changeFirst, int seconds = 0) =>
        ReplicaWithMissingSlot()
            .With(view => view with { Self = new("c") })
            .WithState(s => s.With(new() { SlotsCopyableSince = Given.Now - TimeSpan.FromSeconds(seconds) }))
            .WithCluster(c =>
                c with
                {
                    Members = c.Members.SetItem(1, changeFirst(c.Members[1] with { UsableLogicalSlots = [] })),
                }
            );

    private static Given WithProbeTime(Given given, Instant at) =>
        given.With(view => view with { Postgres = view.Postgres with { Sql = view.Sql()! with { QueriedAt = at } } });

    public static readonly RuleExample[] All =
    [
        Expect<Decision.Wait>(
            ReasonId.PromotionInProgress,
            "The promotion is in progress",
            LockHolder().WithState(s => s.With(new() { IsPromotionIssued = true, LocalRole = LocalRole.Primary }))
        ),
        Expect<Decision.ClearFailoverRequest>(
            ReasonId.PrePromoteFailed,
            "The pre_promote script has failed, and the request still names this replica",
            LockHolder()
                .WithPrePromoteScript()
                .WithFailoverRequest("a", "b")
                .WithState(s => s.With(new() { Promotion = PromotionStep.Refused }))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.PrePromoteFailed,
            "The pre_promote script has failed",
            LockHolder().WithPrePromoteScript().WithState(s => s.With(new() { Promotion = PromotionStep.Refused }))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.NoFailoverTag,
            "The lock holder has since been tagged nofailover",
            LockHolder().WithTags(t => t with { NoFailover = true })
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.UnsupportedSettings,
            "The lock holder has an unsupported setting that could lose commits",
            LockHolder().WithSettings(s => s with { Unsupported = [Unsupported] })
        ),
        Expect<Decision.ReserveTimeline>(
            ReasonId.ReservingTimeline,
            "The lock holder has not reserved a timeline", // Invariant S7
            LockHolder()
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.PromotionFailed,
            "The promotion has failed",
            LockHolder().WithState(s => s.With(new() { Promotion = PromotionStep.Failed }))
        ),
        Expect<Decision.Wait>(
            ReasonId.PromotionAwaitsCheckpointer,
            "Synchronous mode has just been turned on, and commits would not wait for a standby yet", // Invariant S4
            LockHolder().WithReservedTimeline().WithSyncStandbys(quorum: 1, "b", "c")
        ),
        Expect<Decision.Wait>(
            ReasonId.PromotionAwaitsSyncKey,
            "The lock holder is the only member left, and /sync still lists the others",
            LockHolder()
                .WithReservedTimeline()
                .WithSyncStandbys(quorum: 1, "b", "c")
                .WithCluster(c => c with { Members = c.Members.RemoveAll(member => member.Name != c.LeaderName) })
                .WithState(s => s.With(new() { RegisteredSince = Given.Now - TimeSpan.FromMinutes(1) }))
        ),
        Expect<Decision.Wait>(
            ReasonId.LeaseTooShortToStart,
            "The lock holder's lease is too short for a promotion",
            LockHolder()
                .WithLease(TimeSpan.FromSeconds(25))
                .WithState(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromSeconds(1) }))
        ),
        Expect<JobSpec.PrePromote>(
            ReasonId.RunningPrePromote,
            "The lock holder has a pre_promote script",
            LockHolder().WithPrePromoteScript()
        ),
        Expect<JobSpec.Promote>(
            ReasonId.Promoting,
            "The lock holder has reserved a timeline", // Invariant S3
            LockHolder().WithReservedTimeline()
        ),
        Expect<Decision.Wait>(
            ReasonId.DcsUnavailable,
            "The DCS is unavailable to a replica", // Invariants S3, S6
            Given.Replica().WithDcsUnavailable()
        ),
        Expect<Decision.Wait>(
            ReasonId.ReadyToTakeOver,
            "A switchover names this replica while its divergence check is due",
            ReplicaWithRewindState(RewindState.CheckDue).WithFailoverRequest("a", "b")
        ),
        Expect<JobSpec.CheckDivergence>(
            ReasonId.CheckingDivergence,
            "A running replica's divergence check is due",
            ReplicaWithRewindState(RewindState.CheckDue)
        ),
        Expect<JobSpec.Stop>(
            ReasonId.RewindNeeded,
            "A running replica has diverged",
            ReplicaWithRewindState(RewindState.Needed)
        ),
        Expect<JobSpec.Stop>(
            ReasonId.RemoveAfterFailedRewind,
            "pg_rewind has failed for a running replica, and the settings allow removing its data",
            ReplicaWithRewindState(RewindState.Failed)
                .WithSettings(s => s with { RemoveDataDirectoryOnRewindFailure = true })
        ),
        Expect<Decision.Wait>(
            ReasonId.RewindFailed,
            "pg_rewind has failed for a running replica, and its data must be kept",
            ReplicaWithRewindState(RewindState.Failed)
        ),
        Expect<Decision.Wait>(
            ReasonId.RecordTooNew,
            "The leader is lost, and a later version has written the node record",
            Given.Replica().WithLeaderLost().WithNewerFile()
        ),
        Expect<Decision.Wait>(
            ReasonId.RecordTooNew,
            "A replica has diverged, and a later version has written the timelines",
            ReplicaWithRewindState(RewindState.Needed).WithNewerKey(DcsRecord.Timelines)
        ),
        Expect<Decision.Wait>(
            ReasonId.DivergedNeedsReinit,
            "A replica has diverged, and the settings allow no repair",
            Given.Replica().WithState(s => s.With(new() { Rewind = RewindState.Failed, HasTimelineCollision = true }))
        ),
        Expect<Decision.Wait>(
            ReasonId.RewindNeeded,
            "A replica has diverged, and its repair has just failed",
            ReplicaWithRewindState(RewindState.Needed).WithState(s => s.With(new() { RepairFailedAt = Given.Now }))
        ),
        Expect<JobSpec.CopySlots>(
            ReasonId.LogicalSlotsMissing,
            "The replica lacks a permanent logical slot of the leader",
            ReplicaWithMissingSlot()
        ),
        Expect<Decision.Wait>(
            ReasonId.Following,
            "A replica with an earlier name lacks the same logical slot",
            SecondReplicaWithMissingSlot(first => first)
        ),
        Expect<Decision.Wait>(
            ReasonId.Following,
            "The replica lacks a logical slot while another replica is restarting",
            SecondReplicaWithMissingSlot(first =>
                first with
                {
                    State = PostgresState.Starting,
                    UsableLogicalSlots = null,
                }
            )
        ),
        Expect<JobSpec.CopySlots>(
            ReasonId.LogicalSlotsMissing,
            "The replica with an earlier name has copied the logical slot",
            SecondReplicaWithMissingSlot(first => first with { UsableLogicalSlots = ["reports"] })
        ),
        Expect<JobSpec.CopySlots>(
            ReasonId.LogicalSlotsMissing,
            "The replica with an earlier name is tagged nofailover and needs no logical slot",
            SecondReplicaWithMissingSlot(first => first with { Tags = first.Tags.WithNoFailover() })
        ),
        Expect<JobSpec.CopySlots>(
            ReasonId.LogicalSlotsMissing,
            "The replica has waited one loop_wait for another replica to copy the logical slot and start",
            SecondReplicaWithMissingSlot(first => first with { State = PostgresState.Starting }, seconds: 10)
        ),
        Expect<Decision.Wait>(
            ReasonId.WaitingForSyncRelease,
            "A synchronous standby must stop to copy a logical slot",
            ReplicaWithMissingSlot()
                .WithSyncStandbys(0, "b")
                .WithState(s => s.With(new() { StopPlannedSince = Given.Now }))
        ),
        Expect<Decision.Wait>(
            ReasonId.NotStreaming,
            "The replica is tagged nostream",
            Given.Replica().WithTags(t => t with { NoStream = true })
        ),
        Expect<Decision.Wait>(ReasonId.Following, "A replica follows its leader", Given.Replica()),
        Expect<Decision.Wait>(
            ReasonId.DataDiverged,
            "There is no leader, and this replica has diverged",
            ReplicaWithRewindState(RewindState.Needed).WithLeaderLost()
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsRequestedCandidate,
            "There is no leader, and a manual failover names this replica, which pg_rewind could not repair",
            ReplicaWithRewindState(RewindState.Failed)
                .WithLeaderLost()
                .WithUnreachablePeer("a")
                .WithAllPeersPolled()
                .WithFailoverRequest("", "b")
        ),
        Expect<Decision.Wait>(
            ReasonId.DataDiverged,
            "There is no leader, and a switchover names this replica, which has diverged",
            ReplicaWithRewindState(RewindState.Needed).WithLeaderLost().WithFailoverRequest("a", "b")
        ),
        Expect<Decision.Wait>(
            ReasonId.NoFailoverTag,
            "There is no leader, and this replica is tagged nofailover",
            Given.Replica().WithLeaderLost().WithTags(t => t with { NoFailover = true })
        ),
        Expect<Decision.Wait>(
            ReasonId.UnsupportedSettings,
            "There is no leader, and this replica has an unsupported setting that could lose commits",
            Given.Replica().WithLeaderLost().WithSettings(s => s with { Unsupported = [Unsupported] })
        ),
        Expect<Decision.Wait>(
            ReasonId.WatchdogUnusable,
            "There is no leader, and this replica lacks the required watchdog device",
            Given.Replica().WithLeaderLost().WithoutWatchdog()
        ),
        Expect<Decision.Wait>(
            ReasonId.PositionUnknown,
            "There is no leader, and this replica's WAL position is unknown", // Invariant S6
            Given.Replica().Running(inRecovery: true, position: 0).WithLeaderLost()
        ),
        Expect<Decision.Wait>(
            ReasonId.PrimaryRaceBackoff,
            "The lock has expired, WAL still arrives, and primary_race_backoff is set",
            Given
                .Replica()
                .WithLeaderLost()
                .WithSettings(s => s with { PrimaryRaceBackoff = TimeSpan.FromSeconds(15) })
                .WithState(s => s.With(new() { WalProgress = new(Given.Now, Given.DefaultLsn, HasAdvanced: true) }))
        ),
        Expect<Decision.Wait>(
            ReasonId.FailsafePromiseActive,
            "There is no leader, and this replica has made a failsafe promise",
            Given.Replica().WithLeaderLost().WithFailsafePromise(TimeSpan.FromSeconds(5))
        ),
        Expect<Decision.PollPeers>(
            ReasonId.PollingPeersAfterBoot,
            "The host has booted, etcd has one voter, and no member has been polled",
            Given.Replica().AfterBoot()
        ),
        Expect<Decision.Wait>(
            ReasonId.WaitingForPeerAfterBoot,
            "The host has booted, etcd has one voter, and no member responds",
            Given.Replica().AfterBoot().WithLeaderLost().WithUnreachablePeer("a").WithUnreachablePeer("c")
        ),
        Expect<Decision.Wait>(
            ReasonId.NotListedInFailsafe,
            "There is no leader, and this replica is not listed in /failsafe",
            Given.Replica().WithLeaderLost().WithState(s => s.With(new() { IsUnlisted = true }))
        ),
        Expect<Decision.Wait>(
            ReasonId.Abstaining,
            "There is no leader, and this replica has just released the lock",
            Given
                .Replica()
                .WithLeaderLost()
                .WithState(s => s.With(new() { AbstainUntil = Given.Now + TimeSpan.FromSeconds(1) }))
        ),
        Expect<Decision.Wait>(
            ReasonId.Abstaining,
            "There is no leader, and this replica has just failed to acquire the lock",
            Given
                .Replica()
                .WithLeaderLost()
                .WithState(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromMilliseconds(1) }))
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsRequestedCandidate,
            "The old leader has released the lock for this replica",
            Given.Replica().WithFailoverRequest("a", "b").WithoutLeader()
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsRequestedCandidate,
            "The leader is lost, and a manual failover names this replica",
            Given.Replica().WithFailoverRequest("", "b").WithLeaderLost().WithUnreachablePeer("a").WithAllPeersPolled()
        ),
        Expect<Decision.Wait>(
            ReasonId.LeaseExpiredEarly,
            "The lease was revoked, and the old leader does not respond", // Invariant S1
            Given.Replica().WithLeaderLost(early: true).WithUnreachablePeer("a").WithAllPeersPolled()
        ),
        Expect<Decision.Wait>(
            ReasonId.LagTooLarge,
            "There is no leader, and this replica lags too far behind the last leader",
            Given.Replica().Running(inRecovery: true, DefaultLsn - 1048577).WithLeaderLost()
        ),
        Expect<Decision.Wait>(
            ReasonId.LagTooLarge,
            "There is no leader, a manual failover names another replica, and this one lags too much",
            Given
                .Replica()
                .Running(inRecovery: true, DefaultLsn - 1048577)
                .WithLeaderLost()
                .WithFailoverRequest("", "c")
        ),
        Expect<Decision.Wait>(
            ReasonId.TimelineBehind,
            "There is no leader, check_timeline is on, and this replica is on an old timeline",
            Given
                .Replica()
                .WithLeaderLost()
                .WithSettings(s => s with { CheckTimeline = true })
                .WithCluster(c => c with { History = [new(new(4), new(1), "", null, null)] })
        ),
        Expect<Decision.PollPeers>(
            ReasonId.PollingPeers,
            "There is no leader, and the other members have not been polled",
            Given.Replica().WithLeaderLost()
        ),
        Expect<Decision.PollPeers>(
            ReasonId.PollingPeers,
            "There is no leader, and the poll results predate the loss of the leader",
            WithProbeTime(
                    Given.Replica().WithLeaderLost().WithPeer("a", DefaultLsn).WithPeer("c", DefaultLsn),
                    at: AfterLeaderLoss
                )
                .WithState(s => s.With(new() { Loss = s.Dcs.Loss! with { At = AfterLeaderLoss } }))
                .With(view => view with { At = AfterLeaderLoss })
        ),
        Expect<Decision.PollPeers>(
            ReasonId.PollingPeers,
            "There is no leader, and the local position was read before the loss of the leader",
            WithProbeTime(
                Given.Replica().WithLeaderLost().WithUnreachablePeer("a").WithPeer("c", DefaultLsn),
                at: Given.Now - TimeSpan.FromMilliseconds(1)
            )
        ),
        Expect<Decision.PollPeers>(
            ReasonId.PollingPeers,
            "The lock expired during a switchover to this replica",
            Given.Replica().WithFailoverRequest("a", "b").WithLeaderLost()
        ),
        Expect<Decision.Wait>(
            ReasonId.WaitingForPeers,
            "There is no leader, and a poll is in progress",
            Given
                .Replica()
                .WithLeaderLost()
                .WithUnreachablePeer("a")
                .WithState(s => s.With(new() { PollingSince = Given.Now }))
        ),
        Expect<Decision.Wait>(
            ReasonId.BehindReleasedLeader,
            "The old leader released the lock at an LSN that this replica lacks, and another member is unreachable",
            Given
                .Replica("c")
                .Running(inRecovery: true, DefaultLsn - 1)
                .WithLeaderLost(LockEndCause.Released)
                .WithUnreachablePeer("a")
                .WithUnreachablePeer("b")
        ),
        Expect<Decision.Wait>(
            ReasonId.YieldingToRequestedCandidate,
            "The old leader released the lock for another replica, which responds",
            Given
                .Replica("c")
                .WithFailoverRequest("a", "b")
                .WithLeaderLost(LockEndCause.Released)
                .WithUnreachablePeer("a")
                .WithPeer("b", DefaultLsn)
        ),
        Expect<Decision.Wait>(
            ReasonId.YieldingToRequestedCandidate,
            "This node was asked to step down, is now a replica, and another member can take over",
            Given
                .Replica("a")
                .WithFailoverRequest("a", "")
                .WithLeaderLost(LockEndCause.Released)
                .WithPeer("b", DefaultLsn)
                .WithUnreachablePeer("c")
                .WithState(s => s.With(new() { RenewAt = default }))
        ),
        Expect<Decision.Wait>(
            ReasonId.PrimaryStillAlive,
            "There is no leader, and a member reports that it is a primary", // Invariant S1
            Given.Replica().WithLeaderLost().WithPeer("a", 0x1000, inRecovery: false).WithPeer("c", DefaultLsn)
        ),
        Expect<Decision.Wait>(
            ReasonId.PeerIsAhead,
            "There is no leader, and another replica is one byte ahead",
            Given.Replica().WithLeaderLost().WithUnreachablePeer("a").WithPeer("c", DefaultLsn + 1)
        ),
        Expect<Decision.Wait>(
            ReasonId.NotSynchronous,
            "There is no leader, and this replica is not the synchronous standby", // Invariant S4
            Given
                .Replica()
                .WithSyncStandbys(quorum: 0, "c")
                .WithLeaderLost()
                .WithUnreachablePeer("a")
                .WithUnreachablePeer("c")
        ),
        Expect<Decision.Wait>(
            ReasonId.NotSynchronous,
            "The old leader released the lock for this replica, which is no longer synchronous", // Invariant S4
            Given.Replica().WithSyncStandbys(quorum: 0, "c").WithFailoverRequest("a", "b").WithoutLeader()
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "There is no leader, and only an asynchronous replica is ahead of this synchronous standby",
            Given
                .Replica()
                .WithSyncStandbys(quorum: 0, "b")
                .WithLeaderLost()
                .WithUnreachablePeer("a")
                .WithPeer("c", DefaultLsn + 1)
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "The last leader of a synchronous cluster is back as a replica, with additional unacknowledged WAL",
            Given
                .Replica()
                .WithSyncStandbys(quorum: 0, "b")
                .WithLeaderLost()
                .WithPeer("a", DefaultLsn + 1)
                .WithUnreachablePeer("c")
        ),
        Expect<Decision.PollPeers>(
            ReasonId.PollingPeers,
            "A switchover in quorum mode names this replica, which has no votes yet", // Invariant S4
            Given.Replica().WithSyncStandbys(quorum: 1, "b", "c").WithFailoverRequest("a", "b").WithoutLeader()
        ),
        Expect<Decision.Wait>(
            ReasonId.QuorumNotReached,
            "The leader in /sync is back, a newer timeline exists, and only one member responds", // Invariant S4
            Given
                .Replica("a")
                .WithSyncStandbys(quorum: 2, "b", "c")
                .WithLeaderLost(leader: "b")
                .WithUnreachablePeer("b")
                .WithPeer("c", DefaultLsn)
                .WithCluster(c => c with { Timelines = c.Timelines with { Highest = new(2) } })
                .WithState(s => s.With(new() { RenewAt = default }))
        ),
        Expect<Decision.Wait>(
            ReasonId.QuorumNotReached,
            "There is no leader in quorum mode, and the other standby is unreachable", // Invariant S4
            Given
                .Replica()
                .WithSyncStandbys(quorum: 1, "b", "c")
                .WithLeaderLost()
                .WithUnreachablePeer("a")
                .WithUnreachablePeer("c")
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "There is no leader in quorum mode, and the other standby is not ahead",
            Given
                .Replica()
                .WithSyncStandbys(quorum: 1, "b", "c")
                .WithLeaderLost()
                .WithUnreachablePeer("a")
                .WithPeer("c", DefaultLsn)
        ),
        Expect<Decision.Wait>(
            ReasonId.ReplayPaused,
            "There is no leader, local replay is paused, and a replica at the same LSN is replaying",
            Given.Replica().ReplayPaused().WithLeaderLost().WithUnreachablePeer("a").WithPeer("c", DefaultLsn)
        ),
        Expect<Decision.Wait>(
            ReasonId.PeerIsInPreferredSite,
            "There is no leader, and a replica at the same LSN is in the last leader's site",
            Given.WithSites(Given.Replica()).WithLeaderLost().WithUnreachablePeer("a").WithPeer("c", DefaultLsn)
        ),
        Expect<Decision.SetSwitchoverCandidate>(
            ReasonId.RequestCandidateChosenInSite,
            "A switchover names the site of a replica",
            Given
                .WithSites(Given.Primary())
                .WithPeer("b", DefaultLsn)
                .WithFailoverRequest("a", "")
                .WithCluster(c => c with { Failover = c.Failover with { Site = "west" } })
        ),
        Expect<Decision.SetSwitchoverCandidate>(
            ReasonId.RequestCandidateChosenInSite,
            "A switchover in a standby cluster names the site of a replica",
            Given
                .WithSites(Given.Replica("a").WithLease(TimeSpan.Zero).InStandbyCluster())
                .WithPeer("b", DefaultLsn)
                .WithFailoverRequest("a", "")
                .WithCluster(c => c with { Failover = c.Failover with { Site = "west" } })
        ),
        Expect<Decision.Wait>(
            ReasonId.PeerHasHigherPriority,
            "There is no leader, and a replica at the same LSN has a higher priority",
            Given
                .Replica()
                .WithLeaderLost()
                .WithUnreachablePeer("a")
                .WithPeer("c", DefaultLsn, tags: t => t with { FailoverPriority = 2 })
        ),
        Expect<Decision.Wait>(
            ReasonId.PeerTlsFailed,
            "There is no leader, and another replica cannot be polled because of a TLS error",
            Given.Replica().WithLeaderLost().WithUnreachablePeer("a").WithUnreachablePeer("c", PeerFailure.TlsFailed)
        ),
        Expect<Decision.Wait>(
            ReasonId.PeerTlsFailed,
            "There has been no leader since the agent started, and a member cannot be polled because of a TLS error",
            Given.Replica().WithoutLeader().WithUnreachablePeer("a", PeerFailure.TlsFailed).WithUnreachablePeer("c")
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "There is no leader, and no member is ahead of this replica",
            Given.Replica().WithLeaderLost().WithUnreachablePeer("a").WithPeer("c", DefaultLsn)
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "There is no leader, and the only replica that is ahead is tagged nofailover",
            Given
                .Replica()
                .WithLeaderLost()
                .WithUnreachablePeer("a")
                .WithPeer("c", DefaultLsn + 1, tags: t => t with { NoFailover = true })
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "There is no leader, no member responds, and this replica lags by exactly maximum_lag_on_failover",
            Given
                .Replica()
                .Running(inRecovery: true, DefaultLsn - 1048576)
                .WithLeaderLost()
                .WithUnreachablePeer("a")
                .WithUnreachablePeer("c")
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "The old leader released the lock for another replica, which is unreachable",
            Given
                .Replica("c")
                .WithFailoverRequest("a", "b")
                .WithLeaderLost(LockEndCause.Released)
                .WithUnreachablePeer("a")
                .WithUnreachablePeer("b")
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "The lease expired early, and the old leader is in recovery",
            Given.Replica().WithLeaderLost(early: true).WithPeer("a", DefaultLsn).WithPeer("c", DefaultLsn)
        ),
    ];
}
