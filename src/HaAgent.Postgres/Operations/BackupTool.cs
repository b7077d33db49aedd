using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Parameters;
using HaAgent.Postgres.Processes;
using HaAgent.Postgres.Runtime;
using HaAgent.Postgres.Wal;

namespace HaAgent.Postgres.Operations;

/// <summary>Runs pgBackRest, or the commands that replace it.</summary>
/// <remarks>A failure is a <see cref="StepFailedException"/>.</remarks>
public sealed partial class BackupTool : IBackups
{
    /// <summary>Marks the processes that the next agent must kill before it repeats the step.</summary>
    internal const string MarkerVariable = "HAAGENT_BACKS_UP";

    /// <summary>In effect, no limit. The operator can abort the operation.</summary>
    internal static readonly TimeSpan LongTimeout = TimeSpan.FromDays(20);

    private const string ShowWarnings = "--log-level-console=warn";
    private const int MaxWarnings = 20;
    private const int WrongHostExitCode = 72;
    private const int UnreadableRepositoryStatus = 99;
    private static readonly TimeSpan ListTimeout = TimeSpan.FromMinutes(1);

    private readonly ServerContext _context;
    private readonly JsonObject _settings;

    internal BackupTool(ServerContext context, JsonObject settings) => (_context, _settings) = (context, settings);

    public bool CanList => (BackupSchema.List.Read(_settings) ?? FindPgBackRest()) is not null;

    public bool CanCreate => (CreateCommand ?? FindPgBackRest()) is not null;

    /// <summary>After a timeline switch, pgBackRest compares checksums instead of modification times.</summary>
    public bool DetectsRestores => CreateCommand is null;

    /// <summary>The warnings of the commands that have succeeded.</summary>
    internal List<string> Warnings { get; } = [];

    internal bool UsesPgBackRest => FindPgBackRest() is not null;

    internal bool RestoresWithPgBackRest => BackupSchema.Restore.Read(_settings) is null;

    /// <summary>The cluster whose backups are listed; null for that of the data directory.</summary>
    internal string? SystemIdentifier { get; set; }

    public RestoreTest RestoreTest => new(_context, this, _settings);

    private bool IsSuspended => _context.Configuration.IsArchivingSuspended;

    private string[]? CreateCommand => IsSuspended ? null : BackupSchema.Create.Read(_settings);

    private string[] PgBackRest =>
        FindPgBackRest()
        ?? throw new StepFailedException(
            IsSuspended
                ? "haagent.suspend_archiving is set, because the repository belongs to another cluster"
                : "archive_command does not call pgBackRest, and haagent.backup has no command instead"
        );

    /// <summary>Returns the backups of this cluster, the oldest first.</summary>
    public async Task<BackupInfo[]> ListAsync(CancellationToken cancellationToken)
    {
        var custom = BackupSchema.List.Read(_settings);
        var output = await (
            custom is null ? QueryAsync(["info"], cancellationToken) : RunAsync(custom, ListTimeout, cancellationToken)
        );
        var backups = custom is null
            ? ParseInfo(output)
            : JsonInput.Deserialize(output, OperationJson.Default.BackupInfoArray);
        return backups?.OrderBy(backup => backup.FinishedAt).ToArray()
            ?? throw new StepFailedException(
                "the backup repository cannot be listed",
                PrintableText.Excerpt(output, 1000)
            );
    }

    /// <summary>Returns false only if pgBackRest shows that its stanza has no WAL of this database system.</summary>
    internal async Task<bool> MayHaveWalAsync(string systemId, CancellationToken cancellationToken)
    {
        try
        {
            return JsonInput
                .Parse(await QueryAsync(["info"], cancellationToken))
                .GetItems()
                .Any(stanza =>
                    stanza.GetInteger("status", "code") == UnreadableRepositoryStatus
                    || (
                        stanza.GetItems("db").Any(database => $"{database.GetField("system-id")}" == systemId)
                        && stanza.GetItems("archive").Any(archive => archive.GetText("max") is not null)
                    )
                );
        }
        catch (StepFailedException)
        {
            return true;
        }
    }

