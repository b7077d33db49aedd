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
    /// Reloads the local configuration. If that fails, the error is logged and the settings stay unchanged.
    /// </summary>
    void ReloadLocal();
}
