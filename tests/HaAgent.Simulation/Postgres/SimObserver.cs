using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Simulation.Postgres;

/// <summary>
/// Polls the data directory, the postmaster and the status query with the timing of the real adapter, and publishes the
/// results.
/// </summary>
internal sealed class SimObserver
{
    private static readonly TimeSpan DiskAnswersWithin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan HeartbeatWithin = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan AnswerWithin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AnswerPace = TimeSpan.FromMilliseconds(1);

    private readonly AgentSide _side;
    private readonly SimBoard _board;
    private readonly SimProbe _heartbeat;
    private readonly SimProbe _answers;
    private ServerRun? _pidFile;
    private bool _isLooking;
    private bool _lookAgain;
    private Measurement _measurement = new() { Answer = new SqlReading.Unknown("not queried yet") };
    private Measurement? _nextMeasurement;
    private Instant _lastAnswer;

    public SimObserver(AgentSide side, SimBoard board)
    {
        _side = side;
        _board = board;
        _heartbeat = new(side);
        _answers = new(side);
        side.ProcessChanged += OnProcessChanged;
    }

    /// <summary>Takes the first reading synchronously, before the HA loop starts.</summary>
    public void LookAtFirst()
    {
        _side.Adopt();
        _pidFile = _side.Held;
        var directory = _side.Server.Faults.DiskHangs ? Unreadable() : ReadDirectory();
        _board.Post(
            _board.Latest with
            {
                Directory = directory,
                Process = _side.Process,
                ServerVersion = ServerAnswer.Version(_side.Server.History),
            }
        );
        if (_side.Held is { } run && _heartbeat.AskNow(run) is { } sql)
        {
            _board.PostSql(sql, ServerAnswer.Version(_side.Server.History));
        }

        LookSoon();
    }

    /// <summary>Starts a poll unless one is in progress.</summary>
    public void LookSoon()
    {
        if (!_isLooking)
        {
            _isLooking = true;
            _ = LookRepeatedlyAsync();
        }
    }

    /// <summary>Starts a poll, or schedules another one if a poll in progress may have missed a change.</summary>
    public void LookAgain()
    {
        _lookAgain |= _isLooking;
        LookSoon();
    }

    /// <summary>Returns the latest reading with the result of a status query that started after this call.</summary>
    public async Task<PostgresReading> AnswerAsync(Instant notAfter, CancellationToken stop)
    {
        if (_nextMeasurement is null)
        {
            _nextMeasurement = new();
            _ = MeasureAfterAsync(_measurement, _nextMeasurement);
        }

        var reading = _nextMeasurement;
        await _side.UntilAsync(() => reading.Answer is not null ? true : null, notAfter, stop).ConfigureAwait(false);
        return _board.Latest with { Sql = reading.Answer ?? new SqlReading.Unknown("the query timed out") };
    }

    private void OnProcessChanged()
    {
        // The end of the WAL is out of date once a server has started.
        var latestDirectory = _board.Latest.Directory;
        if (latestDirectory is DataDirectory.Initialized initialized)
        {
            latestDirectory = initialized with { WalEnd = null };
        }

        _board.Post(
            _board.Latest with
            {
                Process = _side.Process,
                Directory = latestDirectory,
                Sql =
                    _side.Process is ServerProcess.Running
                        ? new SqlReading.Unknown("not queried yet")
                        : new SqlReading.Unknown("PostgreSQL is not running"),
            }
        );
        LookAgain();
    }

    private async Task LookRepeatedlyAsync()
    {
        await _side.Hop().ConfigureAwait(false);
        do
        {
            _lookAgain = false;
            await LookOnceAsync().ConfigureAwait(false);
        } while (_lookAgain);
        _isLooking = false;
    }

    private async Task LookOnceAsync()
    {
        var disk = LookAtDiskAsync();
        if (_side.Held is null || _pidFile != _side.Held)
        {
            // The directory poll may find a postmaster, and provides its address.
            await disk.ConfigureAwait(false);
        }

        if (_side.Held is { } run)
        {
            var (sql, version) = await _heartbeat.AskAsync(run, _side.Now + HeartbeatWithin).ConfigureAwait(false);
            _board.PostSql(sql, version);
        }
        else
        {
            _board.Post(_board.Latest with { ServerVersion = ServerAnswer.Version(_side.Server.History) });
        }

        await disk.ConfigureAwait(false);
    }

    /// <summary>
    /// Publishes the state of the data directory, or reports it as unreadable if the disk does not respond.
    /// </summary>
    public async Task LookAtDiskAsync()
    {
        if (_side.Server.Faults.DiskHangs)
        {
            var answers = await _side
                .UntilAsync(
                    () => _side.Server.Faults.DiskHangs ? null : true,
                    _side.Now + DiskAnswersWithin,
                    CancellationToken.None
                )
                .ConfigureAwait(false);
            if (!answers)
            {
                _board.Post(_board.Latest with { Directory = Unreadable() });
                return;
            }
        }

        await _side.Milliseconds(0.05, 0.5).ConfigureAwait(false);
        var directory = ReadDirectory();
        _pidFile = _side.Server.Run is { Postmaster.IsDead: false } run ? run : null;
        _side.Adopt();
        _board.Post(_board.Latest with { Directory = directory });
    }

    private DataDirectory ReadDirectory() =>
        _side.Directory.Read(withWalEnd: _side.Server is { Run: null, Tool: null or { Process.IsDead: true } });

    private static DataDirectory.Unreadable Unreadable() =>
        new($"the disk has not responded for {DiskAnswersWithin.TotalSeconds:0} s");

    private async Task MeasureAfterAsync(Measurement previous, Measurement reading)
    {
        await _side.Hop().ConfigureAwait(false);
        await _side
            .UntilAsync(() => previous.Answer is not null ? true : null, Instant.Never, CancellationToken.None)
            .ConfigureAwait(false);
        var pause = _lastAnswer + AnswerPace - _side.Now;
        if (pause > TimeSpan.Zero)
        {
            await _side.Pause(pause).ConfigureAwait(false);
        }

        // The query starts now, so later callers need a new one.
        _measurement = reading;
        _nextMeasurement = null;
        _lastAnswer = _side.Now;
        reading.Answer = await MeasureAsync().ConfigureAwait(false);
        _side.Wake();
    }

    private async Task<SqlReading> MeasureAsync()
    {
        if (_side.Held is not { } run)
        {
            return new SqlReading.Unknown("PostgreSQL is not running");
        }

        var (sql, version) = await _answers.AskAsync(run, _side.Now + AnswerWithin).ConfigureAwait(false);
        _board.PostSql(sql, version);
        return sql;
    }

    /// <summary>A status query whose result is shared by all callers that requested it before it started.</summary>
    /// <remarks>
    /// This is not a task, because .NET queues all but one awaiter of a task to the real thread pool.
    /// </remarks>
    private sealed class Measurement
    {
        public SqlReading? Answer { get; set; }
    }
}
