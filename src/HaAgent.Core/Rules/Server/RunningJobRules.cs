using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Failsafe;
using HaAgent.Core.Rules.Promotion;
using HaAgent.Core.Rules.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Server;

/// <summary>Supervises a running job, such as a start, a stop, pg_rewind or a base backup.</summary>
internal static class RunningJobRules
{
    /// <summary>How long a source that has lost its role may send nothing.</summary>
    private static readonly TimeSpan LostSourceTimeout = TimeSpan.FromSeconds(10);

    public static readonly ImmutableArray<Rule> All =
    [
        new(
            "J20",
            "Let a job change the data directory only if another member is the running primary of this cluster.",
            GrantOrDenyPermission
        ),
        new("J40", "Cancel a job that is no longer needed.", CancelObsoleteJob),
        new(
            "J60",
            "Release the leader lock while the data directory is being rewound, removed or created.",
            ReleaseDuringRepair
        ),
        new("J90", "Wait for the job to finish.", WaitForJob),
    ];

    private static Decision? GrantOrDenyPermission(NodeView view)
    {
        if (view.Job is not { AwaitsPermission: true } job)
        {
            return null;
        }

        var isGranted = MayChangeDataDirectory(view, job);
        var reasonId = isGranted ? ReasonId.PermissionGranted : ReasonId.PermissionDenied;
        var primary = view.GetRunningPrimary()?.Name ?? view.LeaderName();
        return new RespondToPermissionRequest(job.Id, isGranted, new Reason(reasonId, new Facts { Node = primary }));
    }

    private static Decision? CancelObsoleteJob(NodeView view)
    {
        if (view.Job is not { IsCancelRequested: false } job)
        {
            return null;
        }

        return FindReasonToCancel(view, job) is { } reason ? new CancelJob(job.Id, reason) : null;
    }

    private static Decision? ReleaseDuringRepair(NodeView view)
    {
        if (!view.HoldsLock() || view.Job is not { Spec: JobSpec.Rewind or JobSpec.Discard or JobSpec.BaseBackup } job)
        {
            return null;
        }

        // This node can hold the lock during a repair only if the leader key was written by hand. Release the lock:
        // this node cannot lead, and the members with intact data would keep waiting for it.
        var reason = new Reason(ReasonId.LockHeldDuringRepair, new Facts { Text = job.Label });
        return new ReleaseLock(Lsn.Unknown, view.Settings.Ttl, reason);
    }

    private static Decision? WaitForJob(NodeView view)
    {
        if (view.Job is not { } job)
        {
            return null;
        }

        var lockHolder = view.HasLease() ? view.Self : NodeName.None;
        return new Wait(new Reason(ReasonId.JobRunning, new Facts { Text = job.Label, Node = lockHolder }));
    }

    private static Reason? FindReasonToCancel(NodeView view, JobView job)
    {
        switch (job.Spec)
        {
            case { IsCancelable: true } when view.State.IsShutdownRequested:
                return new Reason(ReasonId.ShutdownCancelsJob, new Facts { Text = job.Label });

            case { IsCancelable: true } when view.GetHold() is { StopsServers: true }:
                return ReasonId.Held;

            case JobSpec.StopForRestart when FailsafePolicy.MustCancelRestart(view):
                return ReasonId.DcsUnavailable;

            // Do not hold the lock while waiting for a script whose result no longer matters.
            case JobSpec.PrePromote script when PromotionRules.IsPrePromoteObsolete(view, script):
                return ReasonId.PrePromoteCanceled;

            case JobSpec.ReplayWal when PromotionRules.IsAbandoned(view):
                return ReasonId.ReplayCanceled;

            // This node began to bootstrap, probably because the DCS had lost its data, and now the DCS shows an
            // existing cluster. Continuing would create a second primary.
            case JobSpec.Bootstrap
            or JobSpec.BaseBackup when IsBootstrapSuperseded(view):
                return new Reason(
                    ReasonId.ClusterAlreadyExists,
                    new Facts { Node = view.LeaderName(), Text = view.Cluster?.Initialize }
                );

            // These jobs would keep this node out of the election.
            case JobSpec.CheckDivergence
            or JobSpec.ReceiveRemainingWal
            or JobSpec.CheckPromotion when view.IsLeaderless():
                return new Reason(ReasonId.JobCanceledForElection, new Facts { Text = job.Label });

            // The kernel of a frozen host keeps the connection open, and commits may be waiting for this member.
            case JobSpec.BaseBackup { Source: { } source } copy when IsSourceLost(view, source, copy.IsSourceLeader):
            case JobSpec.Rewind rewind when IsSourceLost(view, rewind.Leader, wasLeader: true):
                return new Reason(ReasonId.JobSourceLost, new Facts { Text = job.Label, Node = view.LeaderName() });

            default:
                return null;
        }
    }

    /// <summary>Returns whether a job's source has lost its role and sends nothing, and there is another one.</summary>
    private static bool IsSourceLost(NodeView view, Upstream source, bool wasLeader)
    {
        if (source.Remote is not null || view.Cluster is not { LeaderMember.IsRunning: true } cluster)
        {
            return false;
        }

        var hasLostRole = wasLeader
            ? cluster.LeaderName != source.Name
            : cluster.FindMember(source.Name) is not { IsRunning: true };
        return hasLostRole
            && view.Postgres.Stalls.Any(stall =>
                stall.Slot is null && stall.AwaitsSource && stall.Duration >= LostSourceTimeout
            );
    }

    private static bool IsBootstrapSuperseded(NodeView view) =>
        view.State.Procedure is Bootstrap && (view.HasOtherLeader() || view.Cluster is { HasValidInitialize: true });

    /// <summary>Returns whether the job is allowed to change the data directory.</summary>
    /// <remarks>
    /// Another member must be the running primary, and the cluster must have the same system identifier as the local
    /// data (invariant S5 of docs/develop/invariants.md). Data that might be newer than the leader's is removed only at
    /// an operator's request.
    /// </remarks>
    private static bool MayChangeDataDirectory(NodeView view, JobView job)
    {
        if (view.Cluster is not { } cluster || view.GetRunningPrimary() is not { } primary)
        {
            return false;
        }

        if (RepairPolicy.MustKeepData(view) && job.Spec is not JobSpec.Discard { Reason: DiscardReason.Requested })
        {
            return false;
        }

        // Deny a rewind if the leader has changed since the job started.
        if (job.Spec is JobSpec.Rewind rewind && rewind.Leader.Name != primary.Name)
        {
            return false;
        }

        var isDataOfCluster =
            view.Directory() is { } directory
            && (cluster.Initialize == directory.SystemIdentifier || IsReinitializingOldGeneration(view, job));
        return isDataOfCluster || IsReinitializingInvalidDirectory(view, job, cluster);
    }

    private static bool IsReinitializingOldGeneration(NodeView view, JobView job) =>
        job.Spec is JobSpec.Discard { Reason: DiscardReason.Requested }
        && (view.GetMissedGeneration() ?? view.GetRevokedGeneration()) is not null;

    /// <summary>
    /// Returns whether the data directory is incomplete or has no readable control file, and an operator has asked to
    /// replace the directory with a replica of this cluster.
    /// </summary>
    private static bool IsReinitializingInvalidDirectory(NodeView view, JobView job, ClusterState cluster) =>
        view.Postgres.Directory is DataDirectory.Foreign or DataDirectory.Initialized { IsUnfinished: true }
        && job.Spec is JobSpec.Discard discard
        && cluster.Initialize == discard.SystemIdentifier;
}
