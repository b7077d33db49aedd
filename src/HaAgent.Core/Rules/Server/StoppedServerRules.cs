using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.EarlyTakeover;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Failsafe;
using HaAgent.Core.Rules.Handover;
using HaAgent.Core.Rules.Jobs;
using HaAgent.Core.Rules.Promotion;
using HaAgent.Core.Rules.Repair;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Model.Values;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Server;

/// <summary>Rules for a node that has a data directory but no running postmaster.</summary>
internal static class StoppedServerRules
{
    /// <summary>
    /// The leader fails over once its server has crashed this many times shortly after a start. One crash is not
    /// enough, because a client or an operator might have caused it.
    /// </summary>
    private const int CrashLoopThreshold = 2;

    /// <summary>Replaces <see cref="CrashLoopThreshold"/> if the failover would lose a replication slot.</summary>
    private const int CrashLoopThresholdWithSlotLoss = 5;

    public static readonly ImmutableArray<Rule> All =
    [
        new(
            "U10",
            "During a pause, start the previous primary as a replica after a switchover.",
            StartAfterPausedSwitchover
        ),
        new("U20", "During a pause, release the leader lock because PostgreSQL is not running.", ReleaseIfPaused),
        new("U25", "During a pause, leave PostgreSQL stopped.", WaitIfPaused),
        new(
            "X10",
            "If PostgreSQL failed to start, send the candidates the WAL that they lack and release the leader lock.",
            ReleaseAfterFailedStart
        ),
        PromotionRules.ReleaseAfterFailure,
        .. CrashHandoverRules.ForStoppedServer,
        new(
            "X20",
            "Fail over to a healthy member if primary_start_timeout is 0 or the primary keeps crashing.",
            FailOverAfterCrash
        ),
        new("X40", "Start the leader's server as primary if it passes the write gate.", StartAsPrimary),
        new("X42", "Release the leader lock if the data directory is an outdated backup.", ReleaseIfRestored),
        new(
            "X45",
            "Start the leader's server as a standby if it was one, so that it can be promoted.",
            StartLeaderAsStandby
        ),
        new(
            "X50",
            "While the DCS is unavailable, start a fenced primary as read-only unless its failover slots wait for standbys, and leave any other server stopped, except a replica in failsafe mode.",
            HandleDcsOutage
        ),
        .. RepairRules.ForStoppedServer,
        new("X80", "Wait one loop_wait after a failed start.", BackOffAfterFailedStart),
        new("X90", "Start PostgreSQL as a replica.", StartAsReplica),
    ];

    private static Decision? StartAfterPausedSwitchover(NodeView view)
    {
        if (!view.IsPaused() || view.State.Procedure is not Switchover { Step: SwitchoverStep.Released })
        {
            return null;
        }

        var job = new JobSpec.StartReplica(view.GetUpstream(), view.Settings.PgCtlTimeout, "starting after demotion");
        return new StartJob(job, ReasonId.PauseRestartReplica);
    }

    private static Decision? ReleaseIfPaused(NodeView view)
    {
        if (!view.IsPaused() || !view.HasLeaderKey())
        {
            return null;
        }

        var canReadDisk = MissingWal.IsCurrentPrimary(view) && !view.State.WriteHealth.HasFault;
        if (canReadDisk && view.Directory()?.WalEnd is null)
        {
            return new Wait(ReasonId.ReadingWalEnd);
        }

        // The operator may also have stopped the replicas, and may start them first.
        var release = MissingWal.ReleaseAfterStop(view, view.Settings.LoopWait, ReasonId.PauseReleaseNotRunning);
        return release with { MayContinueTimeline = true };
    }

    private static Decision? WaitIfPaused(NodeView view) =>
        view.IsPaused() ? new Wait(EarlyTakeoverPolicy.CheckDeposed(view) ?? ReasonId.PauseNotRunning) : null;

    private static Decision? ReleaseAfterFailedStart(NodeView view)
    {
        if (!view.HasLease() || view.State.Server.LastStartFailure is not { } failure)
        {
            return null;
        }

        var reason = new Reason(ReasonId.StartFailedAsLeader, new Facts { RawError = failure.Detail });
        return MissingWal.SendBeforeRelease(view, Candidates.GetSwitchoverTargets(view))
            ?? new ReleaseLock(Lsn.Unknown, view.Settings.LoopWait, reason);
    }

    private static Decision? FailOverAfterCrash(NodeView view)
    {
        var threshold = SlotCopies.DescribeLoss(view) is null ? CrashLoopThreshold : CrashLoopThresholdWithSlotLoss;

        // If the agent has fenced the server and kept the lock, it has already decided against a failover.
        var failsOverAtOnce = view.Settings.PrimaryStartTimeout == TimeSpan.Zero && !view.State.Server.WasFenced;

        // A successor that needs this server as its synchronous standby ends the outage no sooner. If it lacks some of
        // the local WAL, this server diverges, and commits block until it has been rewound or reinitialized.
        var candidates = Candidates.GetSwitchoverTargets(view);
        var restoresWrites = candidates.Any(peer => CrashSuccessor.CanCommitWithoutThisNode(view, peer.Name));
        var prefersFailover = (failsOverAtOnce && restoresWrites) || view.State.Server.EarlyCrashCount >= threshold;
        if (!IsLeaderWithStoppedPrimary(view) || IsRequestedRestart(view) || !prefersFailover)
        {
            return null;
        }

        var since = MissingWal.GetPollStart(view);
        if (Candidates.PollIfStale(view, candidates, since, ReasonId.FailoverAfterCrash) is { } poll)
        {
            return poll;
        }

        // This failover takes place even if it loses commits, but try to avoid the loss.
        if (MissingWal.SendBeforeRelease(view, candidates) is { } send)
        {
            return send;
        }

        return Candidates.GetPeersAbleToTakeOver(view, candidates, Lsn.Unknown).IsEmpty
            ? null
            : new ReleaseLock(Lsn.Unknown, view.Settings.LoopWait, ReasonId.FailoverAfterCrash);
    }

