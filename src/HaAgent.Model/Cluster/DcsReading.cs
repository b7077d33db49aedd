using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>The result of reading the DCS: a snapshot, or the reason why none is available.</summary>
public closed record DcsReading
{
    /// <summary>
    /// A consistent snapshot, from a linearizable read or from the cache. The cache is filled by such a read and kept
    /// current by a watch.
    /// </summary>
    /// <param name="AsOf">When the snapshot was last known to be current.</param>
    public sealed record Available(ClusterState Cluster, Instant AsOf) : DcsReading
    {
        /// <summary>
        /// The last reading of the lease of <see cref="ClusterState.VanishedLock"/>. Null if there is none, or if the
        /// backend itself makes candidates wait for the leader's last renewal.
        /// </summary>
        public ObservedLease? VanishedLease { get; init; }
    }

    /// <summary>
    /// The DCS gave no usable response before the deadline. This result proves neither that the leader lock is held nor
    /// that it is lost (S6 in docs/develop/invariants.md).
    /// </summary>
    public sealed record Unavailable(DcsFailure Failure) : DcsReading;
}
