using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>
/// Publishes the state of the postmaster and the server's SQL status to the <see cref="ReadingCache"/>. A poll also
/// runs the <see cref="DataDirectoryMonitor"/> and the <see cref="StartupMonitor"/>.
/// </summary>
internal sealed class ServerMonitor : IAsyncDisposable
{
    public const string UnidentifiedServer =
        "PostgreSQL runs in the data directory, but the agent cannot find its processes, and so can neither stop nor promote it. Stop it by hand, and let the agent start it";

    private const string ReplacedDirectory = "the data directory was replaced while the server was running";

    private static readonly TimeSpan DisposeTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan HeartbeatTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan OnDemandProbeTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ChildCrashPollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RecoveryPollInterval = TimeSpan.FromMilliseconds(250);

    private readonly ServerContext _context;
    private readonly ChildCrashDetector _childCrashes;
    private readonly DataDirectoryMonitor _directory;
    private readonly StartupMonitor _startup;
    private readonly PollScheduler _polls;
    private readonly ProbeCoalescer _onDemandProbes;
    private readonly NextRecordReader _nextRecord;
    private readonly PostgresProbe _heartbeatProbe;
    private readonly PostgresProbe _onDemandProbe;
    private readonly ProbeRateLimiter _rateLimiter = new();
    private Task _fileComparison = Task.CompletedTask;

    public ServerMonitor(ServerContext context)
    {
        _context = context;
        _childCrashes = new ChildCrashDetector(context, PollAfterChildCrashAsync);
        _directory = new DataDirectoryMonitor(context, _childCrashes);
        _startup = new StartupMonitor(context);
        _polls = new PollScheduler(PollAndReportErrorAsync);
        _onDemandProbes = new ProbeCoalescer(_rateLimiter, context.Clock, ProbeOnDemandAsync);
        _nextRecord = new NextRecordReader(context.DataDirectory, context.Clock);
        var loginFailures = new LoginFailureReporter(
            detail => PgLog.LoginRefused(context.Log, GetUserName(context.Configuration.Local.Superuser), detail),
            context.Clock
        );

        // The probes share one tracker, so that they report the same timeline.
        var timelines = new ReplicaTimelineTracker(
            new ReplayTimelineQuery(context.Connections, context.Clock),
            context.Clock
        );
        _heartbeatProbe = CreateProbe();
        _onDemandProbe = CreateProbe();
        context.Postmaster.Changed += OnProcessChanged;

        // The server's state before the agent started is unknown. Publish the initial process state, which assumes that
        // the server has only just stopped.
        context.Readings.Update(before => before with { Process = context.Postmaster.Process });

        PostgresProbe CreateProbe() => new(context.Connections, loginFailures, timelines, context.Clock);
    }

    /// <inheritdoc cref="DataDirectoryMonitor.PidFile"/>
    public PostmasterPidFile? PidFile => _directory.PidFile;

    /// <summary>Starts a poll unless one is already running.</summary>
    public void RequestPoll() => _polls.Start(PollScope.Full, repeat: false);

    /// <summary>Starts a poll that reads the directory only for a new server, unless a poll is running.</summary>
    public void RequestQuery() => _polls.Start(PollScope.QueryOnly, repeat: false);

    /// <summary>
    /// Requests a poll after a change. If a poll is running, it may have missed the change, so another one follows.
    /// </summary>
    public void RequestFreshPoll() => _polls.Start(PollScope.Full, repeat: true);

    /// <summary>Waits for a poll that starts after this call.</summary>
    public Task PollAsync() => _polls.WaitForNextAsync(PollScope.Full);

    /// <summary>
    /// Returns the latest reading, with the result of an SQL probe that started after this call began. That result is
    /// <see cref="SqlReading.Unknown"/> if the deadline passes first.
    /// </summary>
    public async Task<PostgresReading> ProbeAsync(Instant deadline, CancellationToken cancellationToken)
    {
        var probeTask = _onDemandProbes.JoinNextAsync();
        SqlReading sql;
        try
        {
            var remaining = deadline - _context.Now;
            sql =
                remaining <= TimeSpan.Zero
                    ? new SqlReading.Unknown("the deadline passed before the probe could start")
                    : await probeTask
                        .WaitAsync(TaskWait.ClampTimeout(remaining), _context.Clock, cancellationToken)
                        .ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            sql = new SqlReading.Unknown("the probe timed out");
        }

        return _context.Readings.Latest with
        {
            Sql = sql,
        };
    }

