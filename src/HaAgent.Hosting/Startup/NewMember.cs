using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Hosting.Startup;

/// <summary>Distinguishes a new member from one that returns, such as a Pod whose volume was lost.</summary>
internal static class NewMember
{
    /// <summary>Returns whether the member has no data, and no existing cluster knows its name.</summary>
    /// <remarks>Without <c>/initialize</c>, the names in the DCS are those of a cluster that was removed.</remarks>
    public static bool IsNew(NodeName name, DataDirectory directory, ClusterState cluster) =>
        directory is DataDirectory.Empty
        && (string.IsNullOrEmpty(cluster.Initialize) || !GetKnownSlotNames(cluster).Contains(name.ToSlotName()));

    /// <summary>The member key expires within seconds, so every record that outlasts it counts too.</summary>
    private static IEnumerable<string> GetKnownSlotNames(ClusterState cluster)
    {
        string?[] names =
        [
            // In Kubernetes, a Pod is listed before its agent has published anything.
            .. cluster.Members.Where(member => member.ApiUrl is not null).Select(member => member.Name.Value),
            .. cluster.Status.RetainSlots,
            .. cluster.Status.Flushed.Keys,
            .. cluster.Sync.Voters,
            .. cluster.Failsafe?.Keys ?? [],
            .. (cluster.History ?? []).Select(line => line.NewLeader),
            .. SettingValues.At(cluster.Config?.Parse(), SlotSchema.Slots.Path).Keys,
            cluster.Leader?.Name.Value,
            cluster.Sync.Leader.Value,
            cluster.Status.Primary?.Name.Value,
        ];
        return names.OfType<string>().Select(name => new NodeName(name).ToSlotName());
    }
}
