using System.Text.Json.Nodes;
using HaAgent.Hosting.Logging;
using HaAgent.Hosting.Options;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Files;

namespace HaAgent.Hosting.Settings;

/// <summary>Chooses the <c>synchronous_mode</c> of a new cluster.</summary>
/// <remarks>The mode must be stored, because Patroni and existing clusters read a missing key as off.</remarks>
internal static class NewClusterMode
{
    /// <summary>Returns the value to add to the dynamic configuration, or null for none. Blocks on the disk.</summary>
    public static JsonNode? Choose(AgentOptions options, JsonObject dynamicConfig, ILogger logger)
    {
        if (dynamicConfig[SyncSchema.Mode.Key] is not null)
        {
            return null;
        }

        // The settings in effect can be older than the file, or those of a cluster that was removed.
        if (options.Bootstrap.Dcs[SyncSchema.Mode.Key] is { } configured)
        {
            return configured.DeepClone();
        }

        if (FindObstacle(options, dynamicConfig) is { } obstacle)
        {
            HostLog.SynchronousModeNotStored(logger, obstacle);
            return null;
        }

        HostLog.SynchronousModeStored(logger);
        return true;
    }

    /// <summary>
    /// The agent would replace the operator's list of standbys with its own, and stop waiting when no standby is left.
    /// </summary>
    private static string? FindObstacle(AgentOptions options, JsonObject dynamicConfig)
    {
        try
        {
            return OwnStandbyNames.FindSource(options.Postgres, dynamicConfig) is { } source
                ? $"{source} sets synchronous_standby_names"
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"a file that may set synchronous_standby_names cannot be read ({e.Message})";
        }
    }
}
