using HaAgent.Core.Model;

namespace HaAgent.Core.Leadership;

/// <summary>The final deadline check before an action that could make the server writable.</summary>
/// <remarks>
/// Call <see cref="HasPassed"/> immediately before the action. If the agent freezes between the check and the action,
/// the lease guard still stops the server in time.
/// </remarks>
public static class WriteDeadline
{
    /// <summary>Whether the deadline has passed, in which case the action must not be performed.</summary>
    public static bool HasPassed(TimeProvider clock, Instant deadline) => Instant.Now(clock) > deadline;
}
