using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Promotion;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Rule examples for a healthy replica that must take over or keep streaming despite an obstacle.</summary>
internal static class TakeoverExamples
{
    private static readonly Lsn AfterBulkLoad = new(Given.DefaultLsn.Value + 100_000_000);

    private static Given Observed(Given given) => given.With(view => view with { State = StateAfter.Readings(view) });

    private static Given WithOptime(Given given, Lsn optime, uint finalTimeline = 0) =>
        given.WithCluster(c =>
            c with
            {
                Status = c.Status with { Optime = optime, FinalTimeline = new(finalTimeline) },
            }
        );

    private static Given WithLocalCommits(Given given) =>
        Observed(
            given.With(view =>
                view with
                {
                    Postgres = view.Postgres with { Sql = view.Sql()! with { SynchronousCommit = "local" } },
                }
            )
        );

    private static Given Election(Given given) =>
        given.WithState(s => s.With(new() { LastWalChange = null })).WithLeaderLost().WithUnreachablePeer("a");

    private static Given BehindBulkLoad(int quorum, params string[] standbys) =>
        WithOptime(Given.Replica().WithSyncStandbys(quorum, standbys), AfterBulkLoad);

    private static Given AfterCleanStop(Lsn finalLsn, uint finalTimeline = 1, string lastLeader = "a") =>
        WithOptime(Given.Replica().WithSyncStandbys(quorum: 1, "b", "c"), finalLsn, finalTimeline)
            .WithLeaderLost(LockEndCause.Released, leader: lastLeader)
            .WithUnreachablePeer("a")
            .WithUnreachablePeer("c");

    private static Given CrashedLeader() =>
        Given
            .Stopped("a")
            .WithLease(TimeSpan.Zero)
            .With(view =>
                view with
                {
                    Postgres = view.Postgres with
                    {
                        Directory = view.Directory()! with
                        {
                            State = ControlState.InProduction,
                            HasStandbySignal = false,
                        },
                    },
                }
            )
            .WithAllPeersPolled();

    private static Given Abstaining() =>
        Given.Replica().WithState(s => s.With(new() { AbstainUntil = Given.Now + TimeSpan.FromSeconds(25) }));

    private static Given StalledAfterLossOf(string leader)
    {
        var startup = new StartupProgress(Given.Now - TimeSpan.FromMinutes(1), WalSegment: null);
        return Observed(Observed(Given.Replica().WithLeader(leader)).WithoutLeader())
            .StartingUp()
            .With(view => view with { Postgres = view.Postgres with { Startup = startup } });
    }

    private static Given WithBackupLabel(Given given) =>
        given.WithDirectory(((NodeView)given).Directory()! with { HasBackupLabel = true });

    private static Given CrashedReplica() =>
        Given.Stopped().WithState(s => s.With(new() { Record = new() { Upstream = new(new("a"), "postgres://a") } }));

    /// <summary>Builds a replica whose promotion has made no progress for the given time.</summary>
    private static Given Promoting(int seconds, PromotionProgress? earlier = null)
    {
        var since = Given.Now - TimeSpan.FromSeconds(seconds);
        var progress = (earlier ?? PromotionProgress.None).WithPendingPromotion(
            since,
            waitsForServer: true,
            Given.DefaultLsn
        );
        return Given
            .Replica()
            .WithLeader("b")
            .WithLease(TimeSpan.Zero)
            .WithJob(new JobSpec.Promote(new(2), Instant.Never))
            .WithState(s => s.With(new() { PromotionProgress = progress }));
    }

    private static Given StoppedAfterStalls(int count)
    {
        var given = Given.Stopped().WithLeader("b").WithLease(TimeSpan.Zero);
        for (var i = 0; i < count; i++)
        {
            given.WithState(s =>
                StateAfter.Job(
                    s.Apply(new PromotionStalled()),
                    new JobSpec.Promote(new(2), Instant.Never),
                    new JobResult.Failed("exited")
                )
            );
        }

        return given;
    }

