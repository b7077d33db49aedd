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
    private const string SpaceRemedy = "set haagent.backup.scratch_dir";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly ServerContext _context;
    private readonly BackupTool _tool;
    private readonly JsonObject _settings;
    private readonly PrivateServer _server;
    private readonly string _root;

    internal RestoreTest(ServerContext context, BackupTool tool, JsonObject settings)
    {
        (_context, _tool, _settings) = (context, tool, settings);
        var parent = BackupSchema.ScratchDirectory.Read(settings) ?? Path.GetDirectoryName(context.DataDirectory);

        // Members may share the parent.
        _root = Path.Join(
            parent,
            $"haagent-verify-{PrivateServer.Abbreviate($"{context.Options.Scope}/{context.Options.Name}")}"
        );
        _server = new(context, Path.Join(_root, "data"));
    }

    /// <summary>Checks that there is a backup, and room for it. Changes nothing.</summary>
    /// <returns>The latest backup.</returns>
    public async Task<BackupInfo> CheckAsync(CancellationToken cancellationToken)
    {
        if (await _tool.ListAsync(cancellationToken) is not [.., var latest])
        {
            throw new StepFailedException("there is no backup; run haagentctl backup create");
        }

        DiskSpace.Require(latest.Bytes, SpaceRemedy, _root);
        return latest;
    }

    /// <summary>On the primary, creates a restore point and waits until its WAL is archived.</summary>
    public async Task ArchiveWalAsync(string restorePoint, CancellationToken cancellationToken)
    {
        const string IsWaiting = "SELECT FROM pg_ls_archive_statusdir() WHERE name = $1 || '.ready'";
        var deadline = _context.Now + Timeout;
        await using var session = await _context.ConnectAsync(Timeout * 2, cancellationToken);

        // A recovery to a time needs a later commit.
        await session.ExecuteAsync("SELECT pg_current_xact_id()::text");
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
        var latest = await CheckAsync(cancellationToken);
        try
        {
            UnixFileSystem.CreatePrivateDirectories(_server.Data);
            await _tool.RestoreAsync(_server.Data, latest, tablespaces: [], cancellationToken);
            await RecoverAsync(restorePoint, cancellationToken);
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
        await _server.RemoveAsync();
        RestoredServer.PermitLinks(_server.Data);
        UnixFileSystem.DeleteDirectoryIfExists(_root);
    }

    private async Task RecoverAsync(string restorePoint, CancellationToken cancellationToken)
    {
        var restored = new RestoredServer(_context, _tool, _server);
        restored.Isolate(_root);
        var timeline = (_context.Readings.Latest.Sql as SqlReading.Answered)?.Timeline.Value ?? 0;
        var values = restored.Prepare(new(Name: restorePoint, Timeline: timeline));
        values["recovery_target_action"] = "promote";
        values["max_worker_processes"] = "0";
        values["hot_standby"] = values["archive_mode"] = values["fsync"] = "off";

        // The WAL may be from a time with a higher limit.
        values["max_prepared_transactions"] =
            $"{Math.Max(500, ValueParsers.ParseInteger(values["max_prepared_transactions"]) ?? 0)}";
        _server.Configure(values);
        await _server.StartAsync(binDirectory: null, cancellationToken);
        while (_server.PidFile is var file && file is not { Status: PostmasterStatus.Ready })
        {
            if (file is null)
            {
                throw restored.DescribeExit(
                    "the WAL archive has a gap; run haagentctl backup create",
                    "a tablespace is newer than the last backup; run haagentctl backup create"
                );
            }

            DiskSpace.Require(bytes: 0, SpaceRemedy, _root);
            await Task.Delay(PollInterval, _context.Clock, cancellationToken);
        }
    }

    private async Task RunQueryAsync(CancellationToken cancellationToken)
    {
        try
        {
            await using var session = await _server.ConnectAsync(
                BackupSchema.CheckDatabase.Read(_settings),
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
