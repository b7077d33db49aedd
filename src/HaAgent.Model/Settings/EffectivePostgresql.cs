using System.Collections.Frozen;
using System.Text.Json.Nodes;

namespace HaAgent.Model.Settings;

/// <summary>
/// Computes the effective <c>postgresql</c> section by overlaying the local configuration on the dynamic one.
/// </summary>
/// <remarks>
/// A local value replaces the dynamic value as a whole. The exception is <c>parameters</c>, which is merged key by key;
/// local values of the <see cref="ControlledParameters"/> are ignored. <c>use_slots</c> can be set only in the dynamic
/// configuration. The addresses, <c>data_dir</c>, <c>config_dir</c> and the credentials can be set only locally.
/// </remarks>
public static class EffectivePostgresql
{
    /// <summary>The parameters that the agent derives from its own settings.</summary>
    public static readonly FrozenSet<string> DerivedParameters = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase,
        "listen_addresses",
        "port",
        "cluster_name"
    );

    /// <summary>The parameters that the agent controls. Values in the local configuration are ignored.</summary>
    public static readonly FrozenSet<string> ControlledParameters = DerivedParameters
        .Concat(ControlledParameterSchema.Section.Settings.Select(setting => setting.Key))
        .ToFrozenSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>
    /// Returns the local setting that must be used instead of a PostgreSQL parameter, or null if the operator can set
    /// the parameter directly.
    /// </summary>
    /// <remarks>
    /// <c>data_directory</c> and <c>config_file</c> select which server is started, so setting them directly could
    /// start the wrong server.
    /// </remarks>
    public static string? GetReplacementSetting(string parameter) =>
        parameter.ToLowerInvariant() switch
        {
            "listen_addresses" or "port" => "postgresql.listen",
            "cluster_name" => "scope",
            "data_directory" => "postgresql.data_dir",
            "config_file" => "postgresql.config_dir",
            _ => null,
        };

    /// <summary>Merges the dynamic and the local <c>postgresql</c> sections.</summary>
    /// <param name="dynamic">The whole dynamic configuration.</param>
    /// <param name="local">The local <c>postgresql</c> section.</param>
    /// <returns>
    /// A new section. It always has <c>parameters</c>, which contains the configured values and no defaults.
    /// </returns>
    public static JsonObject Merge(JsonObject? dynamic, JsonObject? local)
    {
        var merged = new JsonObject();
        var dynamicSection = dynamic?["postgresql"] as JsonObject ?? [];
        foreach (var (name, value) in dynamicSection)
        {
            // Any mapping can be the section of a replica creation method.
            if ((value is JsonObject || FindScope(name) is not null) && name != "parameters")
            {
                merged[name] = value?.DeepClone();
            }
        }

        foreach (var (name, value) in local ?? [])
        {
            if (FindScope(name) != SettingScope.Dynamic && name != "parameters")
            {
                merged[name] = value?.DeepClone();
            }
        }

        merged["parameters"] = MergeParameters(
            dynamicSection["parameters"] as JsonObject,
            local?["parameters"] as JsonObject
        );
        if (ArchiveSchema.IsSuspended.ReadOrDefault(dynamic ?? []))
        {
            // A custom method would restore a backup of the source cluster.
            merged.Remove(ReplicaSchema.Methods.Key);
        }

        return merged;
    }

    private static SettingScope? FindScope(string key) =>
        ClusterSchema.Dynamic.Find("postgresql", key)?.Setting.Section.Scope;

    private static JsonObject MergeParameters(JsonObject? dynamicParameters, JsonObject? localParameters)
    {
        var merged = new JsonObject(new JsonNodeOptions { PropertyNameCaseInsensitive = true });
        foreach (var (name, value) in dynamicParameters ?? [])
        {
            if (GetReplacementSetting(name) is null)
            {
                merged[name] = value?.DeepClone();
            }
        }

        foreach (var (name, value) in localParameters ?? [])
        {
            if (!ControlledParameters.Contains(name))
            {
                merged[name] = value?.DeepClone();
            }
        }

        return merged;
    }
}
