using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Jobs;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.Rules.Sync;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Repair;

/// <summary>
/// Rules for <c>haagentctl reinit</c>: stop the server, remove the data directory, and create a new replica.
/// </summary>
/// <remarks>
/// The server is stopped and its data is removed only if the DCS shows another member as the running primary. The job
/// that removes the data first connects to that member to confirm its role (invariant S5 of
/// docs/develop/invariants.md).
/// </remarks>
internal static class ReinitializationRules
{
    public static readonly ImmutableArray<Rule> All =
    [
        new("O45", "Wait to be removed from the synchronous standbys before reinitializing.", WaitForSyncRelease),
        new("O50", "Stop the replica if another member is the running primary.", StopReplica),
        new("O60", "Remove the data directory if the leader is the only running primary.", RemoveDataDirectory),
        new("O65", "Keep the data directory until the leader is running as primary.", WaitForPrimary),
        new("O70", "Create the new replica.", CreateReplica),
    ];

    private static Decision? WaitForSyncRelease(NodeView view) => SyncRelease.WaitIfSynchronous(view);

    private static Decision? StopReplica(NodeView view)
    {
        var isRunningStandby = view.IsRunning() && !view.MayBeWritable();
        if (!CanProceed(view) || !isRunningStandby || view.GetRunningPrimary() is null)
        {
            return null;
        }

        var reason = new Reason(ReasonId.ReinitStopping, new Facts { Node = view.LeaderName() });
        var stop = new JobSpec.Stop(JobSpec.Reinitialize, Immediate: true) { Purpose = JobPurpose.Reinitialization };
        return new StartJob(stop, reason);
    }

    private static Decision? RemoveDataDirectory(NodeView view)
    {
        if (!CanProceed(view) || !HasDataToRemove(view) || view.GetRunningPrimary() is not { } primary)
        {
            return null;
        }

        var job = view.State.Procedure is Reinitialization { RequiresSameSystem: true }
            ? new JobSpec.Discard(DiscardReason.Requested, primary)
            : new JobSpec.Discard(DiscardReason.Requested, primary, view.Cluster?.Initialize ?? "");
        job = job with { ForceBaseBackup = view.State.Procedure is Reinitialization { FromLeader: true } };
        return RepairRules.WaitForOtherPrimary(view, primary)
            ?? JobDecisions.StartRepair(
                view,
                job,
                new Reason(ReasonId.ReinitRemovingData, new Facts { Node = primary.Name })
            );
    }

    private static Decision? WaitForPrimary(NodeView view)
    {
        if (!CanProceed(view) || !HasDataToRemove(view))
        {
            return null;
        }

        return new Wait(new Reason(ReasonId.ReinitAwaitsLeader, new Facts { Node = view.LeaderName() }));
    }

    private static Decision? CreateReplica(NodeView view)
    {
        var isDataRemoved = view.Postgres.Directory is DataDirectory.Empty && !view.IsRunning();
        if (!CanProceed(view) || !isDataRemoved || view.State.Procedure is not Reinitialization reinitialization)
        {
            return null;
        }

        return ReplicaPlanner.TryCreate(view, reinitialization.FromLeader, isRequested: true);
    }

    private static bool CanProceed(NodeView view) =>
        view.HasOtherLeader() && !view.Guard.HasFired && view.Cluster?.Operations.State.Hold is null;

    private static bool HasDataToRemove(NodeView view) =>
        !view.IsRunning() && view.Postgres.Directory is DataDirectory.Initialized or DataDirectory.Foreign;
}
