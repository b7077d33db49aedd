using HaAgent.Core.Leadership;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Guarding;

/// <summary>
/// A host's watchdog device and the agent thread that feeds it. The timeouts come from the real
/// <see cref="WatchdogTimes"/>.
/// </summary>
/// <param name="margin">Returns the time by which the reset must precede the lease expiry.</param>
/// <param name="reset">Called when the device is not fed in time.</param>
internal sealed class SimWatchdog(SimHost host, Func<TimeSpan> margin, Action reset)
{
    private SimProcess? _agent;
    private Scheduled? _reset;
    private long _leaseEnd;
    private TimeSpan _time;

    /// <param name="leaseEnd">The lease expiry in ticks of the host's clock.</param>
    public void Watch(SimProcess agent, long leaseEnd)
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
                Count(); // The kernel feeds the device once more when the process dies.
            }
        };
        Feed(agent);
    }

    public void Stop()
    {
        _agent = null;
        _reset?.Cancel();
        _reset = null;
    }

    private void Feed(SimProcess agent)
    {
        if (_agent != agent)
        {
            return;
        }

        var seconds = WatchdogTimes.Seconds(TimeSpan.FromTicks(_leaseEnd - host.Boottime), margin());
        if (seconds >= 1)
        {
            _time = TimeSpan.FromSeconds(seconds);
            Count();
        }

        agent.After(host.ToRun(WatchdogTimes.BetweenFeeds), () => Feed(agent));
    }

    private void Count()
    {
        _reset?.Cancel();
        _reset = host.World.Time.After(host.ToRun(_time), () =>
        {
            Stop();
            reset();
        });
    }
}
