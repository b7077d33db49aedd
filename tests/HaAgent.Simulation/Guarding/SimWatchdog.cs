using HaAgent.Runtime.Fencing;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Guarding;

/// <summary>
/// A host's watchdog device and the agent thread that feeds it. The timeouts come from the real
/// <see cref="WatchdogTimes"/>.
/// </summary>
/// <param name="getMargin">Returns the time by which the reset must precede the lease expiry.</param>
/// <param name="resetHost">Called when the device is not fed in time.</param>
internal sealed class SimWatchdog(SimHost host, Func<TimeSpan> getMargin, Action resetHost)
{
    private SimProcess? _agent;
    private ScheduledEvent? _pendingReset;
    private long _leaseEnd;
    private TimeSpan _timeout;

    /// <summary>Updates the lease expiry and starts feeding the device.</summary>
    /// <param name="leaseEnd">The lease expiry in ticks of the host's clock.</param>
    public void Arm(SimProcess agent, long leaseEnd)
    {
        _leaseEnd = leaseEnd;
        if (_agent == agent)
        {
            return;
        }

        _agent = agent;
        agent.Died += () =>
        {
            if (_agent == agent)
            {
                _agent = null;
                RestartTimer(); // The kernel feeds the device once more when the process dies.
            }
        };
        Feed(agent);
    }

    public void Stop()
    {
        _agent = null;
        _pendingReset?.Cancel();
        _pendingReset = null;
    }

    private void Feed(SimProcess agent)
    {
        if (_agent != agent)
        {
            return;
        }

        var seconds = WatchdogTimes.GetTimeoutSeconds(TimeSpan.FromTicks(_leaseEnd - host.Boottime), getMargin());
        if (seconds >= 1)
        {
            _timeout = TimeSpan.FromSeconds(seconds);
            RestartTimer();
        }

        agent.After(host.ToSimulationTime(WatchdogTimes.KeepaliveInterval), () => Feed(agent));
    }

    private void RestartTimer()
    {
        _pendingReset?.Cancel();
        _pendingReset = host.World.Time.After(host.ToSimulationTime(_timeout), () =>
        {
            Stop();
            resetHost();
        });
    }
}
