using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>Keeps <c>/history</c> and <c>/haagent/timelines</c> consistent with the leader's timeline.</summary>
/// <remarks>
/// A node writes these keys only if the DCS shows it as the leader. A valid local lease is not enough: if the DCS
/// dropped the lease early, the node and its successor would keep overwriting each other's history.
/// </remarks>
internal static class HistoryTask
{
    public static HousekeepingTask? GetIfDue(NodeView view) =>
        view.HasLease() && view.Job is null && view.Sql() is { InRecovery: false, Timeline: var timeline }
            ? GetWriteIfOutdated(view, timeline)
            : null;

    /// <summary>
    /// Returns the history write, if any, that must happen before a handover releases the leader lock. An agent that
    /// stops right after a promotion may not have written the history yet. A replica needs the history before the
    /// election, to check whether it has WAL on the old timeline beyond the switch point.
    /// </summary>
    public static HousekeepingTask.WriteHistory? GetIfDueBeforeRelease(NodeView view) =>
        view.State.Procedure is Switchover { Step: SwitchoverStep.Confirming, Timeline: var timeline }
            ? GetWriteIfOutdated(view, timeline)
            : null;

    private static HousekeepingTask.WriteHistory? GetWriteIfOutdated(NodeView view, Timeline timeline)
    {
        if (!timeline.IsKnown || !view.HasLeaderKey() || view.Cluster is not { } cluster)
        {
            return null;
        }

        var stored = cluster.History ?? [];
        var skipsTimelines = cluster.FindNewer(DcsRecord.Timelines) is not null;
        var isCurrent =
            timeline.Value == 1
                ? stored.IsEmpty
                : !stored.IsEmpty
                    && stored[^1].NewLeader is not null
                    && cluster.HistoryTimeline == timeline
                    && (skipsTimelines || cluster.Timelines.Highest >= timeline);
        var needsRepair =
            cluster.IsUnreadable(DcsRecord.History) || (!skipsTimelines && cluster.IsUnreadable(DcsRecord.Timelines));
        return isCurrent && !needsRepair ? null : new HousekeepingTask.WriteHistory(timeline, stored);
    }
}
