using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Failsafe;
using HaAgent.Core.Rules.Jobs;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.Rules.Sync;
using HaAgent.Core.State.Server;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Restarts;

/// <summary>
/// Rules for a restart that an operator has requested. These rules stop the server. Outside a pause,
/// <c>StoppedServerRules</c> starts the server again, with all the checks that precede a start.
/// </summary>
internal static class RestartRules
{
    public static readonly ImmutableArray<Rule> All =
    [
        new("O18", "Wait to be removed from the synchronous standbys before the restart.", WaitForSyncRelease),
        new("O20", "Stop PostgreSQL for the restart.", StopServer),
        new("O30", "During a pause, start PostgreSQL again to complete the restart.", StartServerIfPaused),
    ];

    private static Decision? WaitForSyncRelease(NodeView view) =>
        view.State.Procedure is Restart { IsStopped: false } ? SyncRelease.WaitIfSynchronous(view) : null;

    private static Decision? StopServer(NodeView view)
    {
        if (view.State.Procedure is not Restart { IsStopped: false } || view.Guard.HasFired)
        {
            return null;
        }

        if (!view.IsRunning() || view.Directory() is null)
        {
            return null;
        }

        var timeout = view.IsPrimary() ? JobDecisions.GetStopTimeout(view) : null;
        return new StartJob(
            new JobSpec.StopForRestart(Checkpoint: view.IsPrimary(), timeout),
            ReasonId.RestartStopping
        );
    }

    private static Decision? StartServerIfPaused(NodeView view)
    {
        if (view.State.Procedure is not Restart { IsStopped: true } restart || !view.IsPaused())
        {
            return null;
        }

        if (view.IsRunning() || !view.CanBeStarted() || view.Guard.HasFired)
        {
            return null;
        }

        if (restart.AsPrimary && view.HasLease())
        {
            return JobDecisions.StartPrimary(
                view,
                JobDecisions.GetStartTimeout(view),
                JobSpec.Restart,
                ReasonId.RestartStarting,
                JobPurpose.Restart
            );
        }

        // A primary that has lost its lease starts as a standby. That is safe, and the server can be promoted later.
        // While the DCS is unavailable, do not start the server yet, because the lease might turn out to be valid.
        if (restart.AsPrimary && view.IsDcsUnavailable())
        {
            return null;
        }

        var upstream = view.GetUpstream() ?? FailsafePolicy.GetUpstreamWithoutLeaderKey(view);
        return new StartJob(
            new JobSpec.StartReplica(upstream, JobDecisions.GetStartTimeout(view), JobSpec.Restart)
            {
                Purpose = JobPurpose.Restart,
            },
            ReasonId.RestartStarting
        );
    }
}
