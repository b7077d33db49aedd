using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Guard;

namespace HaAgent.Guarding;

/// <summary>
/// The HA loop's interface to the lease guard. Writes the deadline record, and reports whether a guard process monitors
/// it.
/// </summary>
internal sealed class LeaseGuard : ILeaseGuard, IDisposable
{
    private const int NanosecondsPerTick = 100;

    /// <summary>
    /// The minimum time that the guard gets to stop PostgreSQL. Applies when the lease expiry is unknown.
    /// </summary>
    internal static readonly TimeSpan SmallestMargin = TimeSpan.FromMilliseconds(500);

    private readonly DeadlineWord _word;
    private readonly ServerProcesses _server;
    private readonly GuardKeeper? _keeper;
    private readonly bool _hadFired;

    private LeaseGuard(DeadlineWord word, string dataDirectory, GuardKeeper? keeper, Watchdog watchdog)
    {
        _word = word;
        _keeper = keeper;
        Watchdog = watchdog;
        _hadFired = word.State == WordState.Fired;
        _server = new ServerProcesses(DataDirectoryKey.Resolve(dataDirectory));
        Predecessor = word.Predecessor is { } nanoseconds ? ToInstant(nanoseconds) : null;
        PredecessorLeases = [word.Leases.Leader, word.Leases.Member];
    }

    public event Action? Changed
    {
        add
        {
            Watchdog.Changed += value;
            if (_keeper is not null)
            {
                _keeper.Changed += value;
            }
        }
        remove
        {
            Watchdog.Changed -= value;
            if (_keeper is not null)
            {
                _keeper.Changed -= value;
            }
        }
    }

    public Instant? Predecessor { get; }

    /// <summary>
    /// The last lease ids that previous agents of this data directory used since the host booted; 0 means none.
    /// </summary>
    public IReadOnlyCollection<long> PredecessorLeases { get; }

    /// <summary>The last line of defense if the guard process is also frozen or dead.</summary>
    public Watchdog Watchdog { get; }

    public GuardReading Latest
    {
        get
        {
            var fired = _word.State == WordState.Fired;
            return new GuardReading(fired, NothingRuns: fired && _server.IsEmpty(), _keeper?.MissingSince)
            {
                IsOff = _keeper is null,
                HadFired = _hadFired,
                IsHostWatched = Watchdog.IsActive,
                WatchdogProblem = Watchdog.Problem,
            };
        }
    }

    /// <summary>
    /// Takes over the deadline record of the previous agent of this data directory, and starts supervising a guard
    /// process.
    /// </summary>
    /// <param name="ttl">Returns the current <c>ttl</c> setting.</param>
    /// <exception cref="ConfigurationException">The run directory is not writable.</exception>
    public static LeaseGuard Open(AgentOptions options, Func<TimeSpan> ttl, TimeProvider clock, ILogger log)
    {
        var word = OpenWord(options.RunDirectory, options.Postgres.DataDirectory);
        var watchdog = new Watchdog(options.Watchdog, isLeftRunning: word.State != WordState.Disarmed, ttl, clock, log);
        watchdog.Start();
        if (!options.Guard)
        {
            GuardLog.SwitchedOff(log);
            return new LeaseGuard(word, options.Postgres.DataDirectory, keeper: null, watchdog);
        }

        var keeper = new GuardKeeper(word, new GuardStart(log), clock, log);
        var guard = new LeaseGuard(word, options.Postgres.DataDirectory, keeper, watchdog);

        // The previous agent has exited. If its server has stopped too, its deadline no longer needs to be enforced.
        guard.Reset();
        guard.TryDisarm(onlyIfNothingRuns: true);
        keeper.Start();
        return guard;
    }

    public static Instant ToInstant(long nanoseconds) => new(nanoseconds / NanosecondsPerTick);

    public bool TryArm(Instant deadline, Instant leaseEnd, long leaseId)
    {
        var margin = leaseEnd - deadline;
        var armed = _word.TryArm(
            Math.Max(1, deadline.Ticks * NanosecondsPerTick),
            (margin > SmallestMargin ? margin : SmallestMargin).Ticks * NanosecondsPerTick,
            leaseId
        );
        if (armed && leaseId != 0)
        {
            _keeper?.SpeaksForTheNode();
        }

        return armed && Watchdog.Watch(leaseEnd);
    }

    public bool TryDisarm(bool onlyIfNothingRuns)
    {
        if (_word.State != WordState.Disarmed && onlyIfNothingRuns && !_server.IsEmpty())
        {
            return false;
        }

        Watchdog.Release(); // No local server can accept writes, so this is safe even if the guard has fired.
        var done = _word.State == WordState.Disarmed || _word.TryDisarm();
        if (done && !onlyIfNothingRuns)
        {
            _keeper?.SpeaksForTheNode();
        }

        return done;
    }

    /// <inheritdoc cref="DeadlineWord.RecordMemberLease"/>
    public void RecordMemberLease(long leaseId) => _word.RecordMemberLease(leaseId);

    public void Reset()
    {
        if (_server.IsEmpty())
        {
            _word.Reset();
            Watchdog.Release();
        }
    }

    /// <summary>Opens or creates the deadline record of a data directory.</summary>
    /// <exception cref="ConfigurationException">The run directory is not writable.</exception>
    internal static DeadlineWord OpenWord(string runDirectory, string dataDirectory)
    {
        try
        {
            return DeadlineWord.Open(runDirectory, dataDirectory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(
                "haagent.run_dir",
                runDirectory,
                $"the lease guard's deadline cannot be written there ({e.Message.TrimEnd('.')}). Free disk space, make the user that runs haagent the owner of its files, or choose another directory."
            );
        }
    }

    public void Dispose()
    {
        _keeper?.Dispose();
        Watchdog.Dispose();
        _server.Dispose();
        _word.Dispose();
    }
}
