using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Contracts;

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
    void InheritLeases(IEnumerable<LeaseId> leases);

    /// <summary>
    /// Observes another process's lease without renewing it. The caller repeats the call several times a second until
    /// the result is true or the lease's keys have disappeared. Calls must not overlap.
    /// </summary>
    /// <returns>
    /// True if the observations since the first call prove that a process renews the lease: its expiry time has moved,
    /// or it has outlived the time at which it would have expired. False if there is no proof yet, or if the request
    /// failed. Network errors are not thrown.
    /// </returns>
    Task<bool> IsBeingRenewedAsync(LeaseId lease, Instant deadline, CancellationToken cancellationToken);
}
