using HaAgent.Core.Model;

namespace HaAgent.Core.Leadership;

/// <summary>The final deadline check before an action that could make the server writable.</summary>
/// <remarks>
/// Call it in the statement immediately before the action. The lease guard covers any delay between the two.
/// </remarks>
public static class WriteDeadline
{
    /// <summary>Whether the deadline has passed, in which case the action must not be performed.</summary>
    public static bool HasPassed(TimeProvider clock, Instant deadline) => Instant.Now(clock) > deadline;
}
