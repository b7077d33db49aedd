using HaAgent.Core.Model;

namespace HaAgent.Core.Node;

/// <summary>Which servers a restart is meant for; judged when it is to be carried out.</summary>
/// <param name="Role">Only in this role; null: in any.</param>
/// <param name="OlderThan">Only a server older than this, e.g. 150004 for 15.4; 0: any.</param>
/// <param name="Pending">Only where a parameter waits for it.</param>
public readonly record struct RestartFilter(PostgresRole? Role, int OlderThan, bool Pending)
{
    public bool Matches(NodeView v)
    {
        ArgumentNullException.ThrowIfNull(v);
        return (Role is not { } role || PublishedState.Role(v) == role)
            && (OlderThan == 0 || (v.Postgres.ServerVersion > 0 && v.Postgres.ServerVersion < OlderThan))
            && (!Pending || v.State.Server.PendingRestart.Length > 0);
    }
}

/// <summary>A restart at a time of the wall clock. At most one per node, in memory alone.</summary>
/// <param name="Timeout">How long the start may take; null: <c>primary_start_timeout</c>.</param>
/// <param name="Published">What members and tools read: the request's fields in its order, a JSON object.</param>
/// <param name="PostmasterStart">Of the server that it was asked for; null: none answered.</param>
public sealed record ScheduledRestart(
    DateTimeOffset At,
    RestartFilter Filter,
    TimeSpan? Timeout,
    string Published,
    DateTimeOffset? PostmasterStart = null
);
