using HaAgent.Core.Model;

namespace HaAgent.Dcs.Etcd.Locking;

/// <summary>The remaining time of a lease.</summary>
/// <param name="Remaining">Rounded down to whole seconds; zero or negative if the lease has expired.</param>
/// <param name="RaftTerm">The Raft term in the response. A new etcd leader restarts the TTL of every lease.</param>
public sealed record LeaseTimeToLive(TimeSpan Remaining, ulong RaftTerm);

/// <summary>
/// The DCS operations that a starting agent uses to check whether another agent has the same member name.
/// </summary>
public interface INameConflictDcs
{
    /// <summary>
    /// Whether another agent may be using this member name. While true, this process does not write the member key,
    /// acquire the leader lock, or modify a leader key that is attached to another process's lease.
    /// </summary>
    bool IsNameUnverified { get; set; }

    /// <summary>
    /// Records that these leases belong to earlier agent processes of this node, and clears
    /// <see cref="IsNameUnverified"/>. If this node's member key later appears with a lease that is neither inherited
    /// nor this process's own, that lease is attributed to a second agent with the same name.
    /// </summary>
    void InheritLeases(IEnumerable<long> leases);

    /// <summary>Reads how long a lease has left, without renewing it.</summary>
    /// <returns>The remaining time, or null if the request failed. Network errors are not thrown.</returns>
    /// <remarks>See "LeaseTimeToLive" in the etcd API reference.</remarks>
    Task<LeaseTimeToLive?> ReadTimeToLiveAsync(long lease, Instant deadline, CancellationToken cancellationToken);
}
