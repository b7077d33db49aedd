using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres;

/// <summary>
/// Polls the data directory, the postmaster process and the probe query, and publishes the results to the
/// <see cref="ReadingBoard"/>.
/// </summary>
internal sealed class Observer : IAsyncDisposable
{
    private static readonly TimeSpan DiskAnswersWithin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan HeartbeatWithin = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan AnswerWithin = TimeSpan.FromSeconds(1);

    private readonly ServerContext _context;
    private readonly DataDirectoryReader _reader;
    private readonly PostgresProbe _heartbeat;
    private readonly PostgresProbe _answers;
    private readonly AnswerPace _pace = new();
    private readonly Lock _gate = new();
    private volatile PostmasterPidFile? _pidFile;
    private Task _looking = Task.CompletedTask;
    private bool _lookAgain;
    private Task<SqlReading> _answer = Task.FromResult<SqlReading>(new SqlReading.Unknown("not probed yet"));
    private Task<SqlReading>? _nextAnswer;
    private volatile bool _disposed;

    public Observer(ServerContext context)
    {
        _context = context;
        _reader = new DataDirectoryReader(context.Options, context.Marker, context.RewindMarker);
        var logins = new LoginComplaint(
            detail => PgLog.LoginRefused(context.Log, UserName(context.Configuration.Local.Superuser), detail),
            context.Clock
        );
        var replication = new LoginComplaint(
            detail => PgLog.ReplicationRefused(context.Log, UserName(context.Configuration.Local.Replication), detail),
            context.Clock
        );

        // Both probes share one tracker, so that they report the same timeline.
        var timelines = new ReplicaTimeline(
            new ReplayTimeline(context.Connections, context.Clock),
            replication,
            context.Clock
        );
        _heartbeat = new PostgresProbe(context.Connections, logins, timelines, context.Clock);
        _answers = new PostgresProbe(context.Connections, logins, timelines, context.Clock);
        context.Postmaster.Changed += OnProcessChanged;

        // The history is unknown, so the first reading assumes that the server has only just stopped.
        context.Board.Post(before => before with { Process = context.Postmaster.Process });
    }

    private static string UserName(UserCredentials user) => user.Username ?? Environment.UserName;

    /// <summary>Starts a poll unless one is already running.</summary>
    public void LookSoon() => Begin(again: false);

    /// <summary>
    /// Requests a poll after a change. If a poll is running, it may have missed the change, so another one follows.
    /// </summary>
    public void LookAgain() => Begin(again: true);

    /// <summary>Waits for a poll that starts after this call.</summary>
    public async Task LookAsync()
    {
        Task running;
        lock (_gate)
        {
            running = _looking;
        }

        await running.ConfigureAwait(false);
        await Begin(again: false).ConfigureAwait(false);
    }

    /// <summary>Returns the latest reading, with an SQL result that was measured after this call began.</summary>
    public async Task<PostgresReading> AnswerAsync(Instant notAfter, CancellationToken stop)
    {
        Task<SqlReading> reading;
        lock (_gate)
        {
            reading = _nextAnswer ??= MeasureAfterAsync(_answer);
        }

        SqlReading measured;
        try
        {
            var left = notAfter - _context.Now;
            measured =
                left <= TimeSpan.Zero
                    ? new SqlReading.Unknown("the deadline passed before the probe could start")
                    : await reading.WaitAsync(Waiting.Bounded(left), _context.Clock, stop).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            measured = new SqlReading.Unknown("the probe timed out");
        }

        return _context.Board.Latest with
        {
            Sql = measured,
        };
    }

    public async ValueTask DisposeAsync()
    {
        _disposed = true;
        _context.Postmaster.Changed -= OnProcessChanged;
        Task looking;
        lock (_gate)
        {
            looking = _looking;
        }

        try
        {
            await looking.WaitAsync(TimeSpan.FromSeconds(1), _context.Clock).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // Do not wait for a hung server or disk.
        }

        await _heartbeat.DisposeAsync().ConfigureAwait(false);
        await _answers.DisposeAsync().ConfigureAwait(false);
    }

    private void OnProcessChanged()
    {
        ServerProcess process = new ServerProcess.None();
        _context.Board.Post(before =>
        {
            // Read the state under the cache's lock, so that a concurrent update cannot publish an older state last.
            process = _context.Postmaster.Process;
            if (process == before.Process)
            {
                return before;
            }

            var reason = process is ServerProcess.Running ? "not probed yet" : "PostgreSQL is not running";
            return before with
            {
                Process = process,
                Directory = WithoutWalEnd(before.Directory),
                Sql = new SqlReading.Unknown(reason),
            };
        });
        if (process is ServerProcess.Running running)
        {
            PgLog.Running(_context.PostmasterLog, running.Pid);
        }
        else if (process is ServerProcess.None)
        {
            PgLog.Ended(_context.PostmasterLog);
        }

        Begin(again: true);
    }

