namespace HaAgent.Core.Node;

/// <summary>The state of the connection pooler on this host.</summary>
/// <param name="IsUp">Whether the pooler responds, even if only to reject the agent's login.</param>
/// <param name="FollowsLeader">
/// Whether the pooler is known to point to the last leader that accepted writes. Always true for a pooler that the
/// agent only monitors.
/// </param>
public sealed record PoolerReading(bool IsUp, bool FollowsLeader);
