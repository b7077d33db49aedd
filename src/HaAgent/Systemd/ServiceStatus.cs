using Microsoft.Extensions.Hosting.Systemd;

namespace HaAgent.Systemd;

/// <summary>Decides which notifications systemd receives, and when. Thread-safe.</summary>
/// <remarks>
/// The service is ready after the first HA cycle, and every cycle sends a watchdog keepalive. Neither depends on the
/// DCS, because systemd must not kill the agent during a DCS outage.
/// </remarks>
internal sealed class ServiceStatus(SdNotify manager, TimeProvider clock, ILogger logger)
    : ISystemdNotifier,
        IDisposable
{
    private readonly SignOfLife _signOfLife = new(manager, clock);
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _firstTurn = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private string _status = "";
    private bool _isReloading;
    private bool _isStopping;
    private TimeSpan _judged;

    public bool IsEnabled => manager.IsEnabled;

    /// <summary>Completes after the first cycle, when the service is reported as ready.</summary>
    public Task FirstTurn => _firstTurn.Task;

    /// <summary>
    /// Forwards the notifications of the .NET host, except Ready. The host sends Ready as soon as the process runs,
    /// even if the agent then refuses to start.
    /// </summary>
    void ISystemdNotifier.Notify(ServiceState state)
    {
        lock (_gate)
        {
            if (state.ToString() != ServiceState.Ready.ToString())
            {
                manager.Notify(state);
            }
        }
    }

    /// <summary>Sends a watchdog keepalive and updates the status line.</summary>
    /// <param name="status">The line that <c>systemctl status</c> shows.</param>
    /// <param name="nextWithin">The longest expected time until the next cycle.</param>
    public void TurnCompleted(string status, TimeSpan nextWithin)
    {
        lock (_gate)
        {
            _signOfLife.LoopHasTurned();
            if (_isStopping)
            {
                return;
            }

            if (status != _status)
            {
                manager.Status(status, isToldNow: FirstTurn.IsCompleted);
                _status = status;
            }

            Judge(nextWithin);
            if (_firstTurn.TrySetResult())
            {
                manager.Ready(); // If this fails, it is repeated with the next message.
            }
        }
    }

    /// <summary>Reports a reload, unless the service is still starting or already stopping.</summary>
    public void ReloadBegins()
    {
        lock (_gate)
        {
            _isReloading = FirstTurn.IsCompleted && !_isStopping && manager.Reloading();
        }
    }

    public void ReloadEnds()
    {
        lock (_gate)
        {
            if (_isReloading && !_isStopping)
            {
                manager.Ready();
            }

            _isReloading = false;
        }
    }

    /// <summary>Sets the status line that accompanies the Stopping notification of the .NET host.</summary>
    public void Stopping(string status)
    {
        lock (_gate)
        {
            _isStopping = true;
            manager.Status(status, isToldNow: false);
        }
    }

    /// <summary>Asks systemd to wait for <paramref name="longer"/> from now before it kills the agent.</summary>
    public void StillStopping(string status, TimeSpan longer)
    {
        lock (_gate)
        {
            _isStopping = true;
            manager.Status(status, isToldNow: false);
            manager.Stopping(longer);
        }
    }

    public void Dispose() => manager.Dispose();

    /// <summary>
    /// Warns if one late cycle would make systemd kill a healthy agent. Checks once per change of the interval.
    /// </summary>
    private void Judge(TimeSpan nextWithin)
    {
        if (nextWithin == _judged)
        {
            return;
        }

        _judged = nextWithin;
        if (manager.WatchdogInterval is { } interval && interval < nextWithin * 2)
        {
            HostLog.WatchdogTooShort(
                logger,
                interval.TotalSeconds,
                nextWithin.TotalSeconds,
                (nextWithin * 2).TotalSeconds
            );
        }
    }
}
