using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Rules;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Operations;

/// <summary>
/// Rules for an agent that has been asked to exit: hand over the leader lock, stop PostgreSQL, and exit.
/// </summary>
internal static class Shutdown
{
    public static readonly ImmutableArray<Rule> All =
    [
        new("Z10", "During a pause, exit and leave PostgreSQL and the leader lock as they are.", ExitIfPaused),
        new("Z20", "Shut down the primary in order to hand over the leader lock.", StopPrimary),
        new("Z25", "Release the leader lock at once if there is no primary to hand over.", ReleaseUnusedLock),
        new("Z28", "Wait to be removed from the synchronous standbys before stopping.", WaitForSyncRelease),
        new("Z30", "Stop PostgreSQL.", StopServer),
        .. HandoverRules.All,
        new("Z82", "Delete the initialize key of an unfinished bootstrap.", AbandonBootstrap),
        new("Z90", "Exit when PostgreSQL has stopped.", ExitWhenStopped),
    ];

    private static Decision? ExitIfPaused(NodeView view)
    {
        // A switchover in progress must finish first. Otherwise this node would keep the lock with a stopped server.
        return view.Paused() && !IsHandingOver(view) ? new Exit(0, StopFirst: false, ReasonId.EndPaused) : null;
    }

    private static Decision? StopPrimary(NodeView view)
    {
        if (!view.IsPrimary() || !view.HasLease() || view.State.Operation is Switchover)
        {
            return null;
        }

        var job = new JobSpec.StopForHandOver(NodeName.Nobody, ForShutdown: true, Manual: false, DcsVersion.Absent);
        return new StartJob(job, ReasonId.EndStopPrimary)
        {
            Begins = new Switchover(NodeName.Nobody, ForShutdown: true),
        };
    }

    private static Decision? ReleaseUnusedLock(NodeView view)
    {
        var isUnpromotedReplica = view.IsReplica() && !view.MayBeWritable() && !view.State.Server.IsPromotionIssued;
        var isStoppedWithoutHandover = !view.Running() && !IsHandingOver(view);
        if (!view.HoldsLock() || !(isUnpromotedReplica || isStoppedWithoutHandover))
        {
            return null;
        }

        return new ReleaseLease(Lsn.Unknown, TimeSpan.MaxValue, ReasonId.EndRelease);
    }

    private static Decision? WaitForSyncRelease(NodeView view) =>
        view.State.Operation is Switchover ? null : SyncRelease.WaitIfSynchronous(view);

    private static Decision? StopServer(NodeView view)
    {
        if (!view.Running() || view.State.Operation is Switchover)
        {
            return null;
        }

        var hasBootstrapFailed = view.State.Operation is Bootstrap { Step: BootstrapStep.Failed };
        return new StartJob(new JobSpec.Stop("shutdown", AtOnce: hasBootstrapFailed), ReasonId.EndStopReplica);
    }

    private static Decision? AbandonBootstrap(NodeView view) =>
        view.State.Operation is Bootstrap && view.Cluster is { Initialize: "" }
            ? new DeleteInitialize(ReasonId.ClaimVoid)
            : null;

    private static Decision? ExitWhenStopped(NodeView view) =>
        view.Running() ? new Wait(ReasonId.HandOverAwaitExit) : new Exit(0, StopFirst: false, ReasonId.End);

    private static bool IsHandingOver(NodeView view) =>
        view.State.Operation is Switchover { Step: SwitchoverStep.Confirming };
}
