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

/// <summary>Rule examples for a running primary and for a paused cluster.</summary>
internal static class PrimaryAndPauseExamples
{
    private static readonly TimeSpan ShortTime = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Builds the view of a restarted agent that has found its primary running and has not confirmed the leader lock
    /// yet.
    /// </summary>
    private static Given AdoptedPrimary() =>
        Given.Primary().WithAuthority(new WriteAuthority.Provisional(Given.Now + ShortTime));

    /// <summary>
    /// Builds a replica in a paused cluster that has acquired the lock for a manual failover and has a
    /// <c>pre_promote</c> script.
    /// </summary>
    private static Given Candidate() =>
        Given
            .Replica()
            .Paused()
            .WithFailoverRequest("", "b")
            .WithLeader("b")
            .WithLease(TimeSpan.Zero)
            .WithPrePromoteScript();

    private static Given WithRenewalDue(Given given) => given.WithState(s => s.With(new() { RenewAt = default }));

    private static Given WithScheduledSwitchover(Given leader, double secondsAgo = -3600) =>
        leader.WithCluster(c =>
            c with
            {
                Failover = new(new("a"), new("b"), Given.Today - TimeSpan.FromSeconds(secondsAgo), new(99)),
            }
        );

    /// <summary>The leader's server was started by hand, and is in crash recovery.</summary>
    private static Given RecoveringLeader() =>
        Given.Primary().StartingUp().WithState(s => s.With(new() { LocalRole = LocalRole.Unknown }));

    public static Given RecoveringBesidePrimary() =>
        RecoveringLeader()
            .Paused()
            .WithCluster(c => c with { Members = [c.Members[0], Given.CreateMember("b", PostgresRole.Primary)] });

