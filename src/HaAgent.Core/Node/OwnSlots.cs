using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;

namespace HaAgent.Core.Node;

/// <summary>Distinguishes the slots that the agent manages from those of other programs.</summary>
/// <remarks>
/// The DCS names only the present members and the present entries of <c>slots</c>, so the node record remembers the
/// former ones. Without a record, as after a migration, a slot that the DCS no longer names is another program's.
/// </remarks>
internal static class OwnSlots
{
    /// <summary>Returns whether the slot is, or was, that of a member or of an entry of <c>slots</c>.</summary>
    public static bool Contains(NodeView view, ClusterState cluster, SlotReading slot) =>
        GetAll(view, cluster).Any(slot.Matches);

    /// <summary>Returns the slots of the present and former members and entries of <c>slots</c>.</summary>
    public static IEnumerable<PermanentSlot> GetAll(NodeView view, ClusterState cluster) =>
        view.State.Data.Record.OwnSlots.Concat(GetNamed(view, cluster));

    /// <summary>Returns the new <see cref="NodeRecord.OwnSlots"/>; the same instance if nothing has changed.</summary>
    public static ImmutableList<PermanentSlot> Update(
        ImmutableList<PermanentSlot> recorded,
        NodeView view,
        ClusterState cluster
    )
    {
        // Forget a slot when it is gone, because another program may reuse its name. Only a probe can show that.
        var present = view.Sql()?.Slots.ToLookup(slot => slot.Name);
        var remaining = recorded.Where(own => present?[own.Name].Any(slot => slot.Matches(own)) != false);

        // A slot is recorded before it is created, so that a crash of the agent cannot leave it unrecorded.
        var updated = GetNamed(view, cluster).Union(remaining).OrderBy(own => own.Name, StringComparer.Ordinal);
        return updated.SequenceEqual(recorded) ? recorded : [.. updated];
    }

    /// <summary>Returns the slots that the DCS names now.</summary>
    public static IEnumerable<PermanentSlot> GetNamed(NodeView view, ClusterState cluster) =>
        view.Settings.UseSlots
            ? cluster.GetMemberSlotNames().Select(name => new PermanentSlot(name)).Concat(view.Settings.PermanentSlots)
            : [];
}
