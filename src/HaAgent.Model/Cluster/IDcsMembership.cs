using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>The part of <see cref="IDcs"/> that publishes this member.</summary>
/// <remarks>
/// A member key does not prove that its agent runs. The leader's key expires with the lock, and any other key with the
/// primary role after one TTL. The remaining keys may outlive their agents for longer.
/// </remarks>
public interface IDcsMembership
{
    /// <summary>
    /// Writes this node's member key with the agent's lease. Does nothing if the key already has this value and lease.
    /// </summary>
    Task<WriteOutcome> WriteMemberAsync(string json, Instant deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Renews the lease of this node's member key. Used while this node is not the leader. If the agent has no lease, a
    /// new one is granted.
    /// </summary>
    Task<WriteOutcome> RenewSessionAsync(Instant deadline, CancellationToken cancellationToken);
}
