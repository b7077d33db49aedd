namespace HaAgent.Model.Values;

/// <summary>
/// Checks the deadline for accepting writes one last time, before an action that could make the server writable.
/// </summary>
/// <remarks>
/// Call <see cref="HasPassed"/> immediately before the action. If the agent freezes between the check and the action,
/// the lease guard (a separate process) still stops the server before the leader's lease expires.
/// </remarks>
public static class WriteDeadline
{
    /// <summary>Whether the deadline has passed, in which case the action must not be performed.</summary>
    public static bool HasPassed(TimeProvider clock, Instant deadline) => Instant.Now(clock) > deadline;
}
