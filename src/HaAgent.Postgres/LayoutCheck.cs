using System.Text.Json.Nodes;
using HaAgent.Core.Settings;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres;

/// <summary>
/// Checks before the agent starts whether the configuration files belong to the data directory. Changes nothing.
/// </summary>
internal static class LayoutCheck
{
    /// <summary>Where Debian's <c>pg_createcluster</c> puts configuration files: <c>VERSION/NAME</c> below it.</summary>
    private const string Debian = "/etc/postgresql";

    /// <param name="dynamicConfig">As far as known: it may name <c>custom_conf</c>.</param>
    /// <param name="debian">Another folder than Debian's, for tests.</param>
    /// <returns>Null when there is no problem, or when a server runs already, because that needs its agent.</returns>
    public static string? Find(PostgresOptions options, JsonObject dynamicConfig, string debian = Debian)
    {
        if (
            ProcScan
                .MembersOf([options.DataDirectory, UnixFile.Canonical(options.DataDirectory) ?? options.DataDirectory])
                .Count > 0
        )
        {
            return null;
        }

        var (layout, configuration) = (
            new ServerLayout(options),
            PostgresEffectiveConfiguration.Build(options, dynamicConfig)
        );
        if (!File.Exists(Path.Combine(options.DataDirectory, "PG_VERSION")))
        {
            return layout.ObjectionToCreation(configuration);
        }

        return layout.Objection(configuration)
            ?? (File.Exists(layout.OperatorsFile(configuration)) ? null : Elsewhere(options, debian));
    }

    /// <summary>What <see cref="Find"/> has found, with the setting that is to blame. The text begins with it, or with the file that is to blame.</summary>
    public static ConfigurationException? FindMistake(PostgresOptions options, JsonObject dynamicConfig)
    {
        if (Find(options, dynamicConfig) is not { } text)
        {
            return null;
        }

        return text.StartsWith("postgresql.", StringComparison.Ordinal)
            ? ConfigurationException.WithText(text.Split(' ')[0], value: null, text + ".")
            : new(text + ".");
    }

    /// <summary>The data directory is there and has no configuration: Debian's tools keep it in a folder of its own.</summary>
    private static string? Elsewhere(PostgresOptions options, string debian)
    {
        var readable = new EnumerationOptions { IgnoreInaccessible = true };
        var folders = Directory.Exists(debian)
            ? Directory
                .EnumerateDirectories(debian, "*", readable)
                .SelectMany(version => Directory.EnumerateDirectories(version, "*", readable))
            : [];
        return
            folders.FirstOrDefault(folder =>
                DataDirectoryOf(folder) is { } place && ServerLayout.IsSame(place, options.DataDirectory)
            )
                is { } found
            ? $"postgresql.config_dir = '{options.ConfigDirectory}': holds no configuration of PostgreSQL. That of '{options.DataDirectory}' is in "
                + $"{found}: set postgresql.config_dir to it"
            : null;
    }

    /// <summary>Also null for the files of another user's cluster: they may not be read, and are not the ones that are looked for.</summary>
    private static string? DataDirectoryOf(string configDirectory)
    {
        try
        {
            return ConfReader.Read(Path.Combine(configDirectory, "postgresql.conf")).InForce("data_directory")?.Value;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
