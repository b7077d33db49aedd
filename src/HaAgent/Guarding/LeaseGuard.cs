using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Guard;

namespace HaAgent.Guarding;

/// <summary>The loop's side of the lease guard: the deadline word, and whether a process watches it.</summary>
internal sealed class LeaseGuard : ILeaseGuard, IDisposable
{
    private const int NanosecondsPerTick = 100;

    /// <summary>The time that a guard has to end the server when the lease's end is not known.</summary>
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
        _server = new(DataDirectoryKey.Resolve(dataDirectory));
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

    /// <summary>The leases that earlier agents of this data directory used last, in this boot; 0 for none.</summary>
    public IReadOnlyCollection<long> PredecessorLeases { get; }

    /// <summary>For the case that the guard itself is frozen or dead.</summary>
    public Watchdog Watchdog { get; }

    public GuardReading Latest
    {
        get
        {
            var fired = _word.State == WordState.Fired;
            return new(fired, NothingRuns: fired && _server.IsEmpty(), _keeper?.MissingSince)
            {
                IsOff = _keeper is null,
                HadFired = _hadFired,
                IsHostWatched = Watchdog.IsActive,
                WatchdogProblem = Watchdog.Problem,
            };
        }
    }

    /// <summary>Takes over what the last agent of this data directory has left, and makes sure that a guard watches.</summary>
    /// <param name="ttl">As it is set at present.</param>
    /// <exception cref="ConfigurationException">The run directory cannot be written.</exception>
    public static LeaseGuard Open(AgentOptions options, Func<TimeSpan> ttl, TimeProvider clock, ILogger log)
    {
        var word = OpenWord(options.RunDirectory, options.Postgres.DataDirectory);
        var watchdog = new Watchdog(options.Watchdog, isLeftRunning: word.State != WordState.Disarmed, ttl, clock, log);
        watchdog.Start();
        if (!options.Guard)
        {
            GuardLog.SwitchedOff(log);
            return new(word, options.Postgres.DataDirectory, null, watchdog);
        }

        var keeper = new GuardKeeper(word, new GuardStart(log), clock, log);
        var guard = new LeaseGuard(word, options.Postgres.DataDirectory, keeper, watchdog);

        // The earlier agent is dead. If its server is dead too, there is nothing to end at its deadline.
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

        Watchdog.Release(); // also when the guard has fired: nothing here can write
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

    /// <exception cref="ConfigurationException">The run directory cannot be written.</exception>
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
                $"the lease guard's deadline cannot be written there ({e.Message.TrimEnd('.')}). Make room, give its files to the user that"
                    + " runs haagent, or name another directory."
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
