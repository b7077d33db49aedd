using System.Text.Json.Nodes;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Diagnostics.Members;

/// <summary>The cluster-wide modes from the dynamic configuration that affect health checks and listings.</summary>
public sealed record ClusterModes(
    bool IsSynchronous,
    bool IsQuorum,
    bool IsStandbyCluster,
    bool IsFailsafeEnabled,
    bool IsPaused
)
{
    public static readonly ClusterModes None = new(
        IsSynchronous: false,
        IsQuorum: false,
        IsStandbyCluster: false,
        IsFailsafeEnabled: false,
        IsPaused: false
    );

    /// <summary>
    /// Reads the modes from the dynamic configuration. Returns <see cref="None"/> if that document is missing or is not
    /// a JSON object.
    /// </summary>
    /// <param name="effectiveSettings">
    /// This agent's effective settings. They are used instead of <paramref name="config"/> while the document in the
    /// DCS has invalid values.
    /// </param>
    public static ClusterModes FromConfig(ConfigDocument? config, HaSettings? effectiveSettings)
    {
        if (config?.Parse() is not { } root)
        {
            return None;
        }

        if (effectiveSettings is { InvalidSettings.IsEmpty: false, Sync: var sync })
        {
            var isQuorum = sync.Mode == SyncMode.Quorum;
            return new ClusterModes(
                sync.IsOn,
                isQuorum,
                effectiveSettings.Standby is not null,
                effectiveSettings.Failsafe,
                effectiveSettings.Pause
            );
        }

        return Read(root, effectiveSettings);
    }

    /// <summary>Reads the modes from a dynamic configuration that has no invalid values.</summary>
    public static ClusterModes Read(JsonObject root, HaSettings? effectiveSettings = null)
    {
        var isStandbyCluster = StandbyCluster.FindSection(root) is not null;
        var mode = SyncSettings.ReadMode(root["synchronous_mode"]);
        return new ClusterModes(
            IsSynchronous: !isStandbyCluster && mode is SyncMode.On or SyncMode.Quorum,
            IsQuorum: !isStandbyCluster && mode == SyncMode.Quorum,
            IsStandbyCluster: isStandbyCluster,
            IsFailsafeEnabled: ValueParsers.ParseBool(root["failsafe_mode"]) == true
                || effectiveSettings is { Failsafe: true, Profile.UsesFailsafe: true },
            IsPaused: ValueParsers.ParseBool(root["pause"]) == true
        );
    }

    /// <summary>
    /// Whether synchronous mode is on and the sync state lists the member as a synchronous or quorum standby.
    /// </summary>
    public bool CountsAsSynchronous(SyncState sync, string member) =>
        IsSynchronous && sync.Voters.Contains(member, StringComparer.OrdinalIgnoreCase);
}
