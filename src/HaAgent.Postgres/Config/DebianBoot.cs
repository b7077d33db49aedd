using System.Globalization;
using HaAgent.Core.Settings;

namespace HaAgent.Postgres.Config;

/// <summary>
/// Keeps Debian from starting the server itself. At boot its tools start every cluster in <c>/etc/postgresql/VERSION/NAME</c> whose <c>start.conf</c>
/// says <c>auto</c> or is missing: an old primary would be writable beside the new one.
/// </summary>
internal static class DebianBoot
{
    /// <summary>Where Debian looks for clusters at boot.</summary>
    private const string Clusters = "/etc/postgresql";

    private const string Content = """
        # The agent for high availability starts and stops this server. Debian must not start it at boot:
        # an old primary would take writes beside the new one.
        disabled

        """;

    /// <summary>pg_lsclusters, run by whatever user, ends with an error when it cannot read the file.</summary>
    private const UnixFileMode ForAll =
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <summary>For a new folder of the agent. An existing folder was made by somebody who may have decided differently.</summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public static void DisableForNew(PostgresOptions options)
    {
        var file = FileOf(options);
        if (HasDebiansShape(options) && !File.Exists(file) && !File.Exists(ConfigurationOf(options)))
        {
            AtomicFile.Write(file, Content, ForAll);
        }
    }

    /// <summary>A warning for the operator about an existing configuration; null: Debian does not start the server.</summary>
    /// <param name="clusters">Another folder than Debian's, for tests.</param>
    public static string? FindRisk(PostgresOptions options, string clusters = Clusters)
    {
        var file = FileOf(options);
        if (!HasDebiansShape(options) || !File.Exists(ConfigurationOf(options)))
        {
            return null;
        }

        // Other systems may have folders like these too. There a missing file means nothing.
        var exists = File.Exists(file);
        if (
            exists
                ? ModeIn(file) != "auto"
                : !options.ConfigDirectory.StartsWith(clusters + "/", StringComparison.Ordinal)
        )
        {
            return null;
        }

        return $"{file} {(exists ? "says 'auto'" : "is missing")}, so Debian starts this server at boot without asking the agent. After a failover an old "
            + $"primary would take writes beside the new one. Run: echo disabled | sudo tee {ShellWords.Quote(file)}";
    }

    private static bool HasDebiansShape(PostgresOptions options) =>
        options.ConfigDirectory != options.DataDirectory
        && int.TryParse(
            Path.GetFileName(Path.GetDirectoryName(options.ConfigDirectory)),
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out var major
        )
        && major is >= PostgresVersion.OldestMajor and <= PostgresVersion.NewestMajor;

    /// <summary>The first line that holds more than a comment, as Debian's tools read it.</summary>
    private static string ModeIn(string file) =>
        UnixFile.IsReadable(file)
            ? File.ReadLines(file)
                .Select(line => line.Split('#')[0].Trim())
                .FirstOrDefault(line => line.Length > 0, "auto")
            : "";

    private static string FileOf(PostgresOptions options) => Path.Combine(options.ConfigDirectory, "start.conf");

    /// <summary>Debian recognises a cluster by this file, even if the agent's file has another name.</summary>
    private static string ConfigurationOf(PostgresOptions options) =>
        Path.Combine(options.ConfigDirectory, "postgresql.conf");
}
