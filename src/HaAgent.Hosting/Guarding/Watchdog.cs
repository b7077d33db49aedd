using HaAgent.Model.Values;
using HaAgent.Runtime.Fencing;

namespace HaAgent.Hosting.Guarding;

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
    // Sentinel values of _leaseEnd. Any other value is the expiry of the lease, in ticks.
    private const long LeaseEndNotSet = -1;
    private const long Released = 0;

    /// <summary>Limits the wait for the keepalive thread, so that a hung device cannot block the shutdown.</summary>
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(1);

    private readonly Func<TimeSpan> _ttl;
    private readonly TimeProvider _clock;
    private readonly ILogger _log;
    private readonly Func<WatchdogOptions, WatchdogDevice> _openDevice;
    private readonly Lock _lock = new();
    private readonly AutoResetEvent _wakeUp = new(false);
    private readonly Thread _thread;
    private volatile WatchdogOptions _options;
    private volatile WatchdogDevice? _device;
    private volatile string? _failure;
    private volatile bool _isDisposing;
    private long _leaseEnd = LeaseEndNotSet;
    private bool _deviceMayBeRunning;

    /// <param name="deviceMayBeRunning">Whether a previous agent may have exited without stopping the device.</param>
    /// <param name="openDevice">Opens the device. By default, the device named in the options is opened.</param>
    public Watchdog(
        WatchdogOptions options,
        bool deviceMayBeRunning,
        Func<TimeSpan> ttl,
        TimeProvider clock,
        ILogger log,
        Func<WatchdogOptions, WatchdogDevice>? openDevice = null
    )
    {
        _options = options;
        _deviceMayBeRunning = deviceMayBeRunning;
        _ttl = ttl;
        _clock = clock;
        _log = log;
        _openDevice = openDevice ?? (settings => WatchdogDevice.Open(settings.Device, settings.IsPipe));
        _thread = new Thread(RunKeepaliveLoop)
        {
            IsBackground = true,
            Name = "haagent-watchdog",
            Priority = ThreadPriority.AboveNormal,
        };
        LogIfUnusable();
    }

    /// <summary>Raised on any thread when <see cref="Problem"/> may have changed.</summary>
    public event Action? Changed;

    public bool IsActive => _device is not null;

    /// <summary>
    /// The reason why this node must not be the leader, if <c>watchdog.mode</c> is <c>required</c> and the device is
    /// unusable; otherwise null.
    /// </summary>
    public string? Problem => _options.Mode == WatchdogMode.Required ? DeviceError : null;

    /// <summary>Why the device is unusable, whatever <c>watchdog.mode</c> is; null if it is usable.</summary>
    public string? DeviceError => _device is null ? _failure ?? WatchdogDevice.FindAccessError(_options.Device) : null;

    public void Start() => _thread.Start();

    /// <summary>
    /// Ensures that the host is reset before <paramref name="leaseEnd"/>, unless this method is called again with a
    /// later time or <see cref="Release"/> is called. No reset is scheduled if <c>watchdog.mode</c> is <c>off</c> or
    /// the device is unusable.
    /// </summary>
    /// <returns>False if the watchdog is required but unusable; otherwise true.</returns>
    /// <remarks>
    /// If the device is not open yet, or the new time is earlier than the previous one, the device is updated
    /// synchronously. Otherwise the keepalive thread updates the device.
    /// </remarks>
    public bool TryArm(Instant leaseEnd)
    {
        var previousLeaseEnd = Interlocked.Exchange(ref _leaseEnd, leaseEnd.Ticks);
        if (_device is null || leaseEnd.Ticks < previousLeaseEnd)
        {
            UpdateDevice();
        }

        _wakeUp.Set();
        return Problem is null;
    }

    /// <summary>
    /// Cancels the pending reset of the host. Call this method when no local server can accept writes, or when the
    /// cluster is paused.
    /// </summary>
    public void Release()
    {
        Interlocked.Exchange(ref _leaseEnd, Released);
        _wakeUp.Set();
    }

    /// <summary>Applies reloaded options. A device that has failed is tried again.</summary>
    public void ApplyOptions(WatchdogOptions options)
    {
        lock (_lock)
        {
            if (_device is not null && options != _options)
            {
                StopDevice();
            }

            _options = options;
            _failure = null;
        }

        LogIfUnusable();
        _wakeUp.Set();
        Changed?.Invoke();
    }

    /// <summary>
    /// Sends a keepalive, or stops the device if <see cref="Release"/> was called. Internal for tests.
    /// </summary>
    internal void UpdateDevice()
    {
        lock (_lock)
        {
            try
            {
                var leaseEnd = Interlocked.Read(ref _leaseEnd);
                if (_options.Mode == WatchdogMode.Off || leaseEnd == LeaseEndNotSet)
                {
                    return;
                }

                if (leaseEnd == Released)
                {
                    StopIfRunning();
                }
                else if (_failure is null)
                {
                    SendKeepalive(new Instant(leaseEnd));
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                HandleFailure(WatchdogDevice.FindAccessError(_options.Device) ?? e.Message);
            }
        }
    }

    /// <summary>
    /// Closes the device. Unless <see cref="Release"/> was called, the device keeps running and resets the host.
    /// </summary>
    public void Dispose()
    {
        _isDisposing = true;
        _wakeUp.Set();
        if (_thread.IsAlive && !_thread.Join(ShutdownTimeout))
        {
            return; // The thread may still use both handles. They are closed when the process exits.
        }

        _device?.Dispose();
        _wakeUp.Dispose();
    }

    private void RunKeepaliveLoop()
    {
        while (!_isDisposing)
        {
            _wakeUp.WaitOne(_device is null ? Timeout.InfiniteTimeSpan : WatchdogTimes.KeepaliveInterval);
            UpdateDevice();
        }
    }

    private void SendKeepalive(Instant leaseEnd)
    {
        var remaining = leaseEnd - Instant.Now(_clock);
        var seconds = WatchdogTimes.GetTimeoutSeconds(remaining, _options.SafetyMargin ?? _ttl() / 2);
        if (seconds < 1)
        {
            return; // It is too late for a keepalive. The previous timeout stays in effect.
        }

        var isNewlyOpened = _device is null;
        var device = _device ??= _openDevice(_options);
        _deviceMayBeRunning = false;
        device.RequestTimeout(seconds);
        if (FitsInto(remaining))
        {
            device.SendKeepalive();
        }
        else if (!FitsInto(_ttl()))
        {
            // No renewal can help. This also applies to an open device after ttl was lowered: without keepalives, it
            // would reset a healthy host.
            throw new IOException($"{_options.Device} cannot be set to reset this host after {seconds} s");
        }
        else if (isNewlyOpened)
        {
            // The device's minimum timeout is too long for the remaining lease time. Try again after the next renewal.
            StopDevice();
            return;
        }

        if (isNewlyOpened)
        {
            GuardLog.WatchdogActivated(_log, _options.Device);
        }

        bool FitsInto(TimeSpan lease) =>
            device.TimeoutSeconds > 0 && WatchdogTimes.IsSafeTimeout(device.TimeoutSeconds, lease);
    }

    private void StopIfRunning()
    {
        if (_device is null && _deviceMayBeRunning)
        {
            _device = _openDevice(_options);
        }

        _deviceMayBeRunning = false;
        if (_device is not null)
        {
            StopDevice();
            GuardLog.WatchdogStopped(_log, _options.Device);
        }
    }

    private void HandleFailure(string failure)
    {
        _deviceMayBeRunning = false;
        _failure = failure;
        LogProblem(failure);
        if (_device is not null)
        {
            StopDevice();
        }

        Changed?.Invoke();
    }

    private void StopDevice()
    {
        try
        {
            _device!.Stop(); // All callers have checked for null.
        }
        catch (IOException e)
        {
            GuardLog.WatchdogStopFailed(_log, _options.Device, e.Message);
        }

        _device = null;
    }

    private void LogIfUnusable()
    {
        if (Problem is { } problem)
        {
            LogProblem(problem);
        }
    }

    private void LogProblem(string problem)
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
