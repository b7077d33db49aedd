using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.EarlyTakeover;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Jobs;
using HaAgent.Core.Rules.Promotion;
using HaAgent.Core.Rules.Repair;
using HaAgent.Core.Rules.Sync;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Server;

/// <summary>
/// Rules for a node whose server runs in recovery: promote the server, follow the leader, or take part in the election.
/// </summary>
internal static class ReplicaRules
{
    public static readonly ImmutableArray<Rule> All =
    [
        .. PromotionRules.All,
        new("R25", "Wait while the DCS is unavailable.", WaitForDcs),
        new("R27", "After a boot, poll the other members until one confirms etcd's only voter.", BootWait.PollIfDue),
        Rule.Automatic(
            "R30",
            "Stay ready to take over while a switchover or failover request names this node.",
            WaitForHandover
        ),
        .. RepairRules.ForRunningReplica,
        StuckReplayRules.RestartAtUnusableRecord,
        Rule.Automatic(
            "R33",
            "Keep diverged data that may be newer than the leader's until an operator reinitializes it.",
            KeepNewerHistory
        ),
        Rule.Automatic("R34", "Wait while the replica has diverged and is not being repaired.", WaitWhileDiverged),
        Rule.Automatic(
            "R36",
            "Wait to be removed from the synchronous standbys before restarting to copy logical slots.",
            WaitForSyncRelease
        ),
        Rule.Automatic(
            "R38",
            "Stop PostgreSQL and copy missing permanent logical slots from the leader.",
            CopyLogicalSlots
        ),
        EarlyTakeoverRules.TakeOver,
        new("R40", "Follow the leader.", FollowLeader),
        .. ElectionRules.All,
    ];

    internal static Decision? WaitForDcs(NodeView view) =>
        view.IsDcsUnavailable() ? new Wait(ReasonId.DcsUnavailable) : null;

    private static Decision? WaitForHandover(NodeView view)
    {
        if (!view.HasOtherLeader() || !view.IsRequestedCandidate() || view.HasDiverged())
        {
            return null;
        }

        // Waiting here keeps the later rules from starting a job, which would delay the takeover.
        return new Wait(new Reason(ReasonId.ReadyToTakeOver, new Facts { Node = view.LeaderName() }));
    }

    private static Decision? KeepNewerHistory(NodeView view)
    {
        if (!view.HasOtherLeader() || !view.HasDiverged() || !view.HasNewerHistory())
        {
            return null;
        }

        return new Wait(new Reason(ReasonId.NewerHistoryKept, new Facts { LocalTimeline = view.Timeline() }));
    }

    private static Decision? WaitWhileDiverged(NodeView view)
    {
        if (!view.HasOtherLeader() || !view.HasDiverged())
        {
            return null;
        }

        if (NewerRecords.Check(view) is { } tooNew)
        {
            return new Wait(tooNew);
        }

        var hasRewindFailed = view.State.Divergence.State == RewindState.Failed && !view.HasTimelineCollision();
        var reasonWithoutRepair = hasRewindFailed ? ReasonId.RewindFailed : ReasonId.DivergedNeedsReinit;
        var reasonId = RepairRules.IsRepairAllowed(view) ? ReasonId.RewindNeeded : reasonWithoutRepair;
        return new Wait(new Reason(reasonId, new Facts { Node = view.LeaderName(), LocalTimeline = view.Timeline() }));
    }

    private static Decision? WaitForSyncRelease(NodeView view) =>
        WantedSlots.GetSlotsToCopy(view).IsEmpty ? null : SyncRelease.WaitIfSynchronous(view);

    private static Decision? CopyLogicalSlots(NodeView view)
    {
        var slots = WantedSlots.GetSlotsToCopy(view);
        if (slots.IsEmpty || view.GetLeaderUpstream() is not { } leader)
        {
            return null;
        }

        // The job stops the server because PostgreSQL reads slot files only at startup.
        var slotNames = string.Join(", ", slots.Select(slot => slot.Name));
        var reason = new Reason(ReasonId.LogicalSlotsMissing, new Facts { Text = slotNames });
        return JobDecisions.StartRepair(view, new JobSpec.CopySlots(leader, slots), reason);
    }

    private static Decision? FollowLeader(NodeView view)
    {
        if (!view.HasOtherLeader())
        {
            return null;
        }

        if (view.GetUpstream() is { IsTemporary: true } replica)
        {
            return new Wait(new Reason(ReasonId.CatchingUpFromReplica, new Facts { Node = replica.Name }));
        }

        var isFollowing = view.IsPaused() || view.IsLeaderStillReplaying() || view.GetUpstream() is not null;
        var reasonId = isFollowing ? ReasonId.Following : ReasonId.NotStreaming;
        var reason = new Reason(reasonId, new Facts { Node = view.LeaderName() });
        return new Wait(reason, WantedSlots.GetCopyDeadline(view));
    }
}
