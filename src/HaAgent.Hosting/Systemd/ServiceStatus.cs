using HaAgent.Hosting.Logging;
using Microsoft.Extensions.Hosting.Systemd;

namespace HaAgent.Hosting.Systemd;

/// <summary>Decides which notifications systemd receives, and when. Thread-safe.</summary>
/// <remarks>
/// The service is ready after the first HA cycle, and every cycle sends a watchdog keepalive. Neither depends on the
/// DCS, because systemd must not kill the agent during a DCS outage.
/// </remarks>
internal sealed class ServiceStatus(SdNotify systemd, TimeProvider clock, ILogger logger)
    : ISystemdNotifier,
        IDisposable
{
    private readonly SystemdKeepalive _keepalive = new(systemd, clock);
    private readonly Lock _lock = new();
    private readonly TaskCompletionSource _firstCycle = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private string _status = "";
    private bool _isReloading;
    private bool _isStopping;
    private TimeSpan _checkedCycleInterval;

    public bool IsEnabled => systemd.IsEnabled;

    /// <summary>Completes after the first cycle, when the service is reported as ready.</summary>
    public Task FirstCycle => _firstCycle.Task;

    /// <summary>
    /// Forwards the notifications of the .NET host, except Ready. The host sends Ready too early: as soon as the
    /// process runs, even if the agent then refuses to start.
    /// </summary>
    void ISystemdNotifier.Notify(ServiceState state)
    {
        lock (_lock)
        {
            if (state.ToString() != ServiceState.Ready.ToString())
            {
                systemd.Notify(state);
            }
        }
    }

    /// <summary>
    /// Sends a watchdog keepalive and, unless the agent is stopping, updates the status line. The first call also
    /// reports the service as ready.
    /// </summary>
    /// <param name="status">The line that <c>systemctl status</c> shows.</param>
    /// <param name="cycleInterval">The longest expected time until the next call.</param>
    /// <remarks>Called after each HA cycle, and repeatedly while a startup check is waiting.</remarks>
    public void ReportProgress(string status, TimeSpan cycleInterval)
    {
        lock (_lock)
        {
            _keepalive.OnCycleCompleted();
            if (_isStopping)
            {
                return;
            }

            if (status != _status)
            {
                systemd.SetStatus(status, sendNow: FirstCycle.IsCompleted);
                _status = status;
            }

            WarnIfWatchdogTooShort(cycleInterval);
            if (_firstCycle.TrySetResult())
            {
                systemd.SendReady(); // If sending fails, READY=1 is added to the next message.
            }
        }
    }

    /// <summary>Reports a reload, unless the service is still starting or already stopping.</summary>
    public void OnReloadStarted()
    {
        lock (_lock)
        {
            _isReloading = FirstCycle.IsCompleted && !_isStopping && systemd.SendReloading();
        }
    }

    public void OnReloadFinished()
    {
        lock (_lock)
        {
            if (_isReloading && !_isStopping)
            {
                systemd.SendReady();
            }

            _isReloading = false;
        }
    }

    /// <summary>Sets the status line that accompanies the Stopping notification of the .NET host.</summary>
    public void OnStopping(string status)
    {
        lock (_lock)
        {
            _isStopping = true;
            systemd.SetStatus(status, sendNow: false);
        }
    }

    /// <summary>Asks systemd to wait for <paramref name="extension"/> from now before it kills the agent.</summary>
    public void ExtendStopTimeout(string status, TimeSpan extension)
    {
        lock (_lock)
        {
            _isStopping = true;
            systemd.SetStatus(status, sendNow: false);
            systemd.SendStopping(extension);
        }
    }

    public void Dispose() => systemd.Dispose();

    /// <summary>
    /// Warns if the systemd watchdog timeout is so short that one late cycle would make systemd kill a healthy agent.
    /// Checks only when <paramref name="cycleInterval"/> has changed.
    /// </summary>
    private void WarnIfWatchdogTooShort(TimeSpan cycleInterval)
    {
        if (cycleInterval == _checkedCycleInterval)
        {
            return;
        }

        _checkedCycleInterval = cycleInterval;
        if (systemd.WatchdogInterval is { } interval && interval < cycleInterval * 2)
        {
            HostLog.WatchdogTooShort(
                logger,
                interval.TotalSeconds,
                cycleInterval.TotalSeconds,
                (cycleInterval * 2).TotalSeconds
            );
        }
    }
}
