using HaAgent.Guard.Processes;

namespace HaAgent.Guard.Enforcement;

/// <summary>The guard's timing constants. At startup the agent verifies that fencing fits into the lease.</summary>
public static class GuardTimings
{
    /// <summary>
    /// The timeout of an immediate shutdown is the margin (the time from the deadline to the expiry of the lease)
    /// divided by this number.
    /// </summary>
    public const int ShutdownTimeoutDivisor = 4;

    /// <summary>
    /// The longest time that the guard waits for SIGSTOP to stop the postmaster from forking. After that it sends
    /// SIGKILL to every process.
    /// </summary>
    public static readonly TimeSpan MaxDelayBeforeKill =
        ServerProcesses.MaxPasses * TimeSpan.FromMilliseconds(ServerProcesses.PollIntervalMs);
}