    /// <summary>Checks that there is a tool, and that it can read its repository if it can list it.</summary>
    public Task CheckAsync(CancellationToken cancellationToken) =>
        CanList || CreateCommand is null ? ListAsync(cancellationToken) : Task.CompletedTask;

    public Task CheckRestoreTestAsync(CancellationToken cancellationToken) => RestoreTest.CheckAsync(cancellationToken);

    public Task TestRestoreAsync(string restorePoint, CancellationToken cancellationToken) =>
        RestoreTest.RunAsync(restorePoint, cancellationToken);

    public async Task<bool?> NeedsRepositoryHostAsync(CancellationToken cancellationToken)
    {
        if (CreateCommand is not null || !UsesPgBackRest)
        {
            return false;
        }

        try
        {
            // The help shows the value in effect, whether it comes from a file, the environment or an argument.
            return FirstRepositoryValue().IsMatch(await QueryAsync(["help", "info", "repo-host"], cancellationToken));
        }
        catch (StepFailedException)
        {
            return null;
        }
    }

    public Task<bool> IsArchivingAsync(CancellationToken cancellationToken) =>
        new ArchiveCheck(_context, this).IsWorkingAsync(cancellationToken);

    public Task<bool> ArchiveWalAsync(string restorePoint, CancellationToken cancellationToken) =>
        new ArchiveCheck(_context, this).ArchiveAsync(restorePoint, cancellationToken);

    public async Task<bool?> HasBackupAsync(ClusterGeneration generation, CancellationToken cancellationToken)
    {
        var current = PgControlFile.Read(_context.DataDirectory).Checkpoint.Timeline;
        var history = TimelineHistory.ReadFile(_context.DataDirectory, current)?.Lines ?? [];
        return CanList ? Array.Exists(await ListAsync(cancellationToken), IsOfGeneration) : null;

        // Only pgBackRest's list is limited to this database system, and is sure to have the timeline.
        bool IsOfGeneration(BackupInfo backup) =>
            BackupSchema.List.Read(_settings) is null
                ? backup.Timeline >= generation.Timeline && BackupChoice.IsInHistoryOf(backup, current.Value, history)
                : backup.FinishedAt >= generation.CreatedAt;
    }

    public async Task CreateAsync(BackupType type, bool mayExpire, CancellationToken cancellationToken)
    {
        var name = type.ToString().ToLowerInvariant();
        string[] options = mayExpire ? [] : ["--no-expire-auto"];
        var custom = CreateCommand;
        var before = CanList ? await ListAsync(cancellationToken) : null;
        if (custom is null && before is [])
        {
            await RunAsync([.. PgBackRest, "stanza-create"], LongTimeout, cancellationToken);
        }

        await RunAsync(
            Expand(Expand(custom, "%t", name), "%e", mayExpire ? "--expire-auto" : "--no-expire-auto")
                ?? [.. PgBackRest, $"--type={name}", .. options, ShowWarnings, "backup"],
            LongTimeout,
            cancellationToken
        );
        if (before is not null && !(await ListAsync(cancellationToken)).Except(before).Any())
        {
            throw new StepFailedException("the backup command has succeeded, but the repository lists no new backup");
        }
    }

    /// <summary>Restores a backup. Links and tablespaces are redirected away from the server's own.</summary>
    /// <param name="tablespaces">Directories by OID. Any other tablespace is placed next to the restored data.</param>
    internal Task RestoreAsync(
        string directory,
        BackupInfo backup,
        Dictionary<string, string> tablespaces,
        CancellationToken cancellationToken
    ) =>
        RunAsync(
            Expand(Expand(BackupSchema.Restore.Read(_settings), "%p", directory), "%l", backup.Label)
                ??
                [
                    .. PgBackRest,
                    $"--pg1-path={directory}",
                    $"--set={backup.Label}",
                    $"--tablespace-map-all={directory}.tablespaces",
                    .. tablespaces
                        .Select(entry => $"--tablespace-map={entry.Key}={entry.Value}")
                        .DefaultIfEmpty("--reset-tablespace-map"),
                    "--reset-link-map",
                    "--no-link-all",
                    "--target-timeline=current", // The agent chooses the timeline, so pgBackRest need not check it.
                    $"--spool-path={directory}.spool", // A restore empties the spool of asynchronous archiving.
                    ShowWarnings,
                    "restore",
                ],
            LongTimeout,
            cancellationToken
        );