    /// <inheritdoc cref="DataDirectoryMonitor.IsAboutToListenAsync"/>
    public Task<bool> IsAboutToListenAsync(ServerProcess.Running server) => _directory.IsAboutToListenAsync(server);

    public async ValueTask DisposeAsync()
    {
        _polls.Stop();
        _context.Postmaster.Changed -= OnProcessChanged;
        try
        {
            await _polls.Running.WaitAsync(DisposeTimeout, _context.Clock).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // Do not wait for a hung server or disk.
        }

        _childCrashes.Dispose();
        _directory.Dispose();
        await _heartbeatProbe.DisposeAsync().ConfigureAwait(false);
        await _onDemandProbe.DisposeAsync().ConfigureAwait(false);
    }

    private static string GetUserName(UserCredentials user) => user.Username ?? Environment.UserName;

    private void OnProcessChanged()
    {
        ServerProcess process = new ServerProcess.None();
        var previous = process;
        _context.Readings.Update(before =>
        {
            // Read the state under the cache's lock, so that a concurrent update cannot publish an older state last.
            previous = before.Process;
            process = _context.Postmaster.Process;
            if (process == before.Process)
            {
                return before;
            }

            var reason = process.IsRunning ? "not probed yet" : "PostgreSQL is not running";
            return before with
            {
                Process = process,
                Directory = WalEndInspector.WithoutWalEnd(before.Directory),
                IsKilled = false,
                IsDirectoryReplaced = false,
                Sql = new SqlReading.Unknown(reason),
                Startup = null,
            };
        });
        if (process is ServerProcess.Running running)
        {
            PgLog.Running(_context.PostmasterLog, running.Pid);
        }
        else if (process is ServerProcess.Unknown)
        {
            _context.Warn(UnidentifiedServer);
        }
        else if (process is ServerProcess.None)
        {
            _context.Observe("reporting the exit of PostgreSQL", new ExitReporter(_context).ReportAsync(previous));
        }

        RequestFreshPoll();
    }

    /// <summary>
    /// Polls until the server has recovered from the crash of a child process. The replicas reconnect only when the
    /// agent reports that the server is running again.
    /// </summary>
    private async Task PollAfterChildCrashAsync()
    {
        while (!_polls.IsStopped && _childCrashes.HasCrashed(_context.Postmaster.Process))
        {
            await PollAsync();
            var reading = _context.Readings.Latest;
            if (reading.Directory is not DataDirectory.Initialized directory || !directory.IsCrashedPrimary)
            {
                return; // The checkpointer has exited because of a clean shutdown.
            }

            await Task.Delay(
                reading.Sql is SqlReading.Rejecting ? RecoveryPollInterval : ChildCrashPollInterval,
                _context.Clock
            );
        }
    }

    /// <summary>Probes the server, and repeats the probe if it may have used a connection that a crash broke.</summary>
    private async Task<(SqlReading Reading, int Version)> QueryAsync(
        PostgresProbe probe,
        ServerProcess server,
        TimeSpan timeout
    )
    {
        if (server is ServerProcess.Running running && await IsAboutToListenAsync(running))
        {
            return (new SqlReading.Unknown("PostgreSQL does not listen yet"), 0);
        }

        var deadline = _context.Now + timeout;
        var result = await probe.ProbeAsync(PidFile, server, deadline);
        if (result.Reading is SqlReading.Unknown && _childCrashes.HasCrashed(server))
        {
            result = await probe.ProbeAsync(PidFile, server, deadline);
        }

        // A session can outlive a crashed postmaster for a moment, and then shows no WAL senders. Such a reading would
        // remove the standbys from /sync, so that none of them could be elected.
        var isAnswered = result.Reading is SqlReading.Answered;
        if (isAnswered && server is ServerProcess.Running queried && _context.Postmaster.HasExited(queried))
        {
            return (new SqlReading.Unknown("PostgreSQL is not running"), result.Version);
        }

        // A standby that cannot be promoted must not appear as a candidate.
        if (server is ServerProcess.Unknown && result.Reading is not SqlReading.Answered { InRecovery: false })
        {
            return (new SqlReading.Unknown(UnidentifiedServer), result.Version);
        }

        if (_context.Readings.Latest.IsDirectoryReplaced && result.Reading is SqlReading.Answered { InRecovery: true })
        {
            return (new SqlReading.Unknown(ReplacedDirectory), result.Version);
        }

        return (await _nextRecord.AddToAsync(result.Reading), result.Version);
    }

