using HaAgent.Configuration.Options;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;

namespace HaAgent.Guarding;

/// <summary>
/// Drives the host's watchdog device. If neither the agent nor the lease guard can stop PostgreSQL, the device resets
/// the host before the lease expires.
/// </summary>
/// <remarks>
/// A dedicated thread, which blocks only on the device, sends a keepalive every half second; see
/// <see cref="WatchdogTimes"/>. A keepalive never postpones the reset beyond the expiry of the lease.
/// </remarks>
internal sealed class Watchdog : IDisposable
{
    // Special values of the lease expiry, which is otherwise in ticks.
    private const long NotToldYet = -1;
    private const long Nothing = 0;

    /// <summary>Limits the wait for the keepalive thread, so that a hung device cannot block the shutdown.</summary>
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

    /// <param name="isLeftRunning">A previous agent was killed and may have left the device running.</param>
    /// <param name="open">Opens the device; null opens the device named in the options.</param>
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
        _thread = new Thread(KeepFeeding)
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

    /// <summary>
    /// Why this node must not be the leader: <c>watchdog.mode</c> is <c>required</c> and the device is unusable.
    /// Otherwise null.
    /// </summary>
    public string? Problem =>
        _options is { Mode: WatchdogMode.Required } options && _device is null
            ? _failure ?? WatchdogDevice.WhyClosed(options.Device)
            : null;

    public void Start() => _thread.Start();

    /// <summary>
    /// Ensures that the host is reset before <paramref name="leaseEnd"/>, unless this method is called with a later
    /// time or <see cref="Release"/> is called.
    /// </summary>
    /// <returns>False if the watchdog is required but unusable.</returns>
    /// <remarks>
    /// The first call, and a call that shortens the lease, update the device synchronously. Otherwise the keepalive
    /// thread updates it.
    /// </remarks>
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

    /// <summary>
    /// Cancels the reset. Call it when no local server can accept writes, or when the cluster is paused.
    /// </summary>
    public void Release()
    {
        Interlocked.Exchange(ref _leaseEnd, Nothing);
        _told.Set();
    }

    /// <summary>Applies reloaded options. A device that has failed is tried again.</summary>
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

    /// <summary>Sends a keepalive, or stops the device if it was released. Internal for tests.</summary>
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
                    FeedUntil(new Instant(leaseEnd));
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                GiveUp(e.Message);
            }
        }
    }

    /// <summary>
    /// Closes the device. Unless <see cref="Release"/> was called, the device keeps running and resets the host.
    /// </summary>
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
                // The minimum timeout of the device exceeds the rest of this lease. Try again after the next renewal.
                Stop();
                return;
            }

            throw new IOException($"{_options.Device} cannot be set to reset this host after {seconds} s");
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
            _device!.Stop(); // All callers have checked for null.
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
