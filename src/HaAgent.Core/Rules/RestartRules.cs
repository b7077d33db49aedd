using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>
/// Rules for a restart that an operator has requested. They stop the server. Outside a pause,
/// <see cref="StoppedServer"/> starts it again, with all the checks that precede a start.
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
        view.State.Operation is Restart { IsStopped: false } ? SyncRelease.WaitIfSynchronous(view) : null;

    private static Decision? StopServer(NodeView view)
    {
        if (view.State.Operation is not Restart { IsStopped: false } || view.Guard.Fired)
        {
            return null;
        }

        if (!view.Running() || view.Directory() is null)
        {
            return null;
        }

        var timeout = view.IsPrimary() ? Begin.GetStopTimeout(view) : null;
        return new StartJob(new JobSpec.StopForRestart(Checkpoint: view.IsPrimary(), timeout), ReasonId.RestartBegins);
    }

    private static Decision? StartServerIfPaused(NodeView view)
    {
        if (view.State.Operation is not Restart { IsStopped: true } restart || !view.Paused())
        {
            return null;
        }

        if (view.Running() || !view.MayBeStarted() || view.Guard.Fired)
        {
            return null;
        }

        if (restart.AsPrimary && view.HasLease())
        {
            return Begin.Primary(view, Begin.StartTimeout(view), JobSpec.Restart, ReasonId.RestartStarts);
        }

        // A primary that has lost its lease starts as a standby, which is safe and can be promoted later. That decision
        // is postponed while the DCS is unavailable.
        if (restart.AsPrimary && view.StoreIsSilent())
        {
            return null;
        }

        return new StartJob(
            new JobSpec.StartReplica(view.Upstream(), Begin.StartTimeout(view), JobSpec.Restart),
            ReasonId.RestartStarts
        );
    }
}
