using HaAgent.Guard.Processes;

namespace HaAgent.Guard.Enforcement;

/// <summary>
/// Timing constants of the lease guard, the process that terminates PostgreSQL if the leader lease is not renewed in
/// time. A test uses them to verify that the guard can finish before the lease expires.
/// </summary>
public static class GuardTimings
{
    /// <summary>
    /// The margin divided by this number is the time that the guard allows for an immediate shutdown before it sends
    /// SIGKILL. The margin is the time between the guard's deadline and the expiry of the lease.
    /// </summary>
    public const int ShutdownTimeoutDivisor = 4;

    /// <summary>
    /// The longest time that the guard waits between SIGSTOP and SIGKILL. The guard first suspends the postmaster with
    /// SIGSTOP, so that no new process can be forked, and then sends SIGKILL to every process of the server.
    /// </summary>
    public static readonly TimeSpan MaxDelayBeforeKill =
        ServerProcesses.MaxPasses * TimeSpan.FromMilliseconds(ServerProcesses.PollIntervalMs);
}
