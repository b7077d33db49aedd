using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.FileSystem;
using HaAgent.Postgres.Parameters;
using HaAgent.Postgres.Processes;
using HaAgent.Postgres.Runtime;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres.Operations;

/// <summary>Restores the latest backup into a scratch directory, recovers it, and runs the check query.</summary>
/// <remarks>A failure is a <see cref="StepFailedException"/>.</remarks>
public sealed class RestoreTest
{
    private const int Port = 5432;

    /// <summary>The test must not fill a disk that the server may use too.</summary>
    private const long ReservedBytes = 256 << 20;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly ServerContext _context;
    private readonly BackupTool _tool;
    private readonly JsonObject _settings;
    private readonly string _parent;
    private readonly string _root;

    internal RestoreTest(ServerContext context, BackupTool tool, JsonObject settings)
    {
        (_context, _tool, _settings) = (context, tool, settings);
        _parent = BackupSchema.ScratchDirectory.Read(settings) ?? Path.GetDirectoryName(context.DataDirectory) ?? "/";

        // Members may share the parent, and their names would make the path of the socket too long.
        var member = SHA256.HashData(Encoding.UTF8.GetBytes($"{context.Options.Scope}/{context.Options.Name}"));
        _root = Path.Join(_parent, $"haagent-verify-{Convert.ToHexStringLower(member, 0, 4)}");
    }

    private string Data => Path.Join(_root, "data");

    private string Links => Path.Join(Data, "pg_tblspc");

    private long FreeBytes => new DriveInfo(_parent).AvailableFreeSpace;

    /// <summary>Checks that there is a backup, and room for it. Changes nothing.</summary>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        if (await _tool.ListAsync(cancellationToken) is not [.., var latest])
        {
            throw new StepFailedException("there is no backup; run haagentctl backup create");
        }