    private async Task PollAndReportErrorAsync(PollScope scope)
    {
        try
        {
            await PollOnceAsync(scope);
        }
        catch (Exception e)
        {
            // An unexpected error must be reported and must not stop later polls.
            PgLog.PollFailed(_context.Log, e);
            _context.Readings.UpdateSql(new SqlReading.Unknown(e.Message), version: 0);
        }
    }

    private async Task PollOnceAsync(PollScope scope)
    {
        var readsDirectory = scope == PollScope.Full || await _directory.WasStartedSinceLastPollAsync();
        var diskPoll = readsDirectory ? _directory.PollAsync() : Task.CompletedTask;
        if (_context.Postmaster.Process is not ServerProcess.Running knownProcess || PidFile?.Pid != knownProcess.Pid)
        {
            // The server's address is not known yet, so wait for the disk poll. It reads the address from the PID file,
            // and may find a running server.
            await diskPoll;
        }

        var process = _context.Postmaster.Process;
        if (process.IsRunning)
        {
            // The password file may be on another file system, whose hang must block neither the poll nor the disk
            // thread.
            if (_fileComparison.IsCompleted && scope == PollScope.Full)
            {
                _fileComparison = Task.Run(CompareFiles);
                _context.Observe("comparing the configuration files", _fileComparison);
            }

            var (sql, version) = await QueryAsync(_heartbeatProbe, process, HeartbeatTimeout);
            _context.Readings.UpdateSql(sql, version);
            if (sql is SqlReading.Answered { InRecovery: false } && process is ServerProcess.Running running)
            {
                _childCrashes.Watch(running);
                _context.Sessions.LeaveSlotDatabases();
            }
        }
        else if (await _context.Binary.GetInfoAsync(CancellationToken.None) is { } binary)
        {
            _context.Readings.Update(before =>
                before.IsRunning ? before : before with { ServerVersion = binary.Version.Number }
            );
        }

        await diskPoll;
        await _startup.PollAsync(PidFile);
    }

    private void CompareFiles()
    {
        var drift = _context.WrittenFiles.FindDrifted() switch
        {
            [] => FileDrift.None,
            [var path] when path == _context.Options.PassFile => FileDrift.PasswordFile,
            _ => FileDrift.ServerFiles,
        };
        var hasRewindTool = ExecutableLocator.IsExecutable(_context.Configuration.GetToolPath("pg_rewind"));
        _context.Readings.Update(before => before with { Drift = drift, HasRewindTool = hasRewindTool });
    }

    private async Task<SqlReading> ProbeOnDemandAsync()
    {
        if (await _directory.WasStartedSinceLastPollAsync())
        {
            await PollAsync();
        }

        var process = _context.Postmaster.Process;
        if (!process.IsRunning)
        {
            return new SqlReading.Unknown("PostgreSQL is not running");
        }

        _rateLimiter.RecordProbe(_context.Now);
        var (sql, version) = await QueryAsync(_onDemandProbe, process, OnDemandProbeTimeout);
        if (_onDemandProbe.HasFailedToConnect && _context.Readings.Latest.Sql is SqlReading.Answered)
        {
            // The open sessions may still work, so the failure must not make the health checks fail.
            await _polls.WaitForNextAsync(PollScope.QueryOnly);
            return _context.Readings.Latest.Sql;
        }

        _context.Readings.UpdateSql(sql, version);
        return sql;
    }
}
