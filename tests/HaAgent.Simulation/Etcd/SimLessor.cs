using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>
/// Tracks lease expiry, like etcd's lessor. Only the Raft leader does this, in memory and on its own host's clock.
/// </summary>
internal sealed class SimLessor(SimEtcdMember self, SimEtcd cluster, SimRandom random)
{
    private static readonly TimeSpan ExpiryCheckInterval = TimeSpan.FromSeconds(0.5);

    /// <summary>The delay before the revocation of an expired lease is proposed again.</summary>
    private static readonly TimeSpan RevokeRetryInterval = TimeSpan.FromSeconds(3);

    private readonly SortedDictionary<long, TrackedLease> _leases = [];

    /// <summary>The expired leases whose revocation has not been proposed yet.</summary>
    private readonly List<long> _expired = [];
    private TimeSpan _nextCheckAt = random.Seconds(0, 0.5);

    /// <summary>
    /// Starts tracking all leases when this member becomes the Raft leader. A new leader does not know of earlier
    /// renewals, so it gives each lease its full TTL. etcd adds an election timeout.
    /// </summary>
    public void Promote()
    {
        var extension = cluster.IsConsul ? TimeSpan.Zero : SimRaft.ElectionTimeout;
        foreach (var (id, lease) in cluster.Keyspace.Leases)
        {
            _leases[id] = new(lease.Ttl, ComputeExpiry(lease.Ttl) + extension.Ticks);
        }
    }

    public void Demote() => _leases.Clear();

    public void Add(long id, long ttl) => _leases[id] = new(ttl, ComputeExpiry(ttl));

    public void Remove(long id) => _leases.Remove(id);

    /// <summary>Resets the lease to its full TTL.</summary>
    /// <returns>
    /// The TTL in seconds; 0 if the lease does not exist; null if the lease has expired and its revocation is pending.
    /// </returns>
    public long? Renew(long id)
    {
        if (!_leases.TryGetValue(id, out var lease))
        {
            return 0;
        }

        if (lease.ExpiresAt <= self.Host.Boottime)
        {
            return null;
        }

        lease.ExpiresAt = ComputeExpiry(lease.Ttl);
        return lease.Ttl;
    }

    /// <summary>
    /// Returns the remaining time on the host's clock, or null if this member does not track the lease.
    /// </summary>
    public TimeSpan? GetRemainingTime(long id) =>
        _leases.TryGetValue(id, out var lease) ? TimeSpan.FromTicks(lease.ExpiresAt - self.Host.Boottime) : null;

    public void FindExpiredLeases()
    {
        if (cluster.World.Time.Now < _nextCheckAt)
        {
            return;
        }

        _nextCheckAt = cluster.World.Time.Now + ExpiryCheckInterval;
        var now = self.Host.Boottime;
        foreach (var (id, lease) in _leases)
        {
            if (lease.ExpiresAt <= now && lease.NextRevokeAt <= now)
            {
                lease.NextRevokeAt = now + RevokeRetryInterval.Ticks;
                _expired.Add(id);
            }
        }
    }

    public void ProposeRevocations()
    {
        if (_expired.Count == 0 || self.Raft.Leader is null)
        {
            return;
        }

        // A deposed leader drops the revocations, unless its version has the bug etcd-io/etcd#15247. In that case it
        // forwards them to the new leader.
        if (self.Raft.IsLeader || cluster.HasStaleLeaderLeaseBug)
        {
            if (!self.Raft.IsLeader)
            {
                cluster.OnDeposedLeaderRevokedLeases(_expired);
            }

            foreach (var lease in _expired)
            {
                self.Raft.Propose(new(SimCommandKind.Revoke, null, new(KeyChangeCause.LeaseExpiry, ""), lease));
            }
        }

        _expired.Clear();
    }

    /// <summary>Discards the in-memory state when the process dies.</summary>
    public void Reset()
    {
        _leases.Clear();
        _expired.Clear();
    }

    private long ComputeExpiry(long ttl) => self.Host.Boottime + (ttl * TimeSpan.TicksPerSecond);

    /// <param name="ttl">The TTL in seconds.</param>
    /// <param name="expiresAt">The expiry time in ticks of the host's clock.</param>
    private sealed class TrackedLease(long ttl, long expiresAt)
    {
        public long Ttl { get; } = ttl;
        public long ExpiresAt { get; set; } = expiresAt;
        public long NextRevokeAt { get; set; }
    }
}
