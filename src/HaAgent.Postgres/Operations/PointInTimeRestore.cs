using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Bootstrapping;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.FileSystem;
using HaAgent.Postgres.Parameters;
using HaAgent.Postgres.Processes;
using HaAgent.Postgres.Provisioning;
using HaAgent.Postgres.Runtime;
using HaAgent.Postgres.Wal;
using Npgsql;

namespace HaAgent.Postgres.Operations;

/// <summary>Recovers a backup next to the data directory, pauses at the target, and installs the result.</summary>
internal sealed class PointInTimeRestore : ICutoverData
{
    private const string SpaceRemedy = "free some space, or choose another member with --member";
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly ServerContext _context;
    private readonly BackupTool _tool;
    private readonly RestoreTarget _target;
    private readonly DataExchange _exchange;
    private readonly PrivateServer _server;
    private readonly RestoredServer _restored;
    private readonly bool _isInspected;

    public PointInTimeRestore(ServerContext context, BackupTool tool, ClusterOperation operation)
    {
        (_context, _tool, _target) = (context, tool, operation.Request.Target ?? new());
        _exchange = new(context, operation.Generation);
        _server = new(context, _exchange.New);
        _restored = new(context, tool, _server);
        _isInspected = !operation.Request.SkipInspection;
    }

    private string Database => _context.Configuration.Database;

    public async Task<StepOutcome> ExecuteAsync(
        StepAction action,
        ClusterState cluster,
        CancellationToken cancellationToken
    )
    {
        _tool.SystemIdentifier = cluster.Initialize;
        return action switch
        {
            StepAction.CheckTarget => await CheckAsync(cluster, cancellationToken),
            StepAction.Recover => await RestoreAsync(cluster, cancellationToken),
            _ => new(),
        };
    }

    public async Task<(string SystemIdentifier, WalPosition Checkpoint)> ConvertAsync(
        Timeline unused,
        CancellationToken cancellationToken
    )
    {
        var control = PgControlFile.Read(_server.Data);
        if (control.State is not (ControlState.InArchiveRecovery or ControlState.ShutDownInRecovery))
        {
            throw new StepFailedException("the restored server is no longer in recovery; restore again");
        }

        // The host may have been rebooted during the inspection.
        if (_server.PidFile is null)
        {
            TimelinePlaceholders.RemoveUnused(_server.Data);
            var values = ConfReader
                .Read(_server.ConfigFile)
                .ToDictionary(setting => setting.Name, setting => setting.Value);
            if (!await RecoverAsync(values, cancellationToken))
            {
                throw DescribeExit();
            }
        }

        TimelinePlaceholders.SkipTo(_server.Data, control.Checkpoint.Timeline, unused);
        await using (var session = await _server.ConnectAsync(Database, cancellationToken))
        {
            await session.ExecuteAsync("SELECT pg_promote(wait_seconds => 86400)");
            await session.ExecuteAsync("SET default_transaction_read_only = off");
            await ClusterBootstrapper.UpdateRolesAsync(session, _context.Options);
        }

        await _server.StopAsync(cancellationToken);
        await _server.RemoveAsync();
        RestoredServer.PermitLinks(_server.Data);
        control = PgControlFile.Read(_server.Data);
        return control.State == ControlState.ShutDown && control.Checkpoint.Timeline >= unused
            ? (control.SystemIdentifier, control.Checkpoint)
            : throw DescribeExit();
    }

    public Task InstallAsync()
    {
        if (!DataExchange.HasData(_exchange.New))
        {
            throw new StepFailedException($"the restored data in {_exchange.New} is gone; restore again");
        }

        _exchange.MoveOut(keep: true);
        _context.CreationMarker.Remove();
        _context.RewindMarker.Remove();
        if (!File.Exists(PostgresConfFile.GetAutoConfPath(_context.DataDirectory)))
        {
            RestoreConfiguration();
        }

        _exchange.MoveIn();
        UnixFileSystem.DeleteDirectoryIfExists(_exchange.New);
        return Task.CompletedTask;
    }

