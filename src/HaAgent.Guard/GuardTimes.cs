namespace HaAgent.Guard;

/// <summary>The guard's own times. The agent checks before its start that they fit the lease.</summary>
public static class GuardTimes
{
    /// <summary>An immediate stop gets this part of the time from the deadline to the lease's end: one of so many.</summary>
    public const int OrderlyShare = 4;

    /// <summary>
    /// The guard waits no longer than this until the postmaster has stopped. Then it forks no more, and every process has got its SIGKILL.
    /// </summary>
    public static readonly TimeSpan LongestBeforeKill =
        ServerProcesses.MostPasses * TimeSpan.FromMilliseconds(ServerProcesses.PauseMs);
}