    public static readonly RuleExample[] All =
    [
        Expect<Decision.Fence>(ReasonId.PromotionStalled, "the promotion has made no progress for ttl", Promoting(30)),
        Expect<Decision.Wait>(
            ReasonId.JobRunning,
            "the promotion has made no progress for less than ttl",
            Promoting(29)
        ),
        Expect<Decision.Wait>(
            ReasonId.JobRunning,
            "a long promotion is still replaying WAL",
            Observed(Promoting(300).Running(inRecovery: true, Given.DefaultLsn.Value + 8))
        ),
        Expect<Decision.Wait>(
            ReasonId.JobRunning,
            "the third attempt of a promotion gets twice the time",
            Promoting(59, PromotionProgress.None.WithStall().WithStall())
        ),
        Expect<Decision.Wait>(ReasonId.JobRunning, "the promotion has stalled during a pause", Promoting(300).Paused()),
        Expect<Decision.Fence>(
            ReasonId.PromotionStalled,
            "the startup of the last leader's standby has stalled, and there is no leader",
            StalledAfterLossOf("b")
        ),
        Expect<Decision.Wait>(
            ReasonId.StartingAsReplica,
            "the startup of the last leader's standby has stalled without recovery commands too",
            StalledAfterLossOf("b").WithState(s => s.Apply(new PromotionStalled()))
        ),
        Expect<Decision.Fence>(
            ReasonId.PromotionStalled,
            "the startup of a standby has stalled, and only /sync shows that it was the last leader",
            StalledAfterLossOf("a")
                .WithCluster(cluster => cluster with { Sync = cluster.Sync with { Leader = new("b") } })
        ),
        Expect<Decision.Wait>(
            ReasonId.StartingAsReplica,
            "the startup of the last leader's restored backup has stalled",
            WithBackupLabel(StalledAfterLossOf("b"))
        ),
        Expect<Decision.Wait>(
            ReasonId.StartingAsReplica,
            "the startup of another standby has stalled, and there is no leader",
            StalledAfterLossOf("a")
        ),
        Expect<JobSpec.StartReplica>(ReasonId.StartAsReadOnly, "the promotion has stalled once", StoppedAfterStalls(1)),
        Expect<Decision.ReleaseLock>(
            ReasonId.PromotionFailed,
            "the promotion has stalled twice",
            StoppedAfterStalls(2)
        ),
        Expect<Decision.Wait>(
            ReasonId.PromotionKeepsFailing,
            "the pre_promote script has timed out",
            Observed(
                Election(Abstaining())
                    .WithState(s =>
                        StateAfter.Job(
                            s,
                            new JobSpec.PrePromote(["ask"], TimeSpan.Zero, default),
                            new JobResult.Failed("timed out")
                        )
                    )
            )
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "the synchronous standby lacks an uncommitted bulk load",
            Election(BehindBulkLoad(quorum: 0, "b"))
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "a quorum of standbys lacks an uncommitted bulk load",
            Election(BehindBulkLoad(quorum: 1, "b", "c")).WithAllPeersPolled()
        ),
        Expect<Decision.Wait>(
            ReasonId.QuorumNotReached,
            "a lagging quorum standby still needs its votes",
            Election(BehindBulkLoad(quorum: 1, "b", "c")).WithUnreachablePeer("c")
        ),
        Expect<Decision.Wait>(
            ReasonId.LagTooLarge,
            "the synchronous standby lags, and synchronous_commit is local",
            Election(WithLocalCommits(BehindBulkLoad(quorum: 0, "b")))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.FailoverAfterCrash,
            "the synchronous standby of a crashed primary lacks an uncommitted bulk load",
            WithOptime(CrashedLeader().WithSyncStandbys(quorum: 0, "b"), AfterBulkLoad)
                .WithSettings(s => s with { PrimaryStartTimeout = TimeSpan.Zero })
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "the final LSN replaces the vote of a hung standby",
            AfterCleanStop(Given.DefaultLsn)
        ),
        Expect<Decision.Wait>(
            ReasonId.QuorumNotReached,
            "this node has not reached the final LSN",
            AfterCleanStop(new(Given.DefaultLsn.Value + 8))
        ),
        Expect<Decision.Wait>(
            ReasonId.QuorumNotReached,
            "the lock was released without a final LSN",
            AfterCleanStop(Given.DefaultLsn, finalTimeline: 0)
        ),
        Expect<Decision.Wait>(
            ReasonId.QuorumNotReached,
            "a timeline was reserved after the final LSN was published",
            AfterCleanStop(Given.DefaultLsn).WithReservedTimeline()
        ),
        Expect<Decision.Wait>(
            ReasonId.QuorumNotReached,
            "another member has led since the final LSN was published",
            AfterCleanStop(Given.DefaultLsn, lastLeader: "c")
        ),
        Expect<JobSpec.StartReplica>(
            ReasonId.WriteGateRequiresPromotion,
            "the leader has published the final LSN of its timeline",
            WithOptime(CrashedLeader(), Given.DefaultLsn, finalTimeline: 1).WithLockOrigin(LockOrigin.Inherited)
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "another member has been the primary since this node released the lock",
            Election(Observed(Abstaining())).WithAllPeersPolled()
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "another member has been the standby leader since this node released the lock",
            Election(Observed(Abstaining().InStandbyCluster())).WithAllPeersPolled()
        ),
        Expect<Decision.Wait>(
            ReasonId.Abstaining,
            "the promotion of this node has failed, and the next holder of the lock was not promoted either",
            Election(Observed(Abstaining().WithState(s => s.Apply(new PromotionStalled())).WithLeader("c")))
                .WithAllPeersPolled()
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "another member has held the lock, but was never promoted",
            Election(Observed(Abstaining().WithLeader("c"))).WithAllPeersPolled()
        ),
        Expect<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "a replica has crashed during a DCS outage in failsafe mode",
            CrashedReplica().WithFailsafeMode("a", "b", "c").WithDcsUnavailable()
        ),
        Expect<Decision.Wait>(
            ReasonId.DcsUnavailable,
            "a replica has crashed during a DCS outage without failsafe mode",
            CrashedReplica().WithDcsUnavailable()
        ),
    ];
}
