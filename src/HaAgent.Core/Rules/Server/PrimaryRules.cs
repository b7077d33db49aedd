using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Handover;
using HaAgent.Core.Rules.WriteFaults;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Server;

/// <summary>
/// Rules for a node whose server runs as primary. The fencing and renewal rules run first and have already allowed the
/// server to keep running.
/// </summary>
internal static class PrimaryRules
{
    public static readonly ImmutableArray<Rule> All =
    [
        new(
            "P05",
            "Remain primary without a lease while all members confirm this leader in failsafe mode.",
            ContinueInFailsafeMode
        ),
        new("P10", "Wait while the DCS is unavailable.", WaitForDcs),
        Rule.Automatic(
            "P20",
            "Fence a primary without the lock if the cluster has reached a newer timeline.",
            FenceIfTimelineIsBehind
        ),
        Rule.Automatic(
            "P25",
            "Fence a primary without the lock if the record of early takeovers has an unknown version.",
            FenceIfTakeoverIsUnknown
        ),
        new("P30", "Try to acquire the leader lock if it is free.", AcquireFreeLock),
        Rule.Automatic(
            "P35",
            "Wait until the leader lock is confirmed after an agent restart or a pause.",
            WaitForLockConfirmation
        ),
        new(
            "U50",
            "During a pause, leave a primary running even though it does not hold the lock.",
            ContinueWithoutLock
        ),
        Rule.Automatic(
            "P36",
            "Demote the primary if the cluster has been configured as a standby cluster.",
            DemoteInStandbyCluster
        ),
        .. SwitchoverRules.ForPrimary,
        WriteFaultRules.Report,
        new("P90", "Continue as the leader.", ContinueAsLeader),
    ];

    private static Decision? ContinueInFailsafeMode(NodeView view)
    {
        if (view.Authority is not WriteAuthority.FailsafePromises)
        {
            return null;
        }

        // If the last failsafe request failed, pass the deadline. The message then reports that failure instead of
        // claiming that all members are accessible.
        var facts = view.State.Failsafe.HasLastRequestFailed ? new Facts { Deadline = view.Authority.Until } : default;
        var reason = new Reason(ReasonId.FailsafeActive, facts);
        if (view.IsDcsUnavailable())
        {
            return new Wait(reason);
        }

        // If the DCS is back and the lock is free, wait until the next attempt is due. Rule P30 then acquires the lock.
        return view.IsLeaderless() && !view.IsRenewalDue() ? new Wait(reason, view.State.Leadership.RenewAt) : null;
    }

    private static Decision? WaitForDcs(NodeView view) =>
        view.IsDcsUnavailable() ? new Wait(ReasonId.DcsUnavailable) : null;

    private static Decision? FenceIfTimelineIsBehind(NodeView view)
    {
        // After an agent restart or a pause, a primary may find the lock free. It must not take the lock if another
        // member has been promoted in the meantime.
        if (view.Cluster is not { Leader: null } cluster)
        {
            return null;
        }

        var newest = Timeline.Max(cluster.HistoryTimeline, RememberedTimelines.GetNewest(view));
        if (!view.Timeline().IsKnown || view.Timeline() >= newest)
        {
            return null;
        }

        var facts = new Facts { LocalTimeline = view.Timeline(), OtherTimeline = newest };
        return new Fence(view.At, new Reason(ReasonId.TimelineBehind, facts));
    }

    private static Decision? FenceIfTakeoverIsUnknown(NodeView view)
    {
        // Only this key shows that a standby has taken over and has lost the lock again. Members that have given a
        // failsafe promise cannot have done so.
        if (!view.IsLeaderless() || view.Authority is WriteAuthority.FailsafePromises)
        {
            return null;
        }

        return view.Cluster?.FindNewer(DcsRecord.Deposed) is { } newer
            ? new Fence(view.At, NewerRecords.ToReason(newer))
            : null;
    }

    private static Decision? AcquireFreeLock(NodeView view)
    {
        // This rule creates the leader key only if it is missing. If the key already has this node's name, rule L30
        // renews it.
        return view.IsLeaderless() && view.IsRenewalDue() ? new AcquireLock(ReasonId.AcquiringAsPrimary) : null;
    }

    private static Decision? WaitForLockConfirmation(NodeView view)
    {
        if (view.State.Leadership.Authority is not WriteAuthority.Provisional)
        {
            return null;
        }

        return new Wait(ReasonId.ConfirmingLock, view.State.Leadership.RenewAt);
    }

    private static Decision? ContinueWithoutLock(NodeView view)
    {
        if (view.HasLeaderKey())
        {
            return null;
        }

        // This point is reached only during a pause, because otherwise this primary would have been fenced. Either
        // another member holds the lock, or the last attempt to acquire the lock has just failed.
        return new Wait(ReasonId.PausePrimaryWithoutLock, view.IsLeaderless() ? view.State.Leadership.RenewAt : null);
    }

    private static Decision? DemoteInStandbyCluster(NodeView view)
    {
        if (view.GetRemotePrimary() is not { } remote || !view.HasLease() || !view.IsPrimary())
        {
            return null;
        }

        // The remote primary may already accept writes, so this server must stop. Use a clean shutdown, which first
        // sends all acknowledged commits to the servers that stream from this one.
        var reason = new Reason(ReasonId.DemotingInStandbyCluster, new Facts { Node = remote.Name });
        return new StartJob(new JobSpec.StopForDemotion(), reason);
    }

    private static Decision? ContinueAsLeader(NodeView view) => new Wait(ReasonId.Leading);
}
