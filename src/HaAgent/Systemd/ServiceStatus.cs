using Microsoft.Extensions.Hosting.Systemd;

namespace HaAgent.Systemd;

/// <summary>What the service manager is told, and when. All members may be called from any thread.</summary>
/// <remarks>
/// The service is ready after the first completed turn, and each turn is a sign of life, whatever the store answered. If the store is down, the
/// manager must not give up on the agent or kill it.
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

    /// <summary>Completes with the first turn: then the manager is told that the service is ready.</summary>
    public Task FirstTurn => _firstTurn.Task;

    /// <summary>
    /// Passes on messages of the framework's host, except Ready: the host sends that for every agent that has begun, even one that refuses to
    /// start.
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

    /// <param name="status">What this node is and does, for people.</param>
    /// <param name="nextWithin">The next turn comes within this time.</param>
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
                manager.Ready(); // if the manager does not accept it, the next turn sends it again
            }
        }
    }

    /// <summary>Before it is ready a service is starting, and that goes on: no manager reloads it then.</summary>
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

    /// <summary>The host tells the manager, with this sentence.</summary>
    public void Stopping(string status)
    {
        lock (_gate)
        {
            _isStopping = true;
            manager.Status(status, isToldNow: false);
        }
    }

    /// <summary>The manager is not to lose patience within this time.</summary>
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

    /// <summary>With a watchdog interval that allows no late turn, healthy agents would be killed. Logged once for each interval.</summary>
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
