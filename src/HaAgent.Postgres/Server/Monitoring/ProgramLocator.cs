using System.Net.Sockets;
using System.Text.RegularExpressions;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Versions;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using Npgsql;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>Finds the programs of another major version than that of <c>postgresql.bin_dir</c>.</summary>
internal sealed partial class ProgramLocator(ServerClient context)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan VersionTimeout = TimeSpan.FromMinutes(1);

    private static readonly string[] Required =
    [
        "postgres",
        "initdb",
        "pg_ctl",
        "pg_upgrade",
        "pg_controldata",
        "pg_basebackup",
        "pg_rewind",
    ];

    /// <param name="problem">The cause and the remedy if the result is null.</param>
    public string? Find(int major, out string problem)
    {
        var current = context.Configuration.BinDirectory;
        string[] usual = [VersionNumber().Replace(current, "%v"), "/usr/lib/postgresql/%v/bin", "/usr/pgsql-%v/bin"];
        var patterns = context.Options.UpgradeBinDirectory is { } configured ? [configured] : usual.Except([current]);
        var directories = patterns.Select(path => path.Replace("%v", $"{major}", StringComparison.Ordinal)).ToList();
        problem =
            $"PostgreSQL {major} is not in {string.Join(" or ", directories)}; install it, or set haagent.upgrade.bin_dir";
        return directories.Find(directory =>
            Required.All(name => ExecutableLocator.IsExecutable(context.Configuration.GetToolPath(name, directory)))
        );
    }

    /// <summary>
    /// Selects the programs for a copy of a server, which an upgrade may have left ahead of this member.
    /// </summary>
    /// <returns>Why there are none; null if there are, or if the server's version is unknown.</returns>
    public async Task<string?> SelectForAsync(Upstream source, CancellationToken cancellationToken) =>
        await SelectAsync(await ReadMajorAsync(source, cancellationToken), cancellationToken);

    /// <summary>Returns the result that <see cref="SelectForAsync"/> would have, without changing anything.</summary>
    public async Task<string?> CheckForAsync(Upstream source, CancellationToken cancellationToken)
    {
        var major = await ReadMajorAsync(source, cancellationToken);
        return FindIfNewer(major, await GetCurrentMajorAsync(cancellationToken)).Problem;
    }

    /// <summary>Selects the programs for the data directory, which may come from a backup of a newer version.</summary>
    /// <returns>Why there are none, or null.</returns>
    public Task<string?> SelectForDataAsync(CancellationToken cancellationToken) =>
        SelectAsync(PostgresVersion.OfDataDirectory(context.DataDirectory).Major, cancellationToken);

    /// <summary>Finds the programs for a backup. A new host has no record of the cluster's upgrades.</summary>
    /// <param name="major">The version of the backup; 0 if it is unknown.</param>
    /// <returns>Their directory; null for the programs that the member uses.</returns>
    /// <exception cref="StepFailedException">There are none.</exception>
    public async Task<string?> FindForBackupAsync(int major, CancellationToken cancellationToken)
    {
        var current = await GetCurrentMajorAsync(cancellationToken);
        if (major == 0 || major == current)
        {
            return null;
        }

        // The other members would not follow a leader to an older version.
        StepFailedException.Require(
            major > current,
            $"the backup is from PostgreSQL {major}, but this member uses {current}; take a new backup, or set postgresql.bin_dir to version {major} on all members"
        );
        var directory = Find(major, out var problem) ?? throw new StepFailedException(problem);
        var command = new Command(context.Configuration.GetToolPath("postgres", directory), ["--version"]);
        var result = await context.Runner.RunAsync(command, VersionTimeout, cancellationToken);
        StepFailedException.Require(
            PostgresVersion.TryParse(result.Output, out var version) && version.Major == major,
            $"the backup is from PostgreSQL {major}, but {command.Name} in {directory} does not report that version; correct haagent.upgrade.bin_dir"
        );
        return directory;
    }

    private async Task<string?> SelectAsync(int major, CancellationToken cancellationToken)
    {
        context.Configuration.RefreshBinDirectory();
        var current = await GetCurrentMajorAsync(cancellationToken);
        if (major > 0 && major < current)
        {
            // The upgrade to that version was rolled back.
            context.Configuration.SetUpgradedPrograms(current, directory: null);
        }

        var (directory, problem) = FindIfNewer(major, current);
        if (directory is null)
        {
            return problem;
        }

        context.Warn($"postgresql.bin_dir lacks the cluster's version {major}, so {directory} is used instead");
        context.Configuration.SetUpgradedPrograms(major, directory);
        context.Configuration.RefreshBinDirectory();
        return null;
    }

    /// <returns>The directory to switch to, or why there is none. Both are null if no switch is needed.</returns>
    private (string? Directory, string? Problem) FindIfNewer(int major, int current)
    {
        if (major <= current)
        {
            return (null, null);
        }

        return Find(major, out var problem) is { } directory ? (directory, null) : (null, problem);
    }

    /// <returns>0 if the programs have been uninstalled.</returns>
    private async Task<int> GetCurrentMajorAsync(CancellationToken cancellationToken) =>
        (await context.Binary.GetInfoAsync(cancellationToken))?.Version.Major ?? 0;

    /// <returns>0 if the server cannot be asked.</returns>
    private async Task<int> ReadMajorAsync(Upstream server, CancellationToken cancellationToken)
    {
        if (!UpstreamAddress.TryParse(server.ConnUrl, out var address))
        {
            return 0;
        }

        try
        {
            var source = context.Connections.CreateReplicationSource(address);
            await using var session = await SqlSession.OpenAsync(source, context.Clock, Timeout, cancellationToken);
            var digits = session.ReportedParameters["server_version"].TakeWhile(char.IsAsciiDigit);
            return (int)(ValueParsers.ParseInteger(string.Concat(digits)) ?? 0);
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException or SocketException or IOException)
        {
            return 0;
        }
    }

    [GeneratedRegex(@"(?<!\d)[12]\d(?!\d)")]
    private static partial Regex VersionNumber();
}
