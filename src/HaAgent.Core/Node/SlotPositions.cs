using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Node;

/// <summary>Computes slot positions: the LSN before which the consumer of a slot no longer needs WAL.</summary>
internal static class SlotPositions
{
    /// <summary>
    /// Returns the slot positions that the leader publishes in <c>/status</c>, by slot name. The result includes the
    /// leader's current WAL position under the leader's own slot name. If <c>member_slots_ttl</c> is 0, only the
    /// permanent slots are returned.
    /// </summary>
    public static IEnumerable<KeyValuePair<string, Lsn>> GetPublished(NodeView view, SqlReading.Answered sql)
    {
        var ownSlotName = view.Self.ToSlotName();
        var positions = sql
            .Slots.Where(slot => slot.Name != ownSlotName && !slot.IsFailover)
            .Where(slot => slot.IsPhysical || view.Settings.PermanentSlots.Any(slot.Matches))
            .Select(slot => KeyValuePair.Create(slot.Name, slot.Position))
            .Where(slot => slot.Value.IsKnown)
            .Concat(GetLostLogicalSlots(view, sql))
            .Append(KeyValuePair.Create(ownSlotName, sql.Position));
        return view.Settings.MemberSlotsTtl > TimeSpan.Zero
            ? positions
            : positions.Where(slot => view.Settings.PermanentSlots.Any(permanent => permanent.Name == slot.Key));
    }

    /// <summary>
    /// Returns the last published position of each permanent logical slot that is missing on the server. That position
    /// must stay published, because it is the only evidence that the slot was lost rather than never created.
    /// </summary>
    private static IEnumerable<KeyValuePair<string, Lsn>> GetLostLogicalSlots(NodeView view, SqlReading.Answered sql) =>
        from wanted in view.Settings.PermanentSlots
        where
            !wanted.IsPhysical
            && wanted.Name != view.Self.ToSlotName()
            && !sql.Slots.Any(slot => slot.Name == wanted.Name)
        let last = view.Cluster?.Status.Slots.GetValueOrDefault(wanted.Name) ?? Lsn.Unknown
        where last.IsKnown
        select KeyValuePair.Create(wanted.Name, last);

    /// <summary>Caps a slot position at the local replay LSN on a standby, or at the flush LSN on a primary.</summary>
    public static Lsn LimitToLocalWal(SqlReading.Answered sql, Lsn position) =>
        Lsn.Min(position, sql.InRecovery ? sql.Replayed : sql.Flushed);
}
