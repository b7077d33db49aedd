using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;

namespace HaAgent.Runtime.Ports;

/// <summary>
/// Provides the effective settings, which merge the dynamic configuration in the DCS with the local configuration. If a
/// new value is invalid, the last valid value stays in effect.
/// </summary>
public interface ISettingsSource
{
    /// <summary>The settings that are currently in effect.</summary>
    HaSettings Current { get; }

    /// <summary>
    /// The dynamic configuration in effect, as compact JSON. The leader writes this value to <c>/config</c> if that key
    /// is missing.
    /// </summary>
    string DynamicJson { get; }

    /// <summary>Applies a dynamic configuration from the DCS. An unusable document is logged and ignored.</summary>
    void Accept(ConfigDocument document);

    /// <summary>
    /// Completes the dynamic configuration of a cluster that has no <c>/config</c> yet with the defaults of a new
    /// cluster, and saves it in the data directory. Can take as long as the disk hangs.
    /// </summary>
    /// <param name="isBootstrapped">
    /// Whether this agent has created the data directory. If not, nothing changes for data that an agent has managed
    /// before, because its cluster has merely lost its keys.
    /// </param>
    Task InitializeClusterAsync(bool isBootstrapped);

    /// <summary>
    /// Reloads the local configuration. If that fails, the error is logged and the settings stay unchanged.
    /// </summary>
    void ReloadLocal();
}
