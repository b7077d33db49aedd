using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Handover;
using HaAgent.Core.Rules.Sync;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Server;

/// <summary>
/// Rules for an agent that has been asked to exit: hand over the leader lock, stop PostgreSQL, and exit.
/// </summary>
internal static class ShutdownRules
{
    public static readonly ImmutableArray<Rule> All =
    [
        new("Z10", "During a pause, exit and leave PostgreSQL and the leader lock as they are.", ExitIfPaused),
        new("Z20", "Shut down the primary in order to hand over the leader lock.", StopPrimary),
        new("Z22", "Send the members the WAL that they lack if the primary is already stopped.", SendMissingWal),
        new("Z25", "Release the leader lock if there is no running primary to hand over.", ReleaseUnusedLock),
        new("Z28", "Wait to be removed from the synchronous standbys before stopping.", WaitForSyncRelease),
        new("Z30", "Stop PostgreSQL.", StopServer),
        .. HandoverRules.All,
        new("Z82", "Delete the initialize key of an unfinished bootstrap.", AbandonBootstrap),
        new("Z90", "Exit when PostgreSQL has stopped.", ExitWhenStopped),
    ];

    private static Decision? ExitIfPaused(NodeView view)
    {
        // A switchover in progress must finish first. Otherwise this node would keep the lock with a stopped server.
        return view.IsPaused() && !view.IsConfirmingSwitchover()
            ? new Exit(0, StopFirst: false, ReasonId.ShutdownInPause)
            : null;
    }

    private static Decision? StopPrimary(NodeView view)
    {
        if (!view.IsPrimary() || !view.HasLease() || view.State.Procedure is Switchover)
        {
            return null;
        }

        var job = new JobSpec.StopForHandover(
            NodeName.None,
            ForShutdown: true,
            IsManualFailover: false,
            DcsVersion.Absent
        )
        {
            // The agent cannot send WAL to a Patroni member, which also ignores the record of a clean stop.
            KeepsLastWalSender = view.Cluster?.Members.All(member => member.RunsHaAgent) != true,
        };
        return new StartJob(job, ReasonId.ShutdownStoppingPrimary)
        {
            NewProcedure = new Switchover(NodeName.None, ForShutdown: true),
        };
    }

    // The agent may be asked to exit in the middle of a restart, or after a crash.
    private static Decision? SendMissingWal(NodeView view)
    {
        var isStoppedPrimary = !view.IsRunning() && MissingWal.IsCurrentPrimary(view);
        if (!isStoppedPrimary || view.IsConfirmingSwitchover() || view.State.WriteHealth.HasFault)
        {
            return null;
        }

        if (view.Directory()?.WalEnd is not { } walEnd)
        {
            return new Wait(ReasonId.ReadingWalEnd);
        }

        var end = MissingWal.GetShutdownCheckpoint(view) is null ? MissingWal.GetFinalWal(view)?.Final : walEnd;
        var members = Candidates.GetFailoverTargets(view);
        return MissingWal.SendAfterShutdown(view, members, end ?? WalPosition.Unknown, MissingWal.GetStopTime(view));
    }

    private static Decision? ReleaseUnusedLock(NodeView view)
    {
        var isUnpromotedReplica = view.IsReplica() && !view.MayBeWritable() && !view.State.Server.IsPromotionIssued;
        var isStoppedWithoutHandover = !view.IsRunning() && !view.IsConfirmingSwitchover();
        if (!view.HoldsLock() || !(isUnpromotedReplica || isStoppedWithoutHandover))
        {
            return null;
        }

        return MissingWal.ReleaseAfterStop(view, TimeSpan.MaxValue, ReasonId.ShutdownReleasingLock);
    }

    private static Decision? WaitForSyncRelease(NodeView view) =>
        view.State.Procedure is Switchover ? null : SyncRelease.WaitIfSynchronous(view);

    private static Decision? StopServer(NodeView view)
    {
        if (!view.IsRunning() || view.State.Procedure is Switchover)
        {
            return null;
        }

        var hasBootstrapFailed = view.State.Procedure is Bootstrap { Step: BootstrapStep.Failed };
        return new StartJob(
            new JobSpec.Stop("shutdown", Immediate: hasBootstrapFailed) { Purpose = JobPurpose.AgentExit },
            ReasonId.ShutdownStoppingServer
        );
    }

    private static Decision? AbandonBootstrap(NodeView view) =>
        view.State.Procedure is Bootstrap && view.Cluster is { Initialize: "" }
            ? new DeleteInitializeKey(ReasonId.BootstrapAbandoned)
            : null;

    private static Decision? ExitWhenStopped(NodeView view) =>
        view.IsRunning()
            ? new Wait(ReasonId.WaitingForServerExit)
            : new Exit(0, StopFirst: false, ReasonId.ShutdownComplete);
}