    /// <summary>Returns the locations of a backup's tablespaces by OID; none for another tool.</summary>
    internal async Task<Dictionary<string, string>> ListTablespacesAsync(
        BackupInfo backup,
        CancellationToken cancellationToken
    )
    {
        var json = RestoresWithPgBackRest
            ? await QueryAsync([$"--set={backup.Label}", "info"], cancellationToken)
            : "[]";
        return JsonInput
            .Parse(json)
            .GetItems()
            .SelectMany(stanza => stanza.GetItems("backup"))
            .SelectMany(set => set.GetItems("tablespace"))
            .ToDictionary(
                tablespace => $"{tablespace.GetField("oid")}",
                tablespace => tablespace.GetText("destination") ?? ""
            );
    }

    /// <summary>
    /// Returns the segments from the start of a backup on, with their times; none if that is unknown.
    /// </summary>
    internal async Task<List<(string Name, DateTimeOffset ArchivedAt)>> ListWalAsync(
        BackupInfo backup,
        CancellationToken cancellationToken
    )
    {
        if (backup.FirstWalPath is not { } first)
        {
            return [];
        }

        var json = await QueryAsync(
            ["--recurse", "--filter=/[0-9A-F]{24}-", "repo-ls", Path.GetDirectoryName(first)!],
            cancellationToken
        );
        return
        [
            .. from file in JsonInput.Parse(json).GetFields()
            let name = Path.GetFileName(file.Name).Split('-')[0]
            where string.CompareOrdinal(name, Path.GetFileName(first)) >= 0
            select (name, DateTimeOffset.FromUnixTimeSeconds(file.Value.GetInteger("time") ?? 0)),
        ];
    }

    /// <summary>Checks that pgBackRest knows the version of a stopped server, with a repository next to it.</summary>
    internal Task CheckVersionAsync(string directory, CancellationToken cancellationToken) =>
        RunAsync(
            [
                PgBackRest[0],
                "--no-config",
                "--no-online",
                "--stanza=check",
                "--log-level-file=off",
                $"--pg1-path={directory}",
                $"--repo1-path={directory}.repository",
                $"--lock-path={directory}.lock",
                "stanza-create",
            ],
            ListTimeout,
            cancellationToken
        );

    internal Task UpgradeStanzaAsync(CancellationToken cancellationToken) =>
        RunAsync([.. PgBackRest, ShowWarnings, "stanza-upgrade"], LongTimeout, cancellationToken);

    /// <summary>Returns a <c>restore_command</c> that shares no spool with the server; null for another tool.</summary>
    /// <remarks>PostgreSQL would take any exit code up to 125 for the end of the archive.</remarks>
    internal string? GetWalCommand(string directory)
    {
        string[] options = ["--no-archive-async", $"--pg1-path={directory}", "archive-get"];
        return RestoresWithPgBackRest
            ? string.Join(' ', PgBackRest.Concat(options).Select(ShellArguments.Quote))
                + " %f %p || exit $(($? == 1 ? 1 : 126))"
            : null;
    }

    private static string[]? Expand(string[]? command, string placeholder, string value) =>
        command?.Select(argument => argument.Replace(placeholder, value, StringComparison.Ordinal)).ToArray();

