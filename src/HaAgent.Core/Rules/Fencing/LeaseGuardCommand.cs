using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Fencing;

/// <summary>
/// A command for the lease guard, the separate process that stops PostgreSQL if the agent misses its deadline.
/// </summary>
public closed record LeaseGuardCommand
{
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
}
