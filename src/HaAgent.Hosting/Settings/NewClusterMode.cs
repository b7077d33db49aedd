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

        // Strict mode protects nothing without a mode.
        if (!SyncSchema.Strict.ReadOrDefault(dynamicConfig) && FindObstacle(options, dynamicConfig) is { } obstacle)
        {
            HostLog.SynchronousModeNotStored(logger, obstacle);
            return null;
        }

        HostLog.SynchronousModeStored(logger);
        return true;
    }

    /// <summary>Returns why the mode cannot be chosen at startup, or null if it can. Blocks on the disk.</summary>
    public static string? FindUnreadableFile(AgentOptions options)
    {
        var dcs = options.Bootstrap.Dcs;
        if (dcs[SyncSchema.Mode.Key] is not null || SyncSchema.Strict.ReadOrDefault(dcs))
        {
            return null;
        }

        try
        {
            _ = OwnStandbyNames.FindSource(options.Postgres, dcs);
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"The synchronous_mode of this new cluster depends on a file that cannot be read ({e.Message}). "
                + "Make the file readable, or set bootstrap.dcs.synchronous_mode.";
        }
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
            // The file has become unreadable since the start. Only a list that was found turns the default off.
            return null;
        }
    }
}
