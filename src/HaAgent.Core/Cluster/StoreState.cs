using HaAgent.Core.Model;

namespace HaAgent.Core.Cluster;

/// <summary>What this node remembers from successive DCS snapshots.</summary>
public sealed record StoreState
{
    /// <summary>The last snapshot that had a leader; null if there was none.</summary>
    public ClusterState? LastLed { get; private init; }

    /// <summary>How and when the leader key disappeared; null while there is a leader.</summary>
    public LeaderLoss? Loss { get; private init; }

    /// <summary>When the leader last changed the leader key, its member key or <c>/status</c>.</summary>
    public Instant? LeaderSignAt { get; private init; }

    /// <summary>
    /// Since when the DCS has continuously been available and held this node's member key; otherwise null.
    /// </summary>
    public Instant? KnownSince { get; private init; }

    /// <summary>
    /// Whether this node has seen an initialized cluster in the DCS or has been its leader. The first-contact checks
    /// are then skipped.
    /// </summary>
    public bool HasJoined { get; private init; }

    /// <summary>The last snapshot; null before the first one.</summary>
    public ClusterState? Last { get; private init; }

    /// <summary>The DCS rollback that has not been repaired yet; otherwise null.</summary>
    public DcsRollback? Rollback { get; private init; }

    /// <summary>Whether a DCS rollback was detected since this agent started.</summary>
    public bool HasRolledBack { get; private init; }

    /// <summary>Whether timing settings below Patroni's minimums may be used.</summary>
    public ShortTimes ShortTimes { get; private init; } = ShortTimes.Unknown;

    /// <summary>
    /// Whether the last leader provably released the lock: the leader key is gone, but its lease still holds the
    /// leader's member key. This test is stricter than <see cref="LeaderLoss.ByExpiry"/>, because a wrong answer could
    /// allow two primaries.
    /// </summary>
    /// <remarks>
    /// Another member may have been leader in between, unseen by this node, and may now run in failsafe mode. Such a
    /// leader must have written <c>/failsafe</c> first, so that key must be unchanged.
    /// </remarks>
    internal bool IsGivenAway(ClusterState cluster) =>
        cluster.Leader is null
        && LastLed is { Leader: { LeaseId: not 0 } last }
        && cluster.Find(last.Name)?.LeaseId == last.LeaseId
        && LastLed.FailsafeVersion == cluster.FailsafeVersion;

    internal StoreState Read(ClusterState cluster, DcsRollback? rollback) =>
        this with
        {
            Last = cluster,
            Rollback = rollback,
            HasRolledBack = HasRolledBack || rollback is not null,
        };

    internal StoreState Joined() => this with { HasJoined = true };

    /// <summary>Records that the snapshot has no leader key.</summary>
    internal StoreState NobodyLeads(ClusterState cluster, NodeName self, Instant at, TimeSpan ttl)
    {
        if (Loss is not null || LastLed?.Leader is not { Name: var lost })
        {
            return this;
        }

        // An expiring lease deletes all its keys in one revision. A release deletes only the leader key.
        var isUnknown = LastLed.Find(lost) is null || cluster.Find(lost) is { IsUnreadable: true };
        bool? byExpiry = isUnknown ? null : cluster.Find(lost) is null;
        var early =
            byExpiry == true && lost != self && LeaderSignAt is { } sign && at - sign < ttl - LeaderLoss.ExpirySlack;
        return this with { Loss = new LeaderLoss(at, lost, byExpiry, early) };
    }

    internal StoreState SomebodyLeads(ClusterState cluster, Instant at)
    {
        var isQuiet =
            LastLed is { } before
            && LeaderSignAt is not null
            && before.Leader == cluster.Leader
            && before.LeaderMember?.KeyVersion == cluster.LeaderMember?.KeyVersion
            && before.Status.Raw == cluster.Status.Raw;
        return this with { LastLed = cluster, Loss = null, LeaderSignAt = isQuiet ? LeaderSignAt : at };
    }

    /// <summary>Records one iteration's observation, whether or not the DCS is available.</summary>
    internal StoreState Seen(bool isKnown, ShortTimes shortTimes, Instant at) =>
        this with
        {
            KnownSince = isKnown ? KnownSince ?? at : null,
            ShortTimes = shortTimes,
        };
}
