using HaAgent.Core.Cluster;
using HaAgent.Core.Model;

namespace HaAgent.Core.Leadership;

/// <summary>
/// A command for the lease guard, the separate process that stops PostgreSQL if the agent misses its deadline.
/// </summary>
public abstract record LeaseGuardCommand
{
    private LeaseGuardCommand() { }

    /// <summary>Leaves the guard unchanged.</summary>
    public sealed record NoChange : LeaseGuardCommand;

    /// <summary>Makes the guard stop the server at <see cref="Deadline"/>.</summary>
    public sealed record Arm(Instant Deadline, Instant LeaseEnd, LeaseId LeaseId) : LeaseGuardCommand;

    /// <summary>
    /// Clears the deadline. Sent when the server cannot accept writes, during a bootstrap, or when the cluster is
    /// paused.
    /// </summary>
    /// <param name="RequireNoServerProcesses">
    /// Whether to verify first that no backend has outlived the postmaster.
    /// </param>
    public sealed record Disarm(bool RequireNoServerProcesses = false) : LeaseGuardCommand;

    /// <summary>Resets a guard that has fired, once the server is down and the leader lock is released.</summary>
    public sealed record Reset : LeaseGuardCommand;

    /// <summary>Sends this command to the guard.</summary>
    /// <returns>
    /// False if the guard has fired or has rejected the command. <see cref="Reset"/> always returns true. Once the
    /// guard has fired, the server must not accept writes.
    /// </returns>
    public bool ApplyTo(ILeaseGuard guard)
    {
        ArgumentNullException.ThrowIfNull(guard);
        switch (this)
        {
            case Arm arm:
                return guard.TryArm(arm.Deadline, arm.LeaseEnd, arm.LeaseId);
            case Disarm disarm:
                return guard.TryDisarm(disarm.RequireNoServerProcesses);
            case Reset:
                guard.Reset();
                return true;
            default:
                return !guard.Latest.HasFired;
        }
    }
}
