using HaAgent.Core.Cluster;
using HaAgent.Core.Settings;

namespace HaAgent.Rest;

/// <summary>The cluster-wide modes from the dynamic configuration that affect REST responses.</summary>
internal sealed record ClusterModes(bool Synchronous, bool Quorum, bool StandbyCluster, bool Failsafe, bool Pause)
{
    public static readonly ClusterModes None = new(
        Synchronous: false,
        Quorum: false,
        StandbyCluster: false,
        Failsafe: false,
        Pause: false
    );

    /// <param name="inForce">
    /// This agent's effective settings, which are used instead while the document in the DCS has invalid values.
    /// </param>
    public static ClusterModes From(ConfigDocument? config, HaSettings? inForce)
    {
        if (config is null || DynamicDocument.Parse(config.Json) is not { } root)
        {
            return None;
        }

        if (inForce is { InvalidSettings.IsEmpty: false, Sync: var sync })
        {
            var isQuorum = sync.Mode == SyncMode.Quorum;
            return new ClusterModes(sync.IsOn, isQuorum, inForce.Standby is not null, inForce.Failsafe, inForce.Pause);
        }

        var standby = Core.Settings.StandbyCluster.In(root) is not null;
        var mode = SyncSettings.ReadMode(root["synchronous_mode"]);
        return new ClusterModes(
            Synchronous: !standby && mode is SyncMode.On or SyncMode.Quorum,
            Quorum: !standby && mode == SyncMode.Quorum,
            StandbyCluster: standby,
            Failsafe: ValueParsers.Bool(root["failsafe_mode"]) == true,
            Pause: ValueParsers.Bool(root["pause"]) == true
        );
    }

    /// <summary>Whether the member is one of the standbys that commits may wait for.</summary>
    public bool CountsAsSynchronous(SyncState sync, string member) =>
        Synchronous && sync.Voters.Contains(member, StringComparer.OrdinalIgnoreCase);
}
