using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Slots;

/// <summary>Finds the logical slots that have a consumer, and that a planned leader change would lose.</summary>
/// <remarks>
/// <see cref="RequiredSlots"/> covers the permanent slots. The leader does not choose its successor by any other slot,
/// so every candidate needs a copy.
/// </remarks>
public static class SlotsInUse
{
    /// <summary>Returns the leader's slots in use of which one of the candidates reports no copy.</summary>
    public static IEnumerable<PermanentSlot> FindUncopied(ClusterState cluster, IEnumerable<NodeName> candidates) =>
        from slot in cluster.LeaderMember?.SlotsInUse ?? []
        where candidates.Any(name => cluster.FindMember(name)?.Slots.Contains(slot.Name) != true)
        select slot;

    /// <summary>Returns why a switchover is refused, with the ways out; null if it would lose no slot in use.</summary>
    /// <returns>Sentences without the final period, the first of which begins in lower case.</returns>
    public static string? FindRefusal(ClusterState cluster, IEnumerable<NodeName> candidates)
    {
        var lost = FindUncopied(cluster, candidates).ToList();
        if (lost.Count == 0)
        {
            return null;
        }

        var names = string.Join(", ", lost.Select(slot => slot.Name));
        var options = lost.Select(slot => $"-s {ShellArguments.Quote($"slots.{slot.Name}={FormatEntry(slot)}")}");
        return $"a switchover would lose the logical slot {names}, which is in use. "
            + $"To make it permanent, run haagentctl edit-config {string.Join(' ', options)}, and wait for its copies. "
            + "Or accept the loss of unread changes with --allow-slot-loss";
    }

    /// <summary>Returns the value in <c>slots</c> that makes the slot permanent, as YAML.</summary>
    public static string FormatEntry(PermanentSlot slot)
    {
        var database = JsonText.Quote(slot.Database ?? "");
        var plugin = JsonText.Quote(slot.Plugin ?? "");
        return $"{{type: logical, database: {database}, plugin: {plugin}}}";
    }
}
