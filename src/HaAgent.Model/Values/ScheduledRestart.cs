namespace HaAgent.Model.Values;

/// <summary>The conditions of a restart request. They are checked when the restart is about to start.</summary>
/// <param name="Role">The role that the server must have, or null for any role.</param>
/// <param name="OlderThan">
/// Restart only if the PostgreSQL version is lower than this one, such as 150004 for 15.4. 0 matches any version.
/// </param>
/// <param name="RequiresPendingRestart">Whether to restart only if a parameter change requires it.</param>
public readonly record struct RestartFilter(PostgresRole? Role, int OlderThan, bool RequiresPendingRestart);

/// <summary>
/// A restart at a wall-clock time. A node has at most one scheduled restart, and forgets it when the agent restarts.
/// </summary>
/// <param name="At">When to restart.</param>
/// <param name="Filter">The conditions for the restart.</param>
/// <param name="Timeout">How long PostgreSQL may take to start again; null means <c>primary_start_timeout</c>.</param>
/// <param name="Json">
/// The JSON object for the member key and the REST status, with the fields of the request in their original order.
/// </param>
/// <param name="PostmasterStart">
/// The start time of the postmaster when the restart was scheduled, or null if that time was unknown.
/// </param>
public sealed record ScheduledRestart(
    DateTimeOffset At,
    RestartFilter Filter,
    TimeSpan? Timeout,
    string Json,
    DateTimeOffset? PostmasterStart = null
);
