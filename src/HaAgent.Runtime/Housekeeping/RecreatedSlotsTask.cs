using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>
/// On the leader, overwrites an unreadable <c>/haagent/recreated_slots</c> key with the key's last valid value. That
/// key lists the logical slots that were lost and had to be recreated.
/// </summary>
internal static class RecreatedSlotsTask
{
    public static HousekeepingTask? GetIfDue(NodeView view)
    {
        if (!view.HasLease() || !view.HasLeaderKey() || view.Cluster is not { RecreatedSlots: var lastGood } cluster)
        {
            return null;
        }

        return cluster.IsUnreadable(DcsRecord.RecreatedSlots)
            ? new HousekeepingTask.RepairRecreatedSlotsRecord(
                RecreatedSlotsRecord.Write(lastGood.Slots),
                lastGood.Version
            )
            : null;
    }
}
