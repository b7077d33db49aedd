using HaAgent.Core.State.Lease;
using HaAgent.Guard.Deadlines;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Runtime.Ports;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Guarding;

/// <summary>
/// The agent's side of the lease guard, the process that stops PostgreSQL before the lease expires. This class writes
/// the guard's deadline record and replaces a dead or hung guard.
/// </summary>
internal sealed class SimLeaseGuard : ILeaseGuard
{
    private static readonly TimeSpan MinMargin = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan HangTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RestartInterval = TimeSpan.FromSeconds(0.5);

    private readonly SimGuard _guard;
    private readonly SimProcess _agent;
    private readonly SimRandom _random;
    private Instant? _missingSince;

    public SimLeaseGuard(SimGuard guard, SimProcess agent)
    {
        _guard = guard;
        _agent = agent;
        _random = agent.Host.World.CreateRandom($"keeper {agent} {agent.Host.World.Time.Now.Ticks}");
        InheritedDeadline = guard.Deadline is { } ticks ? new Instant(ticks) : null;
        guard.Agent = agent;

        // The previous agent is dead. If the server has stopped too, the inherited deadline is no longer needed.
        Reset();
        TryDisarm(requireNoServerProcesses: true);
        guard.Exited += () => agent.Deliver(OnGuardExited);
        if (guard.Process is null)
        {
            OnGuardExited();
        }

        MonitorGuard();
    }

    public event Action? Changed;

    public Instant? InheritedDeadline { get; }

    public GuardReading Latest
    {
        get
        {
            var fired = _guard.State == DeadlineState.Fired;
            return new(fired, IsServerGone: fired && _guard.IsServerStopped, _missingSince);
        }
    }

    public bool TryArm(Instant deadline, Instant leaseEnd, LeaseId leaseId)
    {
        var margin = leaseEnd - deadline;
        if (
            !_guard.TryArm(deadline.Ticks, margin > MinMargin ? margin : MinMargin, leaseEnd.Ticks, leaseId.Fingerprint)
        )
        {
            return false;
        }

        _guard.Watchdog?.Arm(_agent, leaseEnd.Ticks);
        return true;
    }

    public bool TryDisarm(bool requireNoServerProcesses)
    {
        if (_guard.State != DeadlineState.Disarmed && requireNoServerProcesses && !_guard.IsServerStopped)
        {
            return false;
        }

        _guard.Watchdog?.Stop();
        return _guard.State == DeadlineState.Disarmed || _guard.TryDisarm();
    }

    public void Reset()
    {
        if (_guard.IsServerStopped)
        {
            _guard.Reset();
            _guard.Watchdog?.Stop();
        }
    }

    private void OnGuardExited()
    {
        if (_guard.Agent != _agent || _missingSince is not null)
        {
            return;
        }

        _missingSince = new(_agent.Host.Boottime);
        Changed?.Invoke();
        _agent.After(_random.Milliseconds(20, 80), RestartGuard);
    }

    private void RestartGuard()
    {
        if (_guard.Agent != _agent)
        {
            return;
        }

        if (_guard.CannotStart)
        {
            _agent.After(RestartInterval, RestartGuard);
            return;
        }

        _guard.Start();
        _missingSince = null;
        Changed?.Invoke();
    }

    /// <summary>Replaces a guard that has been frozen for <see cref="HangTimeout"/>.</summary>
    private void MonitorGuard()
    {
        if (_guard.Process is { IsFrozen: true } frozen && !_agent.Host.IsFrozen)
        {
            _agent.After(HangTimeout, () =>
            {
                if (_guard.Agent == _agent && _guard.Process == frozen && frozen.IsFrozen)
                {
                    RestartGuard();
                }

                MonitorGuard();
            });
        }
        else
        {
            _agent.After(TimeSpan.FromSeconds(2), MonitorGuard);
        }
    }
}
