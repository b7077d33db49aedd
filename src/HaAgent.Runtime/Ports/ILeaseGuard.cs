using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Ports;

/// <summary>
/// The lease guard: a separate process that stops the local PostgreSQL server when the deadline set by the agent
/// passes, even if the agent has crashed or hangs.
/// </summary>
/// <remarks>
/// The deadline is stored in shared memory. It survives a restart of the agent, but not a reboot. No method or property
/// blocks.
/// </remarks>
public interface ILeaseGuard
{
    /// <summary>
    /// The deadline that a previous agent process set for this data directory since the last boot; null if there is
    /// none.
    /// </summary>
    Instant? InheritedDeadline { get; }

    /// <summary>The current state of the guard.</summary>
    GuardReading Latest { get; }

    /// <summary>Raised on an arbitrary thread when the guard process starts or exits.</summary>
    event Action? Changed;

    /// <summary>
    /// Sets the deadline. Called before the server can become writable, and after each confirmed lease renewal.
    /// </summary>
    /// <param name="deadline">The time after which no client backend may exist.</param>
    /// <param name="leaseEnd">
    /// When the lease expires. The guard must stop the server between the deadline and this time.
    /// </param>
    /// <returns>
    /// False if the guard has fired or a required watchdog device is unusable. Once the guard has fired, the server
    /// must not accept writes, even if the lease was just renewed.
    /// </returns>
    bool TryArm(Instant deadline, Instant leaseEnd, LeaseId leaseId);

    /// <summary>
    /// Clears the deadline. Called when the server cannot accept writes, during a bootstrap, or when the cluster is
    /// paused.
    /// </summary>
    /// <param name="requireNoServerProcesses">
    /// Whether to verify first that no backend has outlived the postmaster.
    /// </param>
    /// <returns>False if the guard has fired or if that verification finds a process.</returns>
    bool TryDisarm(bool requireNoServerProcesses);

    /// <summary>Resets a guard that has fired. Called once no server process is left.</summary>
    void Reset();
}
