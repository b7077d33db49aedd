using System.Collections.Immutable;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>A permanent logical slot that was lost, so that the primary had to create it again.</summary>
/// <param name="Member">The primary that recreated the slot.</param>
/// <param name="At">When the primary found the slot missing, in ISO 8601 format.</param>
public sealed record RecreatedSlot(string Name, NodeName Member, string At);

/// <summary>
/// The <c>/haagent/recreated_slots</c> key, which lists the logical slots that were lost and recreated. A slot stays in
/// the list until an operator acknowledges the loss.
/// </summary>
public sealed record RecreatedSlots(ImmutableArray<RecreatedSlot> Slots, DcsVersion Version)
{
    public static readonly RecreatedSlots None = new([], DcsVersion.Absent);

    public bool Contains(string name) => Slots.Any(slot => slot.Name == name);
}