    public static readonly RuleExample[] All =
    [
        Expect<Decision.Wait>(
            ReasonId.SwitchoverAwaitsStreaming,
            "The candidate of a new request has not responded to one poll",
            Given.From(
                new ObservedNode(Given.Primary())
                    .Observe(given => given.WithFailoverRequest("a", "b").WithUnreachablePeer("b"), seconds: 0)
                    .View
            )
        ),
        Expect<Decision.Wait>(
            ReasonId.DcsUnavailable,
            "The DCS is unavailable and the lease is still valid",
            Given.Primary().WithLease(ShortTime).WithDcsUnavailable()
        ),
        Expect<Decision.Wait>(
            ReasonId.FailsafeActive,
            "The DCS is unavailable and all members have acknowledged the primary",
            Given.Primary().WithFailsafeMode("a", "b", "c").WithFailsafeAuthority(ShortTime).WithDcsUnavailable()
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsPrimary,
            "The DCS is back and the leader key of a primary in failsafe mode has expired",
            WithRenewalDue(Given.Primary().WithFailsafeMode("a", "b", "c").WithFailsafeAuthority(ShortTime))
                .WithoutLeader()
        ),
        Expect<Decision.Fence>(
            ReasonId.TimelineBehind,
            "A restarted agent finds its primary running, no leader, and a newer timeline in /history",
            WithRenewalDue(AdoptedPrimary())
                .WithoutLeader()
                .WithCluster(c => c with { History = [new(new(1), new(1), "", null, null)] })
        ),
        Expect<Decision.Fence>(
            ReasonId.RecordTooNew,
            "A restarted agent finds its primary running, no leader, and early takeovers in an unknown format",
            WithRenewalDue(AdoptedPrimary()).WithoutLeader().WithNewerKey(DcsRecord.Deposed)
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsPrimary,
            "A restarted agent finds its primary running and no leader",
            WithRenewalDue(AdoptedPrimary()).WithoutLeader()
        ),
        Expect<Decision.Wait>(
            ReasonId.ConfirmingLock,
            "A restarted agent's last attempt to confirm the lock got no response",
            AdoptedPrimary()
        ),
        Expect<Decision.ClearFailoverRequest>(
            ReasonId.RequestOverdue,
            "A scheduled switchover is overdue",
            WithScheduledSwitchover(Given.Primary(), secondsAgo: 60)
        ),
        Expect<Decision.SetSwitchoverCandidate>(
            ReasonId.RequestScheduleDue,
            "A scheduled switchover is due",
            WithScheduledSwitchover(Given.Primary(), secondsAgo: 0)
        ),
        .. SwitchoverExamples(() => Given.Primary(), ""),
        Expect<Decision.ClearFailoverRequest>(
            ReasonId.RequestHasNoHealthyCandidate,
            "The switchover candidate lags by more than maximum_lag_on_failover",
            Given.Primary().WithFailoverRequest("a", "b").WithPeer("b", 0x1000)
        ),
        Expect<Decision.ClearFailoverRequest>(
            ReasonId.RequestHasNoHealthyCandidate,
            "The switchover candidate is on another timeline and does not stream from the primary",
            Given.Primary().WithFailoverRequest("a", "b").WithPeer("b", Given.DefaultLsn.Value + 1000, timeline: 7)
        ),
        Expect<Decision.Wait>(ReasonId.Leading, "The leader is healthy", Given.Primary()),
        Expect<Decision.Wait>(
            ReasonId.Leading,
            "The leader's PostgreSQL does not respond, and the lease can still be renewed", // Invariant S6
            Given.Primary().NotResponding()
        ),
        Expect<JobSpec.StartReplica>(
            ReasonId.PauseRestartReplica,
            "During a pause, the old primary is stopped after a switchover",
            Given
                .Stopped("a")
                .Paused()
                .WithLeader("b")
                .WithState(s =>
                    s.With(
                        new()
                        {
                            Procedure = Given.StoppedSwitchover(
                                new("b"),
                                default,
                                default,
                                Given.Now,
                                released: true,
                                forShutdown: false,
                                []
                            ),
                        }
                    )
                )
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.PauseReleaseNotRunning,
            "During a pause, the leader's server is stopped",
            Given.Stopped("a").Paused().WithLease(TimeSpan.Zero)
        ),
        Expect<Decision.Wait>(
            ReasonId.PauseNotRunning,
            "During a pause, a replica is stopped",
            Given.Stopped().Paused()
        ),
        Expect<Decision.Wait>(
            ReasonId.ReadingServerAfterPause,
            "A pause has ended, and the last reading, from the pause, shows a stopped server",
            Given.Stopped().WithState(s => s.With(new() { ResumedAt = Given.Now }))
        ),
        Expect<Decision.Wait>(
            ReasonId.DcsUnavailable,
            "During a pause, the DCS is unavailable and the primary's lease has expired",
            Given
                .Primary()
                .Paused()
                .WithLease(TimeSpan.FromMinutes(5))
                .WithDcsUnavailable()
                .WithState(s => s.With(new() { RenewAt = Instant.Never }))
        ),
        Expect<Decision.ClearFailoverRequest>(
            ReasonId.RequestNeedsCandidateInPause,
            "During a pause, a switchover request names no candidate",
            Given.Primary().Paused().WithFailoverRequest("a", "")
        ),
        .. SwitchoverExamples(() => Given.Primary().Paused(), ", during a pause"),
        Expect<Decision.Wait>(ReasonId.Leading, "During a pause, the leader is healthy", Given.Primary().Paused()),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsPrimary,
            "During a pause, a primary finds the lock free",
            Given
                .Primary()
                .Paused()
                .WithAuthority(new WriteAuthority.None())
                .WithoutLeader()
                .WithState(s => s.With(new() { RenewAt = default }))
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsPrimary,
            "During a pause, the last leader's server was started by hand, and is still in crash recovery",
            Given
                .Primary()
                .Paused()
                .StartingUp()
                .WithAuthority(new WriteAuthority.None())
                .WithLeaderLost(LockEndCause.Released)
                .WithState(s => s.With(new() { RenewAt = default, LocalRole = LocalRole.Unknown }))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.PauseReleaseToOtherPrimary,
            "During a pause, a replica was promoted by hand while the leader's server is in crash recovery",
            RecoveringBesidePrimary()
        ),
        Expect<Decision.Fence>(
            ReasonId.StartStoppedForFailover,
            "During a pause, an operator fails over while the leader's server is in crash recovery",
            RecoveringLeader().Paused().WithFailoverRequest("", "b").WithPeer("b", Given.DefaultLsn.Value)
        ),
        Expect<Decision.Wait>(
            ReasonId.StartingAsPrimary,
            "An operator requests a switchover while the leader's server is in crash recovery",
            RecoveringLeader().WithFailoverRequest("a", "b").WithPeer("b", Given.DefaultLsn.Value)
        ),
        Expect<Decision.Wait>(
            ReasonId.StartingAsPrimary,
            "The candidate of a failover is unreachable while the leader's server is in crash recovery",
            RecoveringLeader().WithFailoverRequest("", "b").WithUnreachablePeer("b")
        ),
        Expect<Decision.Wait>(
            ReasonId.PausePrimaryWithoutLock,
            "During a pause, a primary has just failed to acquire the free lock",
            Given
                .Primary()
                .Paused()
                .WithAuthority(new WriteAuthority.None())
                .WithoutLeader()
                .WithState(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromMilliseconds(500) }))
        ),
        Expect<Decision.Wait>(
            ReasonId.PausePrimaryWithoutLock,
            "During a pause, a second primary runs without the lock",
            Given.Primary().Paused().WithLeader("b")
        ),
        Expect<Decision.ReserveTimeline>(
            ReasonId.ReservingTimeline,
            "During a pause, the requested candidate holds the lock and has not reserved a timeline", // Invariant S7
            Given
                .Replica()
                .Paused()
                .WithFailoverRequest("", "b")
                .WithLeader("b")
                .WithLease(TimeSpan.Zero)
                .WithAllPeersPolled()
        ),
        Expect<JobSpec.Promote>(
            ReasonId.Promoting,
            "During a pause, the requested candidate holds the lock and has reserved a timeline",
            Given
                .Replica()
                .Paused()
                .WithFailoverRequest("", "b")
                .WithLeader("b")
                .WithLease(TimeSpan.Zero)
                .WithAllPeersPolled()
                .WithReservedTimeline()
        ),
        Expect<Decision.ClearFailoverRequest>(
            ReasonId.PrePromoteFailed,
            "During a pause, the requested candidate's pre_promote script has failed",
            Candidate().WithState(s => s.With(new() { Promotion = PromotionStep.Refused }))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.PrePromoteCanceled,
            "During a pause, the requested candidate's pre_promote script was canceled",
            Candidate().WithState(s => s.With(new() { Promotion = PromotionStep.Canceled }))
        ),
        Expect<Decision.Wait>(
            ReasonId.LeaseTooShortToStart,
            "During a pause, the requested candidate's lease is too short for a promotion",
            Candidate()
                .WithAllPeersPolled()
                .WithLease(TimeSpan.FromSeconds(25))
                .WithState(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromSeconds(1) }))
        ),
        Expect<JobSpec.PrePromote>(
            ReasonId.RunningPrePromote,
            "During a pause, the requested candidate holds the lock and has a pre_promote script",
            Candidate().WithAllPeersPolled()
        ),
        Expect<Decision.Wait>(
            ReasonId.PauseWaitingToPromote,
            "During a pause, the requested candidate's promotion is in progress",
            Given
                .Replica()
                .Paused()
                .WithFailoverRequest("", "b")
                .WithLeader("b")
                .WithLease(TimeSpan.Zero)
                .WithState(s => s.With(new() { IsPromotionIssued = true, LocalRole = LocalRole.Primary }))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.PauseReleaseNotPrimary,
            "During a pause, a replica that was not requested holds the lock",
            Given.Replica().Paused().WithLeader("b").WithLease(TimeSpan.Zero)
        ),
        Expect<Decision.PollPeers>(
            ReasonId.PollingPeers,
            "During a pause, the lock expired before the old primary was stopped for a switchover",
            Given.Replica().Paused().WithFailoverRequest("a", "b").WithLeaderLost()
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsRequestedCandidate,
            "During a pause, the old leader has released the lock for the requested candidate",
            Given.Replica().Paused().WithFailoverRequest("a", "b").WithLeaderLost(LockEndCause.Released)
        ),
        Expect<Decision.Wait>(
            ReasonId.Abstaining,
            "During a pause, the requested candidate has just failed to acquire the lock",
            Given
                .Replica()
                .Paused()
                .WithFailoverRequest("a", "b")
                .WithoutLeader()
                .WithState(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromMilliseconds(500) }))
        ),
        Expect<Decision.Wait>(
            ReasonId.DcsUnavailable,
            "During a pause, a replica is starting, and the DCS is unavailable",
            Given.Replica().StartingUp().Paused().WithDcsUnavailable()
        ),
        Expect<Decision.Wait>(
            ReasonId.PauseWaitingToPromote,
            "During a pause, the leader key names the requested candidate, whose lease is not confirmed",
            Given
                .Replica()
                .Paused()
                .WithFailoverRequest("", "b")
                .WithLeader("b")
                .WithState(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromSeconds(1) }))
        ),
        Expect<Decision.Wait>(
            ReasonId.PauseReplica,
            "During a pause, a replica sees no leader",
            Given.Replica().Paused().WithoutLeader()
        ),
    ];

    /// <summary>
    /// Returns examples of switchover requests. The leader handles them in the same way with and without a pause.
    /// </summary>
    private static RuleExample[] SwitchoverExamples(Func<Given> leader, string suffix)
    {
        return
        [
            Expect<Decision.Wait>(
                ReasonId.RequestAwaitsSchedule,
                "A switchover is scheduled" + suffix,
                WithScheduledSwitchover(leader())
            ),
            Expect<Decision.ClearFailoverRequest>(
                ReasonId.RequestNamesOtherLeader,
                "A switchover request names another leader" + suffix,
                leader().WithFailoverRequest("c", "b")
            ),
            Expect<Decision.ClearFailoverRequest>(
                ReasonId.RequestNamesSelf,
                "A failover request names the leader as the candidate" + suffix,
                leader().WithFailoverRequest("", "a")
            ),
            Expect<Decision.ClearFailoverRequest>(
                ReasonId.RequestAlreadyAttempted,
                "A switchover has already been attempted and failed" + suffix,
                leader()
                    .WithFailoverRequest("a", "b")
                    .WithState(s => s.With(new() { AttemptedRequestVersion = new(99) }))
            ),
            Expect<Decision.Wait>(
                ReasonId.SwitchoverPollingCandidates,
                "The poll of the switchover candidate is in progress" + suffix,
                leader().WithFailoverRequest("a", "b").WithState(s => s.With(new() { PollingSince = Given.Now }))
            ),
            Expect<Decision.PollPeers>(
                ReasonId.SwitchoverPollingCandidates,
                "The switchover candidate has not been polled yet" + suffix,
                leader().WithFailoverRequest("a", "b")
            ),
            Expect<Decision.ClearFailoverRequest>(
                ReasonId.RequestHasNoHealthyCandidate,
                "The switchover candidate does not respond" + suffix,
                leader().WithFailoverRequest("a", "b").WithUnreachablePeer("b")
            ),
            Expect<Decision.PollPeers>(
                ReasonId.SwitchoverAwaitsStreaming,
                "Right after a restart, an outdated probe shows no streaming switchover candidate" + suffix,
                JustStarted(leader())
                    .With(view =>
                        view with
                        {
                            Postgres = view.Postgres with
                            {
                                Sql = view.Sql()! with { QueriedAt = view.At - ShortTime },
                            },
                        }
                    )
            ),
            Expect<Decision.Wait>(
                ReasonId.SwitchoverAwaitsStreaming,
                "Right after a restart, no switchover candidate streams yet" + suffix,
                JustStarted(leader())
            ),
            Expect<JobSpec.StopForHandover>(
                ReasonId.SwitchoverStoppingPrimary,
                "The switchover candidate can take over" + suffix,
                leader().WithFailoverRequest("a", "b").WithPeer("b", Given.DefaultLsn.Value)
            ),
        ];

        static Given JustStarted(Given leader) =>
            leader
                .WithFailoverRequest("a", "b")
                .WithPeer("b", Given.DefaultLsn.Value)
                .With(view =>
                    view with
                    {
                        Postgres = view.Postgres with
                        {
                            Process = new ServerProcess.Running(4712, view.At - ShortTime),
                        },
                    }
                );
    }
}
