using HaAgent.Core.Model;

namespace HaAgent.Dcs.Etcd;

/// <summary>The remaining time of a lease.</summary>
/// <param name="Remaining">Rounded down to whole seconds; zero or negative if the lease has expired.</param>
/// <param name="RaftTerm">Of the answer. A new etcd leader restarts the TTL of every lease.</param>
public sealed record LeaseTimeToLive(TimeSpan Remaining, ulong RaftTerm);

/// <summary>The leases of other processes that hold keys with this member's name.</summary>
public interface INameLeases
{
    /// <summary>
    /// While set, this process does not write the member key, acquire the leader lock, or touch a leader key on a
    /// lease that is not its own.
    /// </summary>
    bool IsNameUnclear { get; set; }

    /// <summary>
    /// Declares that these leases are those of an earlier agent of this node, and clears <see cref="IsNameUnclear"/>.
    /// From now on, any other lease seen on this member's key is taken to be that of a second agent.
    /// </summary>
    void Inherit(IEnumerable<long> leases);

    /// <summary>Reads how long a lease has left, without renewing it.</summary>
    /// <returns>Null if etcd did not answer. Network errors are not thrown.</returns>
    /// <remarks>etcd API reference, "LeaseTimeToLive".</remarks>
    Task<LeaseTimeToLive?> ReadTimeToLiveAsync(long lease, Instant notAfter, CancellationToken stop);
}
