using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>Rules for a node that has a data directory but no running postmaster.</summary>
internal static class StoppedServer
{
    /// <summary>
    /// How many crashes soon after a start cause a failover. A single one may be due to a client or an operator.
    /// </summary>
    private const int CrashLoopThreshold = 2;

    public static readonly ImmutableArray<Rule> All =
    [
        new(
            "U10",
            "During a pause, start the previous primary as a replica after a switchover.",
            StartAfterPausedSwitchover
        ),
        new("U20", "During a pause, release the leader lock because PostgreSQL is not running.", ReleaseIfPaused),
        new("U25", "During a pause, leave PostgreSQL stopped.", WaitIfPaused),
        new("X10", "Release the leader lock if PostgreSQL failed to start.", ReleaseAfterFailedStart),
        Promotion.ReleaseAfterFailure,
        new(
            "X20",
            "Fail over to a healthy member if primary_start_timeout is 0 or the primary keeps crashing.",
            FailOverAfterCrash
        ),
        new("X40", "Start the leader's server as primary if it passes the write gate.", StartAsPrimary),
        new(
            "X45",
            "Start the leader's server as a standby if it was one, so that it can be promoted.",
            StartLeaderAsStandby
        ),
        new(
            "X50",
            "While the DCS is unavailable, start a fenced primary as read-only and leave any other server stopped.",
            HandleDcsOutage
        ),
        .. Repair.ForStoppedServer,
        new("X80", "Wait one loop_wait after a failed start.", BackOffAfterFailedStart),
        new("X90", "Start PostgreSQL as a replica.", StartAsReplica),
    ];

    private static Decision? StartAfterPausedSwitchover(NodeView view)
    {
        if (!view.Paused() || view.State.Operation is not Switchover { Step: SwitchoverStep.Released })
        {
            return null;
        }

        var job = new JobSpec.StartReplica(view.Upstream(), view.Settings.PgCtlTimeout, "starting after demotion");
        return new StartJob(job, ReasonId.PauseRestartReplica);
    }

    private static Decision? ReleaseIfPaused(NodeView view)
    {
        if (!view.Paused() || !view.HasKey())
        {
            return null;
        }

        return new ReleaseLease(Lsn.Unknown, view.Settings.LoopWait, ReasonId.PauseReleaseNotRunning);
    }

    private static Decision? WaitIfPaused(NodeView view) => view.Paused() ? new Wait(ReasonId.PauseNotRunning) : null;

    private static Decision? ReleaseAfterFailedStart(NodeView view)
    {
        if (!view.HasLease() || view.State.Server.StartFailed is not { } failure)
        {
            return null;
        }

        var reason = new Reason(ReasonId.StartFailedAsLeader, new Facts { Text = failure.Detail });
        return new ReleaseLease(Lsn.Unknown, view.Settings.LoopWait, reason);
    }

    private static Decision? FailOverAfterCrash(NodeView view)
    {
        var prefersFailover =
            view.Settings.PrimaryStartTimeout == TimeSpan.Zero || view.State.Server.ShortLives >= CrashLoopThreshold;
        if (!IsLeaderWithStoppedPrimary(view) || IsRequestedRestart(view) || !prefersFailover)
        {
            return null;
        }

        var candidates = Candidates.Successors(view);
        if (Candidates.Ask(view, candidates, since: default, ReasonId.CrashYield) is { } poll)
        {
            return poll;
        }

        return Candidates.Able(view, candidates, Lsn.Unknown).IsEmpty
            ? null
            : new ReleaseLease(Lsn.Unknown, view.Settings.Ttl, ReasonId.CrashYield);
    }

    private static Decision? StartAsPrimary(NodeView view)
    {
        if (!IsLeaderWithStoppedPrimary(view))
        {
            return null;
        }

        return IsRequestedRestart(view)
            ? Begin.Primary(view, Begin.StartTimeout(view), JobSpec.Restart, ReasonId.RestartStarts)
            : Begin.Primary(view, Begin.StartTimeout(view), "starting primary after failure", ReasonId.CrashRestart);
    }

    private static Decision? StartLeaderAsStandby(NodeView view)
    {
        if (!view.HasLease() || view.Settings.Standby is not null || view.Directory() is not { HasStandbySignal: true })
        {
            return null;
        }

        var job = new JobSpec.StartReplica(
            Follow: null,
            view.Settings.PgCtlTimeout,
            "restarting after failure",
            view.LedFrom()
        );
        return new StartJob(job, ReasonId.StartAsReadOnly);
    }

    private static Decision? HandleDcsOutage(NodeView view)
    {
        if (!view.StoreIsSilent())
        {
            return null;
        }

        if (!view.State.Server.WasFencedInSilence || GetRecentStartFailure(view) is not null)
        {
            return new Wait(ReasonId.StoreSilent);
        }

        // A standby without an upstream can serve read-only clients until the DCS is back.
        var job = new JobSpec.StartReplica(Follow: null, view.Settings.PgCtlTimeout, "starting after demotion");
        return new StartJob(job, ReasonId.StartAfterSilence);
    }

    private static Decision? BackOffAfterFailedStart(NodeView view)
    {
        if (GetRecentStartFailure(view) is not { } failure)
        {
            return null;
        }

        var reason = new Reason(ReasonId.StartFailedBackOff, new Facts { Text = failure.Detail });
        return new Wait(reason, failure.At + view.Settings.LoopWait);
    }

    private static Decision? StartAsReplica(NodeView view)
    {
        var expectedDirectory = view.HasLease() ? view.LedFrom() : default;
        if (IsRequestedRestart(view))
        {
            var restart = new JobSpec.StartReplica(
                view.Upstream(),
                Begin.StartTimeout(view),
                JobSpec.Restart,
                expectedDirectory
            );
            return new StartJob(restart, ReasonId.RestartStarts);
        }

        var start = new JobSpec.StartReplica(
            view.Upstream(),
            view.Settings.PgCtlTimeout,
            "restarting after failure",
            expectedDirectory
        );
        return new StartJob(
            start,
            view.LeadsStandbyCluster() ? ReasonId.StartAsStandbyLeader : ReasonId.StartAsReplica
        );
    }

    /// <summary>Returns whether this node holds the lease and its server was a primary when it stopped.</summary>
    private static bool IsLeaderWithStoppedPrimary(NodeView view) =>
        view.HasLease()
        && view.Settings.Standby is null
        && view.Directory()
            is {
                HasStandbySignal: false,
                HasBackupLabel: false,
                State: not (ControlState.ShutDownInRecovery or ControlState.InArchiveRecovery)
            };

    private static bool IsRequestedRestart(NodeView view) => view.State.Operation is Restart;

    private static StartFailure? GetRecentStartFailure(NodeView view) =>
        view.State.Server.StartFailed is { } failure && view.BackingOff(failure.At) ? failure : null;
}
