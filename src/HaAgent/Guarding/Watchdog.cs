using HaAgent.Configuration.Options;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;

namespace HaAgent.Guarding;

/// <summary>
/// The host's watchdog device. When neither the agent nor its guard is left to end PostgreSQL, it resets the host before the lease ends.
/// </summary>
/// <remarks>
/// <see cref="WatchdogTimes"/> says why it is fed every half second. A thread of its own does that, which waits for nobody but the device. It cannot make a
/// lease longer: it only uses up what is left.
/// </remarks>
internal sealed class Watchdog : IDisposable
{
    private const long NotToldYet = -1;
    private const long Nothing = 0;

    /// <summary>A device that hangs must not hold up the end of the agent.</summary>
    private static readonly TimeSpan LastWord = TimeSpan.FromSeconds(1);

    private readonly Func<TimeSpan> _ttl;
    private readonly TimeProvider _clock;
    private readonly ILogger _log;
    private readonly Func<WatchdogOptions, WatchdogDevice> _open;
    private readonly Lock _gate = new();
    private readonly AutoResetEvent _told = new(false);
    private readonly Thread _thread;
    private volatile WatchdogOptions _options;
    private volatile WatchdogDevice? _device;
    private volatile string? _failure;
    private volatile bool _isEnding;
    private long _leaseEnd = NotToldYet;
    private bool _mayRunUnfed;

    /// <param name="isLeftRunning">An agent that was killed may have left the device running.</param>
    /// <param name="open">Null: as the options say.</param>
    public Watchdog(
        WatchdogOptions options,
        bool isLeftRunning,
        Func<TimeSpan> ttl,
        TimeProvider clock,
        ILogger log,
        Func<WatchdogOptions, WatchdogDevice>? open = null
    )
    {
        _options = options;
        _mayRunUnfed = isLeftRunning;
        _ttl = ttl;
        _clock = clock;
        _log = log;
        _open = open ?? (asked => WatchdogDevice.Open(asked.Device, asked.IsPipe));
        _thread = new(KeepFeeding)
        {
            IsBackground = true,
            Name = "haagent-watchdog",
            Priority = ThreadPriority.AboveNormal,
        };
        TellWhetherUsable();
    }

    /// <summary>Raised on any thread when <see cref="Problem"/> may have changed.</summary>
    public event Action? Changed;

    public bool IsActive => _device is not null;

    /// <summary>Why this node must not lead: a device is required, and this host has none that can be used. Null: nothing is wrong.</summary>
    public string? Problem =>
        _options is { Mode: WatchdogMode.Required } options && _device is null
            ? _failure ?? WatchdogDevice.WhyClosed(options.Device)
            : null;

    public void Start() => _thread.Start();

    /// <summary>From now on the host is reset before this instant, unless a later one follows, or <see cref="Release"/>.</summary>
    /// <remarks>The first time, and when the lease gets shorter, this holds when the call returns. Otherwise the thread sees to it.</remarks>
    /// <returns>False: it will not be, although the operator requires it.</returns>
    public bool Watch(Instant leaseEnd)
    {
        var before = Interlocked.Exchange(ref _leaseEnd, leaseEnd.Ticks);
        if (_device is null || leaseEnd.Ticks < before)
        {
            Feed();
        }

        _told.Set();
        return Problem is null;
    }

    /// <summary>Nothing here can write, or the operator answers for it: the host need not be reset.</summary>
    public void Release()
    {
        Interlocked.Exchange(ref _leaseEnd, Nothing);
        _told.Set();
    }

    /// <summary>After a reload. What has failed is tried again.</summary>
    public void Use(WatchdogOptions options)
    {
        lock (_gate)
        {
            if (_device is not null && options != _options)
            {
                Stop();
            }

            _options = options;
            _failure = null;
        }

        TellWhetherUsable();
        _told.Set();
        Changed?.Invoke();
    }

    /// <summary>Feeds the device, or stops it when there is nothing to watch. Only tests and this class call it.</summary>
    internal void Feed()
    {
        lock (_gate)
        {
            try
            {
                var leaseEnd = Interlocked.Read(ref _leaseEnd);
                if (_options.Mode == WatchdogMode.Off || leaseEnd == NotToldYet)
                {
                    return;
                }

                if (leaseEnd == Nothing)
                {
                    StopWhatRuns();
                }
                else if (_failure is null)
                {
                    FeedUntil(new(leaseEnd));
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                GiveUp(e.Message);
            }
        }
    }

    /// <summary>Without a word the host is reset. So the device is stopped only if it was released.</summary>
    public void Dispose()
    {
        _isEnding = true;
        _told.Set();
        if (_thread.IsAlive)
        {
            _thread.Join(LastWord);
        }

        _device?.Dispose();
        _told.Dispose();
    }

    private void KeepFeeding()
    {
        while (!_isEnding)
        {
            _told.WaitOne(_device is null ? Timeout.InfiniteTimeSpan : WatchdogTimes.BetweenFeeds);
            Feed();
        }
    }

    private void FeedUntil(Instant leaseEnd)
    {
        var left = leaseEnd - Instant.Now(_clock);
        var seconds = WatchdogTimes.Seconds(left, _options.SafetyMargin ?? _ttl() / 2);
        if (seconds < 1)
        {
            return;
        }

        var isNew = _device is null;
        var device = _device ??= _open(_options);
        _mayRunUnfed = false;
        device.Set(seconds);
        if (isNew && !(device.Timeout > 0 && WatchdogTimes.IsInTime(device.Timeout, left)))
        {
            if (device.Timeout > 0 && WatchdogTimes.IsInTime(device.Timeout, _ttl()))
            {
                Stop(); // it takes no time as short as what is left of this lease: the next one is longer
                return;
            }

            throw new IOException($"{_options.Device} cannot be told to reset this host after {seconds} s");
        }

        if (WatchdogTimes.IsInTime(device.Timeout, left))
        {
            device.Feed();
        }

        if (isNew)
        {
            GuardLog.HostIsWatched(_log, _options.Device);
        }
    }

    private void StopWhatRuns()
    {
        if (_device is null && _mayRunUnfed)
        {
            _device = _open(_options);
        }

        _mayRunUnfed = false;
        if (_device is not null)
        {
            Stop();
            GuardLog.HostIsReleased(_log, _options.Device);
        }
    }

    private void GiveUp(string failure)
    {
        _mayRunUnfed = false;
        _failure = failure;
        Tell(failure);
        if (_device is not null)
        {
            Stop();
        }

        Changed?.Invoke();
    }

    private void Stop()
    {
        try
        {
            _device!.Stop(); // callers have looked
        }
        catch (IOException e)
        {
            GuardLog.HostWillBeReset(_log, _options.Device, e.Message);
        }

        _device = null;
    }

    private void TellWhetherUsable()
    {
        if (Problem is { } problem)
        {
            Tell(problem);
        }
    }

    private void Tell(string problem)
    {
        if (_options.Mode == WatchdogMode.Required)
        {
            GuardLog.RequiredWatchdogUnusable(_log, problem);
        }
        else
        {
            GuardLog.WatchdogNotUsed(_log, problem);
        }
    }
}
