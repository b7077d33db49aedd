using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Slots;

/// <summary>
/// The permanent logical slots that the next primary should have, and which members have copies of them.
/// </summary>
/// <remarks>Only data in the DCS is used, so all members come to the same result.</remarks>
/// <param name="names">The names of the slots.</param>
public sealed class RequiredSlots(ClusterState cluster, ImmutableArray<string> names)
{
    /// <summary>
    /// Creates the set from the configured logical slots whose position the last leader has published in
    /// <c>/status</c>. The set is empty if <c>use_slots</c> is off or the cluster is a standby cluster.
    /// </summary>
    public static RequiredSlots FromStatus(ClusterState cluster, HaSettings settings)
    {
        if (!settings.UseSlots || settings.Standby is not null)
        {
            return new(cluster, []);
        }

        var logical = settings.PermanentSlots.Where(slot => !slot.IsPhysical).Select(slot => slot.Name);
        return new(cluster, [.. logical.Except(cluster.GetMemberSlotNames()).Where(cluster.Status.Slots.ContainsKey)]);
    }

    /// <summary>
    /// Returns the slots that a member is known to lack. The result is empty for a member that does not report its
    /// copies.
    /// </summary>
    public ImmutableArray<string> GetMissingSlots(NodeName member) =>
        cluster.FindMember(member)?.UsableLogicalSlots is { } usable ? names.RemoveRange(usable) : [];

    /// <summary>Ranks a candidate by its slot copies; lower is better.</summary>
    /// <returns>
    /// 0 if the candidate has all copies or no slot is required; 1 if the candidate runs Patroni, which does not report
    /// its copies; otherwise 1 plus the number of missing copies.
    /// </returns>
    public int Rank(NodeName member) => Rank(cluster.FindMember(member)?.UsableLogicalSlots);

    /// <summary>Ranks a candidate with the given copies; null if they are unknown.</summary>
    internal int Rank(ImmutableArray<string>? usable)
    {
        var missing = usable is { } copies ? names.RemoveRange(copies).Length : 0;
        var isUnknown = !names.IsEmpty && usable is null;
        return missing > 0 || isUnknown ? 1 + missing : 0;
    }

    /// <summary>Rejects a switchover if every candidate is known to lack a slot.</summary>
    /// <returns>The error message for the operator; null if a candidate qualifies or there are no candidates.</returns>
    public string? CheckSwitchover(IReadOnlyCollection<NodeName> candidates)
    {
        if (candidates.Count == 0 || candidates.Any(name => GetMissingSlots(name).IsEmpty))
        {
            return null;
        }

        var problems = candidates.Select(name =>
            $"{name} has no usable copy of the logical slot {string.Join(", ", GetMissingSlots(name))}"
        );
        return $"switchover is not possible: {string.Join("; ", problems)}. "
            + "Wait for the copy, or accept the loss of unread changes "
            + "with --allow-slot-loss (REST API: allow_slot_loss)";
    }
}