        var needed = latest.Bytes + (latest.Bytes / 10) + ReservedBytes;
        if (!UnixFileSystem.IsDirectoryWritable(_parent) || FreeBytes < needed)
        {
            throw new StepFailedException(
                $"the agent cannot write {Quantities.FormatBytes(needed)} to {_parent}; set haagent.backup.scratch_dir"
            );
        }
    }

    /// <summary>On the primary, creates a restore point and waits until its WAL is archived.</summary>
    public async Task ArchiveWalAsync(string restorePoint, CancellationToken cancellationToken)
    {
        const string IsWaiting = "SELECT FROM pg_ls_archive_statusdir() WHERE name = $1 || '.ready'";
        var deadline = _context.Now + Timeout;
        await using var session = await _context.ConnectAsync(Timeout * 2, cancellationToken);
        var file =
            $"{(await session.QueryAsync("SELECT pg_walfile_name(pg_create_restore_point($1))", restorePoint))[0][0]}";
        await session.ExecuteAsync("SELECT pg_switch_wal()::text");
        while (await session.QueryAsync(IsWaiting, file) is [_, ..])
        {
            if (_context.Now > deadline)
            {
                throw new StepFailedException($"the WAL file {file} is not archived; see haagentctl doctor");
            }

            await Task.Delay(PollInterval, _context.Clock, cancellationToken);
        }
    }

    /// <summary>Recovers up to the restore point, so that a gap in the archive is a failure.</summary>
    public async Task RunAsync(string restorePoint, CancellationToken cancellationToken)
    {
        await CleanUpAsync();
        await CheckAsync(cancellationToken);
        try
        {
            UnixFileSystem.CreatePrivateDirectories(Data);
            await _tool.RestoreAsync(Data, Path.Join(_root, "tablespaces"), cancellationToken);
            ConfineLinks();
            await WriteConfigurationAsync(restorePoint, cancellationToken);
            await RecoverAsync(cancellationToken);
            await RunQueryAsync(cancellationToken);
        }
        finally
        {
            await CleanUpAsync();
        }
    }

    /// <summary>Stops and removes what a test has left, including that of a previous agent.</summary>
    public async Task CleanUpAsync()
    {
        // After a reboot, the PID may belong to another process.
        if (
            Directory.Exists(Data)
            && PostmasterPidFile.TryRead(Data) is { Pid: var pid }
            && UnixFileSystem.GetRealPath($"/proc/{pid}/cwd") == UnixFileSystem.GetRealPath(Data)
        )
        {
            var stop = new Command(
                _context.Configuration.GetToolPath("pg_ctl"),
                ["stop", "-D", Data, "-m", "immediate"]
            );
            await _context.Runner.RunAsync(stop, Timeout, CancellationToken.None);
        }

        if (Directory.Exists(Links))
        {
            File.SetUnixFileMode(Links, File.GetUnixFileMode(Links) | UnixFileMode.UserWrite);
        }

        UnixFileSystem.DeleteDirectoryIfExists(_root);
    }

    /// <summary>Keeps recovery from writing into the directories of this member's own server.</summary>
    private void ConfineLinks()
    {
        var restored = Directory.GetFileSystemEntries(Links);
        var root = UnixFileSystem.GetRealPath(_root) ?? _root;
        var paths = restored.Concat(Directory.GetDirectories(Data)).Select(UnixFileSystem.GetRealPath);
        if (paths.Any(path => path is null || !UnixFileSystem.IsWithin(path, root)))
        {
            throw new StepFailedException("the restored data has a link that leaves the scratch directory");
        }

        // Both this file and the replay of CREATE TABLESPACE would link to the live location, and overwrite its pages.
        // That record can be replayed even if the backup has the tablespace, so no new link is permitted at all.
        File.Delete(Path.Join(Data, "tablespace_map"));
        File.SetUnixFileMode(Links, UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    /// <summary>Without TCP, archiving and workers, the server cannot reach the cluster or a publisher.</summary>
    private async Task WriteConfigurationAsync(string restorePoint, CancellationToken cancellationToken)
    {
        const string NeededSettings = """
            SELECT name, setting FROM pg_settings
             WHERE name IN ('max_locks_per_transaction', 'shared_preload_libraries', 'dynamic_library_path',
                            'restore_command')
            UNION ALL -- The WAL may be from a time with a higher limit.
            SELECT name, GREATEST(setting::int, 500)::text FROM pg_settings WHERE name = 'max_prepared_transactions'
            """;
        await using var session = await _context.ConnectAsync(Timeout, cancellationToken);
        var values = (await session.QueryAsync(NeededSettings)).ToDictionary(row => $"{row[0]}", row => $"{row[1]}");
        var autoConf = PostgresConfFile.GetAutoConfPath(Data);
        values["restore_command"] = _tool.GetWalCommand(Data)
            ?? ConfReader.Read(autoConf).FindEffective("restore_command")?.Value
            ?? _context.Configuration.RecoveryConf.GetValueOrDefault("restore_command", values["restore_command"]);
        values["recovery_target_name"] = restorePoint;
        values["recovery_target_action"] = "promote";
        values["recovery_target_timeline"] = ChooseTimeline();
        (values["listen_addresses"], values["port"], values["unix_socket_directories"]) = (
            "",
            $"{Port}",
            $"\"{_root}\""
        );
        values["max_worker_processes"] = values["max_logical_replication_workers"] = "0";
        values["hot_standby"] = values["autovacuum"] = values["fsync"] = values["huge_pages"] = "off";
        Replace(
            "postgresql.conf",
            string.Concat(values.Select(entry => $"{entry.Key} = {PostgresConfFile.Quote(entry.Value)}\n"))
        );
        Replace("pg_hba.conf", "local all all trust\n");
        Replace("recovery.signal", "");
        File.Delete(autoConf);
        File.Delete(Path.Join(Data, "standby.signal"));

        // The restored file may be a link to the server's own.
        void Replace(string name, string content)
        {
            File.Delete(Path.Join(Data, name));
            File.WriteAllText(Path.Join(Data, name), content);
        }
    }

    /// <summary>A numeric recovery_target_timeline needs a history file, which may predate the archive.</summary>
    private string ChooseTimeline()
    {
        var label = Path.Join(Data, "backup_label");
        var live = (_context.Readings.Latest.Sql as SqlReading.Answered)?.Timeline.Value;
        return live switch
        {
            null or 0 => "latest",
            _ when File.Exists(label) && File.ReadLines(label).Contains($"START TIMELINE: {live}") => "current",
            _ => $"{live}",
        };
    }

    private async Task RecoverAsync(CancellationToken cancellationToken)
    {
        // CleanUpAsync ends the server, because a kill would leave its shared memory behind.
        var command = new Command(_context.Configuration.GetToolPath("postgres"), ["-D", Data]);
        var server = _context.Runner.RunAsync(command, BackupTool.LongTimeout, CancellationToken.None);
        while (PostmasterPidFile.TryRead(Data) is var state && state is not { Status: PostmasterStatus.Ready })
        {
            if (server.IsCompleted)
            {
                var log = (await server).Error;
                var cause = log switch
                {
                    _ when log.Contains("Tablespace/CREATE", StringComparison.Ordinal) =>
                        "a tablespace is newer than the last backup; run haagentctl backup create",
                    _ when log.Contains("recovery ended before", StringComparison.Ordinal) =>
                        "the WAL archive has a gap; run haagentctl backup create",
                    _ => "the restored server does not start",
                };
                throw new StepFailedException(cause, FailureCause.Quote(log));
            }

            if (state is not null && FreeBytes < ReservedBytes)
            {
                throw new StepFailedException($"{_parent} is almost full; set haagent.backup.scratch_dir");
            }

            await Task.Delay(PollInterval, _context.Clock, state is null ? CancellationToken.None : cancellationToken);
        }
    }

    private async Task RunQueryAsync(CancellationToken cancellationToken)
    {
        var database = BackupSchema.CheckDatabase.Read(_settings);
        var source = PostgresConnections.GetPlainSource(
            _root,
            Port,
            _context.Options.Superuser,
            database,
            (int)Timeout.TotalSeconds
        );
        try
        {
            await using var session = await SqlSession.OpenAsync(
                source,
                _context.Clock,
                BackupTool.LongTimeout,
                cancellationToken
            );
            if (
                await session.QueryAsync(BackupSchema.CheckQuery.Read(_settings)) is not [[not (null or false), ..], ..]
            )
            {
                throw new StepFailedException("haagent.backup.check_query has returned false, null or no row");
            }
        }
        catch (NpgsqlException e)
        {
            throw new StepFailedException("haagent.backup.check_query has failed", SqlErrors.Describe(e));
        }
    }
}
