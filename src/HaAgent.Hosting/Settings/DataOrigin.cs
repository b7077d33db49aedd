using HaAgent.Hosting.Options;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Persistence;

namespace HaAgent.Hosting.Settings;

/// <summary>
/// What the node record and the cached dynamic configuration show about the cluster from which the local data comes.
/// </summary>
/// <remarks>Create it before the HA loop starts, which writes a node record. Performs blocking I/O.</remarks>
internal sealed class DataOrigin(AgentOptions options)
{
    private const string StandbySetting = "bootstrap.dcs.standby_cluster";

    private readonly NodeRecordReading _record = NodeRecordFile.Inspect(options.Postgres, options.ClusterPrefix);

    /// <summary>Whether the file makes a standby cluster of data that belonged to another scope.</summary>
    public bool IsNewStandbyCluster => AsksForStandbyCluster && _record is NodeRecordReading.OfOtherCluster;

    /// <summary>An invalid section is missing from the checked settings, but shows the same intent.</summary>
    private bool AsksForStandbyCluster =>
        StandbyCluster.FindSection(options.Bootstrap.Dcs) is not null
        || options.Bootstrap.Errors.Any(error =>
            error.Setting?.StartsWith(StandbySetting, StringComparison.Ordinal) == true
        );

    /// <summary>
    /// Returns whether neither HaAgent nor Patroni has managed the data, or the data begins a new standby cluster.
    /// </summary>
    public bool IsNewToAgents() =>
        IsNewStandbyCluster
        || (_record is NodeRecordReading.Absent && DynamicConfigurationCache.IsAbsent(options.Postgres.DataDirectory));

    /// <summary>Why the agent must not start unless the DCS has a <c>/config</c>; null if it may.</summary>
    /// <remarks>
    /// Without a node record, a copy of the source's replica looks like a standby cluster that Patroni has promoted.
    /// The first must not be promoted, and the second must not be demoted.
    /// </remarks>
    public string? FindCacheConflict(CheckedConfig? cached)
    {
        var isCachedAsPrimaryCluster = cached is not null && StandbyCluster.FindSection(cached.Document) is null;
        if (!AsksForStandbyCluster || !isCachedAsPrimaryCluster || _record is not NodeRecordReading.Absent)
        {
            return null;
        }

        var path = DynamicConfigurationCache.GetPath(options.Postgres.DataDirectory);
        return $"{StandbySetting} is set, but {path} describes a cluster with its own primary, "
            + $"and the DCS has no configuration for the scope {options.Local.Scope}. "
            + $"To run this data as a standby cluster, delete {path}. "
            + "If this cluster has been promoted and must accept writes, remove standby_cluster from bootstrap.dcs.";
    }
}
