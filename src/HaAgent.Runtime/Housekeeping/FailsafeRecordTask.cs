using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>
/// Maintains <c>/failsafe</c>, the list of members that the leader must contact to stay primary during a DCS outage. A
/// member that is not listed cannot become the next leader.
/// </summary>
/// <remarks>
/// A new leader writes <c>/failsafe</c> once even if the list is unchanged, because during an outage a leader can rely
/// only on a list that it wrote itself.
/// </remarks>
internal static class FailsafeRecordTask
{
    public static HousekeepingTask? GetIfDue(NodeView view, NodeIdentity identity)
    {
        if (!view.HasLease() || !view.HasLeaderKey() || view.Cluster is not { } cluster)
        {
            return null;
        }

        if (!view.Settings.Failsafe)
        {
            // Empty the list when failsafe_mode is off, so that the list no longer restricts elections.
            var isInUse = cluster.Failsafe is { IsEmpty: false } || cluster.IsUnreadable(DcsRecord.Failsafe);
            return isInUse ? CreateTask(ImmutableSortedDictionary<string, string>.Empty, cluster) : null;
        }

        var wanted = GetWantedMembers(view, cluster, identity);
        return Matches(cluster.Failsafe, wanted) && Matches(view.State.Failsafe.WrittenMembers, wanted)
            ? null
            : CreateTask(wanted, cluster);
    }

    /// <summary>
    /// Returns the members to list. Right after a DCS outage, member keys may still be missing, so no member is removed
    /// from the list during that time. A removed member could not take over if this leader failed.
    /// </summary>
    private static ImmutableSortedDictionary<string, string> GetWantedMembers(
        NodeView view,
        ClusterState cluster,
        NodeIdentity identity
    )
    {
        // A holder of the lock may yet fail the write gate, and an absent member may be the only eligible one.
        var hasPassedGate = view.MayBeWritable() || view.IsStandbyLeader();
        var retained = hasPassedGate && view.IsMemberListComplete() ? null : cluster.Failsafe;
        var current = cluster
            .Members.Where(member => member.ApiUrl is not null)
            .Select(member => KeyValuePair.Create(member.Name.Value, member.ApiUrl!));
        return (retained ?? ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal))
            .SetItems(current)
            .SetItem(view.Self.Value, view.Settings.ApiUrl ?? identity.ApiUrl);
    }

    private static bool Matches(
        ImmutableSortedDictionary<string, string>? members,
        ImmutableSortedDictionary<string, string> wanted
    ) => members is not null && members.SequenceEqual(wanted);

    private static HousekeepingTask.WriteFailsafe CreateTask(
        ImmutableSortedDictionary<string, string> members,
        ClusterState cluster
    ) => new(FailsafeRecord.Write(members), members, cluster.FailsafeVersion);
}
