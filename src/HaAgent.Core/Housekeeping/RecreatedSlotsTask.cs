using HaAgent.Core.Cluster;
using HaAgent.Core.Node;

namespace HaAgent.Core.Housekeeping;

/// <summary>The leader replaces an unreadable <c>haagent/recreated_slots</c> with the last good value.</summary>
internal static class RecreatedSlotsTask
{
    public static HousekeepingTask? GetIfDue(NodeView view)
    {
        if (!view.HasLease() || !view.HasLeaderKey() || view.Cluster is not { RecreatedSlots: var lastGood } cluster)
        {
            return null;
        }

        return cluster.IsUnreadable(DcsRecord.RecreatedSlots)
            ? new HousekeepingTask.RepairRecreatedSlots(RecreatedSlots.Write(lastGood.Slots), lastGood.Version)
            : null;
    }
}
