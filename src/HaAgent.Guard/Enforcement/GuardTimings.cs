using HaAgent.Guard.Processes;

namespace HaAgent.Guard.Enforcement;

/// <summary>
/// Timing constants of the lease guard, the process that terminates PostgreSQL if the leader lease is not renewed in
/// time. At startup the agent uses them to verify that the guard can finish before the lease expires.
/// </summary>
public static class GuardTimings
{
    /// <summary>
    /// Determines how long the guard waits for an immediate shutdown before it kills the server. The timeout is the
    /// margin divided by this number. The margin is the time between the guard's deadline and the expiry of the lease.
    /// </summary>
    public const int ShutdownTimeoutDivisor = 4;

    /// <summary>
    /// Before it kills the server, the guard sends SIGSTOP to the postmaster, so that no new process can be forked.
    /// This value is the longest that the guard waits for the postmaster to stop before it sends SIGKILL to every
    /// process.
    /// </summary>
    public static readonly TimeSpan MaxDelayBeforeKill =
        ServerProcesses.MaxPasses * TimeSpan.FromMilliseconds(ServerProcesses.PollIntervalMs);
}