    /// <summary>Omits the backups from before a major upgrade, and those of another cluster.</summary>
    private IEnumerable<BackupInfo>? ParseInfo(string json)
    {
        if (
            JsonInput.Parse(json).GetItems().ToList() is not [var stanza]
            || stanza.GetInteger("status", "code") == UnreadableRepositoryStatus
        )
        {
            return null;
        }

        var systemId = SystemIdentifier
            ?? (_context.Readings.Latest.Directory as DataDirectory.Initialized)?.SystemIdentifier;
        return from database in stanza.GetItems("db")
            where systemId is null || $"{database.GetField("system-id")}" == systemId
            from backup in stanza.GetItems("backup")
            where backup.GetInteger("database", "id") == database.GetInteger("id")
            where backup.GetInteger("database", "repo-key") == database.GetInteger("repo-key")
            let archive = $"archive/{stanza.GetText("name")}/{database.GetText("version")}-{database.GetInteger("id")}"
            select new BackupInfo(
                backup.GetText("label") ?? "",
                DateTimeOffset.FromUnixTimeSeconds(backup.GetInteger("timestamp", "stop") ?? 0),
                backup.GetText("type") ?? "",
                backup.GetInteger("info", "size") ?? 0,
                backup.GetText("archive", "stop") is { Length: 24 } segment
                    ? WalSegment.ParseTimeline(segment).Value
                    : 0,
                Lsn.TryParse(backup.GetText("lsn", "stop"), out var lsn) ? lsn.Value : 0
            )
            {
                Major = (int)(ValueParsers.ParseInteger(database.GetText("version")) ?? 0),
                FirstWalPath =
                    stanza.GetItems("repo").Count() == 1 ? $"{archive}/{backup.GetText("archive", "start")}" : null,
            };
    }

    private string[]? FindPgBackRest()
    {
        if (!IsSuspended && BackupSchema.PgBackRest.Read(_settings) is { } configured)
        {
            return configured;
        }

        var command = _context.Configuration.GetParameters(isPrimary: true).GetValueOrDefault("archive_command")
            ?? _context.ReadConfFiles().FindEffective("archive_command")?.Value;
        return ArchivePush().Match(command ?? "") is { Success: true } match
            ? [.. match.Groups["kept"].Captures.SelectMany(part => ShellArguments.Split(part.Value))]
            : null;
    }

    private Task<string> QueryAsync(string[] arguments, CancellationToken cancellationToken) =>
        RunAsync(
            [.. PgBackRest, "--output=json", "--log-level-console=off", .. arguments],
            ListTimeout,
            cancellationToken
        );

    private async Task<string> RunAsync(string[] arguments, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var command = new Command(arguments[0], arguments[1..])
        {
            Environment = new Dictionary<string, string> { [MarkerVariable] = _context.DataDirectory },
            MaxOutputLength = 64 << 20,
        };
        var result = await _context.Runner.RunAsync(command, timeout, cancellationToken);
        if (result.Succeeded)
        {
            var warnings = WarningMessage().Matches($"{result.Output}\n{result.Error}").Take(MaxWarnings);
            Warnings.AddRange(warnings.Select(warning => $"{command.Name}: {warning.Value}"));
            return result.Output;
        }

        var cause = result.ExitCode switch
        {
            WrongHostExitCode => "backups must start on the repository host; set haagent.backup.create_command",
            _ when result.HasTimedOut => "it has timed out",
            null => "it cannot be executed",
            var code => $"exit code {code}",
        };
        throw new StepFailedException(
            $"{command.Name} has failed ({cause})",
            CredentialMask.MaskCredentials(result.ErrorSummary)
        );
    }

    /// <summary>Matches a warning with its indented continuation lines.</summary>
    [GeneratedRegex(@"\bWARN(ING)?:.*(\n +\S.*)*", RegexOptions.ExplicitCapture)]
    private static partial Regex WarningMessage();

    /// <summary>Matches an option's value for the default repository. Newer versions list every repository.</summary>
    [GeneratedRegex(@"\ncurrent:( \S|\s+repo1:)", RegexOptions.ExplicitCapture)]
    private static partial Regex FirstRepositoryValue();

    /// <summary>Keeps the options that are valid for every command of pgBackRest.</summary>
    [GeneratedRegex(
        @"\A\s*(?<kept>(/\S*/)?pgbackrest)(\s+((?<kept>--(stanza|config|repo)[\w-]*(=|\s+)\S+)|\S+))+\s*\z",
        RegexOptions.ExplicitCapture
    )]
    private static partial Regex ArchivePush();
}
