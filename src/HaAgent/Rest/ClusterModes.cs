using HaAgent.Core.Cluster;
using HaAgent.Core.Settings;

namespace HaAgent.Rest;

/// <summary>What the dynamic configuration asks of the cluster, as far as answers show it.</summary>
internal sealed record ClusterModes(bool Synchronous, bool Quorum, bool StandbyCluster, bool Failsafe, bool Pause)
{
    public static readonly ClusterModes None = new(false, false, false, false, false);

    /// <param name="inForce">This agent's settings. They count while the stored document has invalid values.</param>
    public static ClusterModes From(ConfigDocument? config, HaSettings? inForce)
    {
        if (config is null || DynamicDocument.Parse(config.Json) is not { } root)
        {
            return None;
        }

        if (inForce is { InvalidSettings.IsEmpty: false, Sync: var sync })
        {
            var isQuorum = sync.Mode == SyncMode.Quorum;
            return new(sync.IsOn, isQuorum, inForce.Standby is not null, inForce.Failsafe, inForce.Pause);
        }

        var standby = Core.Settings.StandbyCluster.In(root) is not null;
        var mode = SyncSettings.ReadMode(root["synchronous_mode"]);
        return new(
            Synchronous: !standby && mode is SyncMode.On or SyncMode.Quorum,
            Quorum: !standby && mode == SyncMode.Quorum,
            StandbyCluster: standby,
            Failsafe: ValueParsers.Bool(root["failsafe_mode"]) == true,
            Pause: ValueParsers.Bool(root["pause"]) == true
        );
    }

    /// <summary>The member is one of those whose confirmation a commit may wait for.</summary>
    public bool CountsAsSynchronous(SyncState sync, string member) =>
        Synchronous && sync.Voters.Contains(member, StringComparer.OrdinalIgnoreCase);
}
