using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>
/// Rules for a node whose server runs in recovery: promote it, follow the leader, or take part in the election.
/// </summary>
internal static class RunningReplica
{
    public static readonly ImmutableArray<Rule> All =
    [
        .. Promotion.All,
        new("R25", "Wait while the DCS is unavailable.", WaitForDcs),
        Rule.Automatic(
            "R30",
            "Stay ready to take over while a switchover or failover request names this node.",
            WaitForHandover
        ),
        .. Repair.ForRunningReplica,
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
        new("R40", "Follow the leader.", FollowLeader),
        .. Race.All,
    ];

    private static Decision? WaitForDcs(NodeView view) => view.StoreIsSilent() ? new Wait(ReasonId.StoreSilent) : null;

    private static Decision? WaitForHandover(NodeView view)
    {
        if (!view.LeaderIsAnother() || !view.RequestNamesMe() || view.HasLeftHistory())
        {
            return null;
        }

        // Keep the following rules from starting a job, which would delay the takeover.
        return new Wait(new Reason(ReasonId.AwaitingHandOver, new Facts { Node = view.LeaderName() }));
    }

    private static Decision? KeepNewerHistory(NodeView view)
    {
        if (!view.HasLeftHistory() || !view.HasNewerHistory())
        {
            return null;
        }

        return new Wait(new Reason(ReasonId.NewerHistoryKept, new Facts { MyTimeline = view.Timeline() }));
    }

    private static Decision? WaitWhileDiverged(NodeView view)
    {
        if (!view.LeaderIsAnother() || !view.HasLeftHistory())
        {
            return null;
        }

        var reasonId = Repair.IsAllowed(view) ? ReasonId.RewindNeeded : ReasonId.DivergedAndLeft;
        return new Wait(new Reason(reasonId, new Facts { Node = view.LeaderName(), MyTimeline = view.Timeline() }));
    }

    private static Decision? WaitForSyncRelease(NodeView view) =>
        WantedSlots.ToCopy(view).IsEmpty ? null : SyncRelease.WaitIfSynchronous(view);

    private static Decision? CopyLogicalSlots(NodeView view)
    {
        var slots = WantedSlots.ToCopy(view);
        if (slots.IsEmpty || view.LeaderUpstream() is not { } leader)
        {
            return null;
        }

        // The job stops the server because PostgreSQL reads slot files only at startup.
        var slotNames = string.Join(", ", slots.Select(slot => slot.Name));
        var reason = new Reason(ReasonId.LogicalSlotsMissing, new Facts { Text = slotNames });
        return Begin.Repair(view, new JobSpec.CopySlots(leader, slots), reason);
    }

    private static Decision? FollowLeader(NodeView view)
    {
        if (!view.LeaderIsAnother())
        {
            return null;
        }

        var reasonId = view.Paused() || view.Upstream() is not null ? ReasonId.Following : ReasonId.FollowingNobody;
        return new Wait(new Reason(reasonId, new Facts { Node = view.LeaderName() }));
    }
}
