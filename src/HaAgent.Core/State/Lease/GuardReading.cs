using HaAgent.Model.Values;

namespace HaAgent.Core.State.Lease;

/// <summary>
/// The state of the watchdog device and of the lease guard. The guard is a separate process that stops PostgreSQL if
/// the agent misses its deadline.
/// </summary>
/// <param name="HasFired">
/// Whether the guard has stopped the server or is stopping it. The server then has no permission to accept writes, even
/// under a valid lease.
/// </param>
/// <param name="IsServerGone">Whether no server process is left. Checked only after the guard has fired.</param>
/// <param name="MissingSince">
/// When the guard process went missing; null if the process is running or the guard is disabled.
/// </param>
public sealed record GuardReading(bool HasFired, bool IsServerGone, Instant? MissingSince)
{
    /// <summary>Whether the operator has disabled the guard.</summary>
    public bool IsOff { get; init; }

    /// <summary>
    /// Whether the guard fired before this agent process started. If so, the server was a primary, although this
    /// process never saw it in that role.
    /// </summary>
    public bool FiredBeforeStartup { get; init; }

    /// <summary>Whether the host's watchdog device is active.</summary>
    public bool IsWatchdogActive { get; init; }

    /// <summary>Why the required watchdog device is unusable; null if it is usable or not required.</summary>
    public string? WatchdogProblem { get; init; }

    /// <summary>A guard that is running and has not fired.</summary>
    public static readonly GuardReading Watching = new(HasFired: false, IsServerGone: false, MissingSince: null);
}
