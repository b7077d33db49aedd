using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>A primary from which an early takeover has taken the leader lock.</summary>
/// <param name="Timeline">The timeline that the member must never continue. A promotion starts another one.</param>
/// <param name="SystemIdentifier">The data to which the timeline belongs. A major upgrade reuses timeline IDs.</param>
/// <param name="Successor">The member that took the lock. It may never have been promoted.</param>
public sealed record DeposedPrimary(NodeName Member, Timeline Timeline, string SystemIdentifier, NodeName Successor);