    private static Decision? StartAsPrimary(NodeView view)
    {
        if (!IsLeaderWithStoppedPrimary(view))
        {
            return null;
        }

        var timeout = JobDecisions.GetStartTimeout(view);
        if (IsRequestedRestart(view))
        {
            return JobDecisions.StartPrimary(
                view,
                timeout,
                JobSpec.Restart,
                ReasonId.RestartStarting,
                JobPurpose.Restart
            );
        }

        var label = view.State.Server.IsStopExpected ? JobSpec.StartAsPrimary : "starting primary after failure";
        var reason = new Reason(ReasonId.RestartAfterCrash, new Facts { Text = label });
        return JobDecisions.StartPrimary(view, timeout, label, reason);
    }

    private static Decision? ReleaseIfRestored(NodeView view) =>
        view.HasLease() && view.Directory() is { HasBackupLabel: true } ? WriteGate.CheckRestoredBackup(view) : null;

    private static Decision? StartLeaderAsStandby(NodeView view)
    {
        if (!view.HasLease() || view.Settings.Standby is not null || !view.HasStandbySignal())
        {
            return null;
        }

        var job = new JobSpec.StartReplica(
            Follow: null,
            view.Settings.PgCtlTimeout,
            JobDecisions.GetStandbyStartLabel(view),
            view.GetExpectedDirectory()
        )
        {
            SkipsRecoveryCommands = PromotionDeadline.SkipsRecoveryCommands(view),
        };
        return new StartJob(job, ReasonId.StartAsReadOnly);
    }

    private static Decision? HandleDcsOutage(NodeView view)
    {
        if (!view.IsDcsUnavailable() || FailsafePolicy.GetUpstreamWithoutLeaderKey(view) is not null)
        {
            return null;
        }

        // A standby ignores synchronized_standby_slots, so its slots would send commits that a successor lacks.
        var mayServeReads = view.State.Server.WasFencedDuringDcsOutage && !view.State.Server.HasWaitingFailoverSlot;
        if (!mayServeReads || GetRecentStartFailure(view) is not null)
        {
            return new Wait(ReasonId.DcsUnavailable);
        }

        // A standby without an upstream can serve read-only clients until the DCS is back.
        var job = new JobSpec.StartReplica(Follow: null, view.Settings.PgCtlTimeout, "starting after demotion");
        return new StartJob(job, ReasonId.StartDuringDcsOutage);
    }

    private static Decision? BackOffAfterFailedStart(NodeView view)
    {
        if (GetRecentStartFailure(view) is not { } failure)
        {
            return null;
        }

        var reason = new Reason(ReasonId.StartFailedBackoff, new Facts { RawError = failure.Detail });
        return new Wait(reason, failure.At + view.Settings.LoopWait);
    }

    private static Decision? StartAsReplica(NodeView view)
    {
        var upstream = view.GetUpstream() ?? FailsafePolicy.GetUpstreamWithoutLeaderKey(view);
        var expectedDirectory = view.HasLease() ? view.GetExpectedDirectory() : default;
        if (IsRequestedRestart(view))
        {
            var restart = new JobSpec.StartReplica(
                upstream,
                JobDecisions.GetStartTimeout(view),
                JobSpec.Restart,
                expectedDirectory
            )
            {
                Purpose = JobPurpose.Restart,
            };
            return new StartJob(restart, ReasonId.RestartStarting);
        }

        var start = new JobSpec.StartReplica(
            upstream,
            view.Settings.PgCtlTimeout,
            JobDecisions.GetStandbyStartLabel(view),
            expectedDirectory
        )
        {
            SkipsRecoveryCommands = PromotionDeadline.SkipsRecoveryCommands(view),
        };
        return new StartJob(start, view.IsStandbyLeader() ? ReasonId.StartAsStandbyLeader : ReasonId.StartAsReplica);
    }

    /// <summary>Returns whether this node holds the lease and its server was a primary when it stopped.</summary>
    private static bool IsLeaderWithStoppedPrimary(NodeView view) =>
        view.HasLease() && view.Settings.Standby is null && view.Directory() is { WasPrimary: true };

    private static bool IsRequestedRestart(NodeView view) => view.State.Procedure is Restart;

    private static StartFailure? GetRecentStartFailure(NodeView view) =>
        view.State.Server.LastStartFailure is { } failure && view.IsBackingOff(failure.At) ? failure : null;
}
