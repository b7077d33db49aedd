using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>
/// Tracks lease expiry, like etcd's lessor. Only the Raft leader tracks it, in memory and on its own host's clock.
/// </summary>
internal sealed class SimLessor(SimMember self, SimEtcd cluster, Chance chance)
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(0.5);

    /// <summary>The delay before the revocation of an expired lease is proposed again.</summary>
    private static readonly TimeSpan ProposeAgainAfter = TimeSpan.FromSeconds(3);

    private readonly SortedDictionary<long, Held> _leases = [];

    /// <summary>The expired leases whose revocation has not been proposed yet.</summary>
    private readonly List<long> _expired = [];
    private TimeSpan _lookAt = chance.Seconds(0, 0.5);

    /// <summary>
    /// A new Raft leader does not know of earlier renewals, so it gives each lease its full TTL plus an election
    /// timeout.
    /// </summary>
    public void Promote()
    {
        foreach (var (id, lease) in cluster.Store.Leases)
        {
            _leases[id] = new(lease.Ttl, EndOf(lease.Ttl) + SimRaft.ElectionTimeout.Ticks);
        }
    }

    public void Demote() => _leases.Clear();

    public void Add(long id, long ttl) => _leases[id] = new(ttl, EndOf(ttl));

    public void Remove(long id) => _leases.Remove(id);

    /// <returns>
    /// The renewed TTL in seconds; 0 if the lease does not exist; null if the lease has expired and its revocation is
    /// pending.
    /// </returns>
    public long? Renew(long id)
    {
        if (!_leases.TryGetValue(id, out var lease))
        {
            return 0;
        }

        if (lease.EndsAt <= self.Host.Boottime)
        {
            return null;
        }

        lease.EndsAt = EndOf(lease.Ttl);
        return lease.Ttl;
    }

    /// <summary>
    /// Returns the remaining time on the host's clock, or null if this member does not track the lease.
    /// </summary>
    public TimeSpan? Left(long id) =>
        _leases.TryGetValue(id, out var lease) ? TimeSpan.FromTicks(lease.EndsAt - self.Host.Boottime) : null;

    public void Look()
    {
        if (cluster.World.Time.Now < _lookAt)
        {
            return;
        }

        _lookAt = cluster.World.Time.Now + LookEvery;
        var now = self.Host.Boottime;
        foreach (var (id, lease) in _leases)
        {
            if (lease.EndsAt <= now && lease.ProposeAt <= now)
            {
                lease.ProposeAt = now + ProposeAgainAfter.Ticks;
                _expired.Add(id);
            }
        }
    }

    public void ProposeEnds()
    {
        if (_expired.Count == 0 || self.Raft.Leader is null)
        {
            return;
        }

        // Fixed etcd versions first verify that they are still the leader. Older versions forward the revocation to the
        // new leader (etcd-io/etcd#15247).
        if (self.Raft.IsLeader || cluster.EndsLeasesOfOthers)
        {
            if (!self.Raft.IsLeader)
            {
                cluster.NoteEndedByOthers();
            }

            foreach (var lease in _expired)
            {
                self.Raft.Propose(new(CommandKind.Revoke, null, new(ChangeCause.LeaseExpiry, ""), lease));
            }
        }

        _expired.Clear();
    }

    /// <summary>Discards the in-memory state when the process dies.</summary>
    public void Forget()
    {
        _leases.Clear();
        _expired.Clear();
    }

    private long EndOf(long ttl) => self.Host.Boottime + (ttl * TimeSpan.TicksPerSecond);

    /// <param name="ttl">The TTL in seconds.</param>
    /// <param name="endsAt">The expiry time in ticks of the host's clock.</param>
    private sealed class Held(long ttl, long endsAt)
    {
        public long Ttl { get; } = ttl;
        public long EndsAt { get; set; } = endsAt;
        public long ProposeAt { get; set; }
    }
}
