using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;

namespace HaAgent.Core.Upkeep;

/// <summary>Keeps <c>/history</c> and <c>/haagent/timelines</c> consistent with the leader's timeline.</summary>
/// <remarks>
/// A node writes these keys only if the DCS shows it as the leader. A valid local lease is not enough: if the DCS
/// dropped the lease early, the node and its successor would keep overwriting each other's history.
/// </remarks>
internal static class HistoryDuty
{
    public static Duty? Due(NodeView v) =>
        v.HasLease() && v.Job is null && v.Sql() is { InRecovery: false, Timeline: var own } ? Missing(v, own) : null;

    /// <summary>
    /// Returns the write that is still missing when the leader lock is about to be released. An agent that stops right
    /// after a promotion may not have written the history yet, and replicas on the abandoned branch need it before the
    /// election.
    /// </summary>
    public static Duty.WriteHistory? DueBeforeRelease(NodeView v) =>
        v.State.Operation is Switchover { Step: SwitchoverStep.Confirming, Timeline: var own } ? Missing(v, own) : null;

    private static Duty.WriteHistory? Missing(NodeView v, Timeline own)
    {
        if (!own.IsKnown || !v.HasKey() || v.Cluster is not { } cluster)
        {
            return null;
        }

        var stored = cluster.History ?? [];
        var isThere =
            own.Value == 1
                ? stored.IsEmpty
                : !stored.IsEmpty
                    && stored[^1].NewLeader is not null
                    && cluster.ClusterTimeline == own
                    && cluster.Timelines.Highest >= own;
        var needsRepair = cluster.IsUnreadable(DcsRecord.History) || cluster.IsUnreadable(DcsRecord.Timelines);
        return isThere && !needsRepair ? null : new Duty.WriteHistory(own, stored);
    }
}
