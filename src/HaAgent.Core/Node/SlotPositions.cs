using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <summary>How far the users of slots are: they need nothing any more that comes before.</summary>
internal static class SlotPositions
{
    /// <summary>What a leader tells the others of its slots, by name. Its own name is among them: it needs nothing before its last byte.</summary>
    public static IEnumerable<KeyValuePair<string, Lsn>> ToPublish(NodeView v, SqlReading.Answered sql)
    {
        var own = v.Self.SlotName();
        var positions = sql
            .Slots.Where(slot =>
                slot.Name != own && (slot.IsPhysical || v.Settings.PermanentSlots.Any(slot.Is)) && !slot.IsFailover
            )
            .Select(slot => KeyValuePair.Create(slot.Name, slot.IsPhysical ? slot.Restart : slot.ConfirmedFlush))
            .Where(slot => slot.Value.IsKnown)
            .Concat(OfLostLogicalSlots(v, sql))
            .Append(KeyValuePair.Create(own, sql.Position));
        return v.Settings.MemberSlotsTtl > TimeSpan.Zero
            ? positions
            : positions.Where(slot => v.Settings.PermanentSlots.Any(permanent => permanent.Name == slot.Key));
    }

    /// <summary>
    /// The last published position is the only evidence that a missing slot is lost, not new. So keep it.
    /// </summary>
    private static IEnumerable<KeyValuePair<string, Lsn>> OfLostLogicalSlots(NodeView v, SqlReading.Answered sql) =>
        from wanted in v.Settings.PermanentSlots
        where !wanted.IsPhysical && wanted.Name != v.Self.SlotName() && !sql.Slots.Any(slot => slot.Name == wanted.Name)
        let last = v.Cluster?.Status.Slots.GetValueOrDefault(wanted.Name) ?? Lsn.Unknown
        where last.IsKnown
        select KeyValuePair.Create(wanted.Name, last);

    /// <summary>No further than this server is itself.</summary>
    public static Lsn Here(SqlReading.Answered sql, Lsn passed) =>
        Lsn.Min(passed, sql.InRecovery ? sql.Replayed : sql.Flushed);
}
