using HaAgent.Core.Settings;

namespace HaAgent.Core.Cluster;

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

/// <summary>The name and addresses that this node publishes.</summary>
/// <param name="ConnUrl">The PostgreSQL URL, <c>postgres://host:port/database</c>.</param>
/// <param name="ApiUrl">The REST API URL, <c>http://host:port/patroni</c>.</param>
public sealed record NodeIdentity(Model.NodeName Name, string Scope, string ConnUrl, string ApiUrl, string? ProxyUrl)
{
    /// <inheritdoc cref="Member.WalKey"/>
    public string? WalKey { get; init; }
}
