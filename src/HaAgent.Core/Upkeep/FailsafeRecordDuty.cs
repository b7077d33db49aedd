using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Node;

namespace HaAgent.Core.Upkeep;

/// <summary>The list of members whom a leader without the store would ask. Who does not stand there does not lead after it.</summary>
/// <remarks>
/// A new leader writes it once even if nothing differs: only what it has written itself is certain to be there when the store falls silent.
/// </remarks>
internal static class FailsafeRecordDuty
{
    public static Duty? Due(NodeView v, NodeIdentity identity)
    {
        if (!v.HasLease() || !v.HasKey() || v.Cluster is not { } cluster)
        {
            return null;
        }

        if (!v.Settings.Failsafe)
        {
            // Emptied once the mode is off: then nobody goes by it any more.
            var isInUse = cluster.Failsafe is { IsEmpty: false } || cluster.IsUnreadable(DcsRecord.Failsafe);
            return isInUse ? Write(ImmutableSortedDictionary<string, string>.Empty, cluster) : null;
        }

        var wanted = Members(v, cluster, identity);
        return Holds(cluster.Failsafe, wanted) && Holds(v.State.Failsafe.Listed, wanted)
            ? null
            : Write(wanted, cluster);
    }

    /// <summary>
    /// Nobody is taken off the list right after an outage of the store: if this leader were lost then, nobody could lead after it.
    /// </summary>
    private static ImmutableSortedDictionary<string, string> Members(
        NodeView v,
        ClusterState cluster,
        NodeIdentity identity
    )
    {
        var before = v.ListsAllMembers() ? null : cluster.Failsafe;
        return (before ?? ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal))
            .SetItems(
                cluster
                    .Members.Where(member => member.ApiUrl is not null)
                    .Select(member => KeyValuePair.Create(member.Name.Value, member.ApiUrl!))
            ) // filtered before
            .SetItem(v.Self.Value, v.Settings.ApiUrl ?? identity.ApiUrl);
    }

    private static bool Holds(
        ImmutableSortedDictionary<string, string>? members,
        ImmutableSortedDictionary<string, string> wanted
    ) => members is not null && members.SequenceEqual(wanted);

    private static Duty.WriteFailsafe Write(ImmutableSortedDictionary<string, string> members, ClusterState cluster) =>
        new(FailsafeRecordWriter.Write(members), members, cluster.FailsafeVersion);
}
