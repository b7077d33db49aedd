using HaAgent.Core.Cluster;
using HaAgent.Core.Node;

namespace HaAgent.Core.Upkeep;

/// <summary>The leader replaces an unreadable <c>haagent/recreated_slots</c> with the last good value.</summary>
internal static class RecreatedSlotsDuty
{
    public static Duty? Due(NodeView v)
    {
        if (!v.HasLease() || !v.HasKey() || v.Cluster is not { RecreatedSlots: var lastGood } cluster)
        {
            return null;
        }

        return cluster.IsUnreadable(DcsRecord.RecreatedSlots)
            ? new Duty.RepairRecreatedSlots(RecreatedSlots.Write(lastGood.Slots), lastGood.Version)
            : null;
    }
}
