using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;

namespace HaAgent.Core.Upkeep;

/// <summary>Keeps <c>/history</c>, and which timeline numbers are taken, in line with the leader's own timeline.</summary>
/// <remarks>
/// Only whom the store calls the leader writes: one that still counts on a lease that the store has dropped early would write over its
/// successor's line, and that one over its, for as long as both do.
/// </remarks>
internal static class HistoryDuty
{
    public static Duty? Due(NodeView v) =>
        v.HasLease() && v.Job is null && v.Sql() is { InRecovery: false, Timeline: var own } ? Missing(v, own) : null;

    /// <summary>
    /// Before the key is given away. An agent that is told to end right after a promotion may not have come to it yet, and a replica on the
    /// branch that the cluster has left must learn of that before it races.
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
        return isThere && !needsRepair ? null : new(own, stored);
    }
}