    /// <summary>Starts a poll, or returns the running one.</summary>
    /// <param name="again">Whether a running poll must be followed by another one.</param>
    private Task Begin(bool again)
    {
        lock (_gate)
        {
            if (_disposed)
            {
                return Task.CompletedTask;
            }

            if (_looking.IsCompleted)
            {
                _looking = Task.Run(LookRepeatedlyAsync);
            }
            else
            {
                _lookAgain |= again;
            }

            return _looking;
        }
    }

    private async Task LookRepeatedlyAsync()
    {
        bool again;
        do
        {
            try
            {
                await LookOnceAsync();
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // An unexpected error must be reported and must not stop later polls.
                PgLog.LookFailed(_context.Log, e);
                _context.Board.PostSql(new SqlReading.Unknown(e.Message), version: 0);
            }

            lock (_gate)
            {
                again = _lookAgain;
                _lookAgain = false;
                if (!again)
                {
                    // A request that arrives before this task completes must start a new one, or it would be lost.
                    _looking = Task.CompletedTask;
                }
            }
        } while (again && !_disposed);
    }

    private async Task LookOnceAsync()
    {
        var disk = LookAtDiskAsync();
        if (_context.Postmaster.Process is not ServerProcess.Running known || _pidFile?.Pid != known.Pid)
        {
            // The disk poll may find a server, and reads the address on which it listens.
            await disk;
        }

        if (_context.Postmaster.Process is ServerProcess.Running running)
        {
            var (sql, version) = await _heartbeat.AskAsync(_pidFile, running, _context.Now + HeartbeatWithin);
            _context.Board.PostSql(sql, version);
        }
        else if (await _context.Binary.AskAsync(CancellationToken.None) is { } binary)
        {
            _context.Board.Post(before =>
                before.IsRunning ? before : before with { ServerVersion = binary.Version.Number }
            );
        }

        await disk;
    }

    private async Task LookAtDiskAsync()
    {
        try
        {
            var process = _context.Postmaster.Process;

            // The pid file is read last, so that it shows a server that was started while the WAL was being read.
            var (canonical, directory, pidFile) = await _context.Disk.AskAsync(
                () =>
                    (
                        UnixFile.Canonical(_context.DataDirectory),
                        ReadDirectory(process),
                        PostmasterPidFile.TryRead(_context.DataDirectory)
                    ),
                DiskAnswersWithin
            );
            if (canonical is not null)
            {
                _context.Postmaster.AlsoKnownAs(canonical);
            }

            _pidFile = pidFile;
            _context.Postmaster.Adopt(pidFile);
            _context.Board.Post(before =>
                before with
                {
                    Directory = IsUnchanged(process, before) ? directory : WithoutWalEnd(directory),
                }
            );
        }
        catch (TimeoutException)
        {
            PostUnreadable(
                $"the disk of {_context.DataDirectory} has not responded for {DiskAnswersWithin.TotalSeconds:0} s"
            );
        }
        catch (IOException e)
        {
            PostUnreadable(e.Message);
        }
        catch (UnauthorizedAccessException e)
        {
            PostUnreadable(e.Message);
        }
    }

    private DataDirectory ReadDirectory(ServerProcess process)
    {
        var directory = _reader.Read();
        return process is ServerProcess.None && directory is DataDirectory.Initialized stopped
            ? stopped with
            {
                WalEnd = WalEndReader.Read(_context.DataDirectory, stopped.SystemIdentifier),
            }
            : directory;
    }

    /// <summary>Whether no server has started or exited since <paramref name="process"/> was current.</summary>
    private bool IsUnchanged(ServerProcess process, PostgresReading posted) =>
        ReferenceEquals(process, _context.Postmaster.Process) && process == posted.Process;

    private static DataDirectory WithoutWalEnd(DataDirectory directory) =>
        directory is DataDirectory.Initialized initialized ? initialized with { WalEnd = null } : directory;

    private void PostUnreadable(string detail) =>
        _context.Board.Post(before => before with { Directory = new DataDirectory.Unreadable(detail) });

    private async Task<SqlReading> MeasureAfterAsync(Task<SqlReading> previous)
    {
        // Leave the caller's lock and the event loop, and continue on the thread pool.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

        // A failure of the previous measurement is reported to its own caller.
        await ((Task)previous).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.Delay(_pace.PauseAt(_context.Now), _context.Clock);
        lock (_gate)
        {
            // This measurement starts now, so later callers need a new one.
            _answer = _nextAnswer!;
            _nextAnswer = null;
        }

        if (_context.Postmaster.Process is not ServerProcess.Running running)
        {
            return new SqlReading.Unknown("PostgreSQL is not running");
        }

        _pace.Begin(_context.Now);
        var (sql, version) = await _answers.AskAsync(_pidFile, running, _context.Now + AnswerWithin);
        _context.Board.PostSql(sql, version);
        return sql;
    }
}
