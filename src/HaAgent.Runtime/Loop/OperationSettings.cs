using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Loop;

/// <summary>The effects of operations on the settings of the HA loop.</summary>
internal static class OperationSettings
{
    /// <summary>Adds the tags that take a member out of service. Patroni members understand them too.</summary>
    /// <remarks>After an upgrade, synchronous commits also wait for the first replica, which takes seconds.</remarks>
    public static HaSettings Apply(HaSettings settings, NodeState node, NodeName self)
    {
        if (node.Dcs.Last is not { Operations: var records } cluster)
        {
            return settings;
        }

        // A drained member must also stay out of the election that follows a loss of the DCS.
        var mayBeLost = node.Dcs.Rollback is not null || cluster.IsUnlocked;
        var state = mayBeLost ? records.State.OrNewer(node.Data.Record.LastingState) : records.State;
        if (state.IsDrained(self))
        {
            return settings with { Tags = settings.Tags.WithNoLoadBalance().WithNoSync().WithNoFailover() };
        }

        if (records.IsRestartingReplica(self))
        {
            return settings with { Tags = settings.Tags.WithNoLoadBalance() };
        }

        return records.AwaitsLinkedReplica() && HasSyncCandidate(cluster)
            ? settings with
            {
                Sync = settings.Sync with { IsStrict = true },
            }
            : settings;
    }

    private static bool HasSyncCandidate(ClusterState cluster) =>
        cluster.Members.Any(other => other.Name != cluster.LeaderName && other.Tags.AllowsSync);
}