    public Task LinkAsync(Upstream primary, CancellationToken cancellationToken) => throw new NotSupportedException();

    public Task RevertAsync() => _exchange.RevertAsync();

    private async Task<StepOutcome> CheckAsync(ClusterState cluster, CancellationToken cancellationToken)
    {
        if (_target.End && !_isInspected && !_tool.RestoresWithPgBackRest)
        {
            throw new StepFailedException(
                "without pgBackRest, a read error looks like the end of the archive; add --inspect, and check where the data ends"
            );
        }

        _exchange.CheckLayout();
        var backup = BackupChoice.Choose(await _tool.ListAsync(cancellationToken), _target, cluster)[0];
        var control = await _context.ControlData.ReadAsync(cancellationToken);
        if (
            ValueParsers.ParseInteger(control.GetValueOrDefault("Bytes per WAL segment")) is { } segmentBytes
            && BackupChoice.FindGap(await _tool.ListWalAsync(backup, cancellationToken), _target, segmentBytes)
                is { } last
        )
        {
            throw new StepFailedException(
                $"the WAL archive has a gap after {last}; choose a target before it, or after a later backup"
            );
        }

        DiskSpace.Require(
            backup.Bytes,
            SpaceRemedy,
            [_exchange.Root, .. (await LocateTablespacesAsync(backup, cancellationToken)).Values]
        );
        return new()
        {
            Note =
                $"{_context.Options.Name} can restore the backup {backup.Label}{(_target.Name is null ? "" : " or an older one")} ({Quantities.FormatBytes(backup.Bytes)})",
            CanBackUp = _tool.CanCreate,
        };
    }

    private async Task<StepOutcome> RestoreAsync(ClusterState cluster, CancellationToken cancellationToken)
    {
        var timeline = _target.Timeline > 0 ? _target.Timeline : cluster.LastPrimaryTimeline.Value;
        foreach (var backup in BackupChoice.Choose(await _tool.ListAsync(cancellationToken), _target, cluster))
        {
            await _exchange.DeleteAsync();
            UnixFileSystem.CreatePrivateDirectories(_server.Data);
            var tablespaces = (await LocateTablespacesAsync(backup, cancellationToken)).ToDictionary(
                entry => entry.Key,
                entry => _exchange.CreateDirectoryFor(entry.Value, "new")
            );
            await _tool.RestoreAsync(_server.Data, backup, tablespaces, cancellationToken);
            _restored.Isolate(tablespaces.Values);
            if (PgControlFile.Read(_server.Data).SystemIdentifier != cluster.Initialize)
            {
                throw new StepFailedException($"the backup {backup.Label} belongs to another cluster");
            }

            if (await RecoverAsync(_restored.Prepare(_target with { Timeline = timeline }), cancellationToken))
            {
                return await DescribeResultAsync(cluster.Status.Optime, cancellationToken);
            }
        }

        throw DescribeExit();
    }

    /// <summary>This member's location of a tablespace may differ from that of the member that was backed up.</summary>
    private async Task<Dictionary<string, string>> LocateTablespacesAsync(
        BackupInfo backup,
        CancellationToken cancellationToken
    ) =>
        (await _tool.ListTablespacesAsync(backup, cancellationToken)).ToDictionary(
            entry => entry.Key,
            entry =>
                new FileInfo(Path.Join(_context.DataDirectory, "pg_tblspc", entry.Key)).LinkTarget?.TrimEnd('/')
                ?? entry.Value
        );

    /// <returns>Whether the server has paused at the target.</returns>
    private async Task<bool> RecoverAsync(Dictionary<string, string> values, CancellationToken cancellationToken)
    {
        await RaiseLimitsAsync(values, cancellationToken);
        do
        {
            _server.Configure(values);
            await _server.StartAsync(binDirectory: null, cancellationToken);
            while (
                _server.PidFile is not null
                && !_server.Log.Contains("hot standby is not possible", StringComparison.Ordinal)
            )
            {
                if (
                    ToolMessages.IsRecoveryPaused(_server.Log)
                    || (_target.End && await IsWaitingForWalAsync(cancellationToken))
                )
                {
                    return true;
                }

                DiskSpace.Require(bytes: 0, SpaceRemedy, _server.Data);
                await Task.Delay(PollInterval, _context.Clock, cancellationToken);
            }
        } while (await RaiseLimitsAsync(values, cancellationToken));
        return false;
    }

