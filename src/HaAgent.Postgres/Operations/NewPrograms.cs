using System.Text.RegularExpressions;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Postgres.FileSystem;
using HaAgent.Postgres.Processes;
using HaAgent.Postgres.Runtime;
using HaAgent.Postgres.Versions;

namespace HaAgent.Postgres.Operations;

/// <summary>Runs the programs of the version to upgrade to. A failure is a <see cref="StepFailedException"/>.</summary>
/// <param name="pattern">The value of <see cref="UpgradeSchema.BinDirectory"/>.</param>
internal sealed class NewPrograms(ServerContext context, int major, string? pattern)
{
    public static readonly TimeSpan QueryTimeout = TimeSpan.FromMinutes(2);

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

    public PostgresVersion Version => new(major * 10000);

    public string BinDirectory => field ??= Find();

    /// <summary>Creates an empty cluster that <c>pg_upgrade</c> accepts as the successor of the running one.</summary>
    /// <returns>The name of the bootstrap superuser.</returns>
    public async Task<string> InitializeAsync(string data, CancellationToken cancellationToken)
    {
        // pg_upgrade copies the locale provider in all versions that can meet one other than libc.
        const string Query = """
            SELECT pg_get_userbyid(10)::text, pg_encoding_to_char(encoding)::text, datcollate::text, datctype::text,
                   pg_size_bytes(current_setting('wal_segment_size')) >> 20, current_setting('data_checksums')::bool
              FROM pg_database WHERE datname = 'template0'
            """;
        await using var session = await context.ConnectAsync(QueryTimeout, cancellationToken);
        var row = (await session.QueryAsync(Query))[0];
        List<string> arguments =
        [
            $"--username={row[0]}",
            $"--encoding={row[1]}",
            $"--lc-collate={row[2]}",
            $"--lc-ctype={row[3]}",
            $"--wal-segsize={row[4]}",
        ];
        if (row[5] is true || Version.Has(PostgresCapability.ChecksumsByDefault))
        {
            arguments.Add(row[5] is true ? "--data-checksums" : "--no-data-checksums");
        }

        if (File.GetUnixFileMode(context.DataDirectory).HasFlag(UnixFileMode.GroupRead))
        {
            arguments.Add("--allow-group-access");
        }

        UnixFileSystem.CreatePrivateDirectories(data);
        await RunAsync(
            "initdb",
            data,
            ["--no-sync", "--auth=trust", $"--pgdata={data}", .. arguments],
            cancellationToken
        );
        return PostgresVersion.OfDataDirectory(data).Major == major
            ? $"{row[0]}"
            : throw new StepFailedException(
                $"{BinDirectory} does not have version {major}; correct haagent.upgrade.bin_dir"
            );
    }

    /// <summary>Returns the arguments of <c>pg_upgrade</c> that do not describe the old data.</summary>
    public string[] GetUpgradeArguments(PrivateServer server, string user) =>
        [
            "--link",
            $"--jobs={Environment.ProcessorCount}",
            $"--old-bindir={Path.GetDirectoryName(context.Configuration.GetToolPath("postgres"))}",
            $"--new-bindir={BinDirectory}",
            $"--new-datadir={server.Data}",
            $"--new-options={server.GetOptions()}",
            $"--socketdir={server.SocketDirectory}",
            $"--username={user}",
        ];

    /// <param name="data">The new data. The program runs in its parent, and finds a password file there.</param>
    public async Task RunAsync(string program, string data, string[] arguments, CancellationToken cancellationToken)
    {
        var work = Path.GetDirectoryName(data)!;
        var command = new Command(context.Configuration.GetToolPath(program, BinDirectory), arguments)
        {
            WorkingDirectory = work,
            IsWithheld = name => CleanEnvironment.IsWithheld(name) || name.StartsWith("PG", StringComparison.Ordinal),
            Environment = new Dictionary<string, string>
            {
                [BackupTool.MarkerVariable] = context.DataDirectory,
                ["PGPASSFILE"] = Path.Join(work, "pgpass"),
                ["PGOPTIONS"] = "-c statement_timeout=0 -c lock_timeout=0",
            },
        };
        if (
            await context.Runner.RunAsync(command, BackupTool.LongTimeout, cancellationToken) is
            { Succeeded: false } result
        )
        {
            throw new StepFailedException(
                $"{program} of version {major} has failed; remove the cause that it reports",
                Describe(result, work)
            );
        }
    }

    /// <summary>
    /// Includes the report to which <c>pg_upgrade</c> refers, because that file is about to be deleted.
    /// </summary>
    private static string Describe(ProcessResult result, string work)
    {
        const int MaxLines = 12;
        var output = result.Output + result.Error;
        var report = output.Split(['"', ' ', '\n']).LastOrDefault(word => Path.GetExtension(word) is ".txt" or ".log");
        var lines = GetLines(output)
            .Concat(GetLines(report is null ? "" : LogTail.ReadEnd(Path.GetFullPath(report, work))));
        return CredentialMask.MaskCredentials(string.Join("\n  ", lines));

        static IEnumerable<string> GetLines(string text) =>
            text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
                .Where(line => !line.EndsWith(" ok", StringComparison.Ordinal))
                .TakeLast(MaxLines);
    }

    private string Find()
    {
        var (current, oldMajor) = (
            context.Configuration.BinDirectory,
            PostgresVersion.OfDataDirectory(context.DataDirectory).Major
        );
        string[] usual =
        [
            current.Replace($"{oldMajor}", "%v", StringComparison.Ordinal),
            "/usr/lib/postgresql/%v/bin",
            "/usr/pgsql-%v/bin",
        ];
        var directories = (pattern is null ? usual.Except([current]) : [pattern])
            .Select(path => path.Replace("%v", $"{major}", StringComparison.Ordinal))
            .ToList();
        return directories.Find(directory =>
            Required.All(name => UnixFileSystem.IsExecutable(context.Configuration.GetToolPath(name, directory)))
        )
            ?? throw new StepFailedException(
                $"PostgreSQL {major} is not in {string.Join(" or ", directories)}; install it, or set haagent.upgrade.bin_dir"
            );
    }
}
