namespace HaAgent.Core.Server;

/// <summary>The connection poolers through which clients reach the primary. See docs/pgbouncer.md.</summary>
public interface IConnectionPoolers
{
    /// <summary>The last probe of the pooler on this host; null if there is no such pooler or no probe yet.</summary>
    PoolerReading? Latest { get; }

    /// <summary>Whether any poolers are configured to be paused before the primary stops.</summary>
    bool CanPause { get; }

    /// <summary>Raised on an arbitrary thread after <see cref="Latest"/> has changed.</summary>
    event Action? Changed;

    /// <summary>
    /// Makes the poolers hold new transactions, and waits a limited time for the open ones. Poolers that do not respond
    /// are skipped. The poolers are resumed without a further call, when a primary accepts writes after the current job
    /// has ended, and in less than <c>ttl</c> in any case.
    /// </summary>
    /// <param name="isAgentExiting">Whether the primary stops because the agent exits. The result is then null.</param>
    /// <returns>A message if open transactions forbid the shutdown; otherwise null.</returns>
    /// <exception cref="OperationCanceledException">The token was canceled. The call then ends at once.</exception>
    Task<string?> PauseAsync(bool isAgentExiting, CancellationToken cancellationToken);
}

/// <summary>The state of the connection pooler on this host.</summary>
/// <param name="IsUp">Whether the pooler responds, even if only to reject the agent's login.</param>
/// <param name="FollowsLeader">
/// Whether the pooler is known to point to the last leader that accepted writes. Always true for a pooler that the
/// agent only monitors.
/// </param>
/// <param name="Problem">A message without secrets for the member record, or null.</param>
public sealed record PoolerReading(bool IsUp, bool FollowsLeader, string? Problem);