    /// <summary>A hot standby needs the limits that the primary had when it wrote the WAL.</summary>
    /// <returns>Whether a limit was too low.</returns>
    private async Task<bool> RaiseLimitsAsync(Dictionary<string, string> values, CancellationToken cancellationToken)
    {
        var control = new PgControlData(_context.Runner, () => _context.Configuration, _server.Data);
        var higher = await control.ReadHigherLimitsAsync(values, cancellationToken);
        higher.ForEach(limit => values[limit.Key] = $"{limit.Value}");
        return higher.Count > 0;
    }

    private async Task<bool> IsWaitingForWalAsync(CancellationToken cancellationToken)
    {
        try
        {
            await using var session = await _server.ConnectAsync(Database, cancellationToken);
            return await session.QueryAsync(
                "SELECT FROM pg_stat_activity WHERE wait_event = 'RecoveryRetrieveRetryInterval'"
            )
                is [_];
        }
        catch (NpgsqlException e) when (e.IsTransient)
        {
            return false; // The server is exiting, and its log has the cause.
        }
    }

    private async Task<StepOutcome> DescribeResultAsync(Lsn lastKnown, CancellationToken cancellationToken)
    {
        await using var session = await _server.ConnectAsync(Database, cancellationToken);
        var row = (
            await session.QueryAsync(
                "SELECT pg_last_wal_replay_lsn()::text, pg_last_xact_replay_timestamp()::text, current_user::text"
            )
        )[0];
        var commit = row[1] is null ? "" : $", and its last commit is from {row[1]}";
        string[] psql =
        [
            "psql",
            "-h",
            _server.SocketDirectory,
            "-p",
            $"{PrivateServer.Port}",
            "-U",
            $"{row[2]}",
            Database,
        ];
        var isIncomplete = _target.End && Lsn.TryParse($"{row[0]}", out var end) && end < lastKnown;
        var access =
            $" To read it on {_context.Options.Name}, as {Environment.UserName}: {string.Join(' ', psql.Select(ShellArguments.Quote))}";
        return new()
        {
            Note = $"The restored data ends at {row[0]}{commit}.{(_isInspected ? access : "")}",
            Warning = isIncomplete ? $"the last primary had reached {lastKnown}" : null,
        };
    }

    private StepFailedException DescribeExit() =>
        _restored.DescribeExit(
            _target.Name is not null
                ? "the restore point was not found; check its name, --timeline and the WAL archive"
                : "the WAL archive ends or has a gap before the target; check the target, or use --to-end",
            "a tablespace was created between the backup and the target; choose an earlier target, or see docs/operate/restore.md#create-the-cluster-again-from-a-backup"
        );

    /// <summary>Takes the operator's files from the backup, for a member that has lost its data directory.</summary>
    private void RestoreConfiguration()
    {
        var missing = Directory
            .GetFileSystemEntries(_exchange.New)
            .Except(DataExchange.ListServerEntries(_exchange.New))
            .Where(path =>
                Path.GetFileName(path) is not "global" and var name
                && !Path.Exists(Path.Join(_context.DataDirectory, name))
            );
        DataExchange.Move(missing, _context.DataDirectory);
        if (Path.Join(_context.DataDirectory, RestoredServer.SavedAutoConf) is var saved && File.Exists(saved))
        {
            File.Move(saved, PostgresConfFile.GetAutoConfPath(_context.DataDirectory));
        }

        new DataDirectoryManager(_context).RestrictPermissions();
        CopiedDataDirectory.PrepareForStart(_context);
    }
}
