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
    /// <summary>
    /// Debian's <c>pg_createcluster</c> creates configuration directories as <c>VERSION/NAME</c> below this path.
    /// </summary>
    private const string Debian = "/etc/postgresql";

    /// <summary>Returns a description of the problem.</summary>
    /// <param name="dynamicConfig">The dynamic configuration known so far, which may set <c>custom_conf</c>.</param>
    /// <param name="debian">Overrides Debian's directory in tests.</param>
    /// <returns>Null if there is no problem, or if a server is already running and therefore needs its agent.</returns>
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

    /// <summary>
    /// Returns the result of <see cref="Find"/> as an exception. The message begins with the responsible setting or
    /// file.
    /// </summary>
    public static ConfigurationException? FindMistake(PostgresOptions options, JsonObject dynamicConfig)
    {
        if (Find(options, dynamicConfig) is not { } text)
        {
            return null;
        }

        return text.StartsWith("postgresql.", StringComparison.Ordinal)
            ? ConfigurationException.WithText(text.Split(' ')[0], value: null, text + ".")
            : new ConfigurationException(text + ".");
    }

    /// <summary>
    /// For a data directory without configuration files, checks whether Debian keeps them in a separate directory.
    /// </summary>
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
            ? $"postgresql.config_dir = '{options.ConfigDirectory}': contains no PostgreSQL configuration. The configuration of '{options.DataDirectory}' is in "
                + $"{found}: set postgresql.config_dir to it"
            : null;
    }

    /// <summary>
    /// Returns null if the setting is absent or the file is unreadable. An unreadable file belongs to another user's
    /// cluster.
    /// </summary>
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
