using HaAgent.Core.Model;

namespace HaAgent.Core.Cluster;

/// <summary>What this node has seen of the cluster in the store besides the last picture.</summary>
public sealed record StoreState
{
    /// <summary>The last picture that had a leader: who led, where it stood, how to reach it.</summary>
    public ClusterState? LastLed { get; private init; }

    /// <summary>How and when the leader key vanished; null while somebody leads.</summary>
    public LeaderLoss? Loss { get; private init; }

    /// <summary>When the leader last showed any sign of life in the store.</summary>
    public Instant? LeaderSignAt { get; private init; }

    /// <summary>Since when the store answers and holds this node's own key, without a break; null: it does not.</summary>
    public Instant? KnownSince { get; private init; }

    /// <summary>The store was seen to hold a named cluster, or this node led it: the first-contact checks are over.</summary>
    public bool HasJoined { get; private init; }

    /// <summary>The last reading of the DCS; null before the first one.</summary>
    public ClusterState? Last { get; private init; }

    /// <summary>Null unless the DCS went back and has not been repaired since.</summary>
    public DcsRollback? Rollback { get; private init; }

    /// <summary>The DCS went back at some time since this agent started.</summary>
    public bool HasRolledBack { get; private init; }

    /// <summary>Whether times below Patroni's minimums may be used.</summary>
    public ShortTimes ShortTimes { get; private init; } = ShortTimes.Unknown;

    /// <summary>
    /// The last leader has deleted its key: the lease that the key hung on still lives, for the leader's own record hangs on it. Stricter than
    /// <see cref="LeaderLoss.ByExpiry"/>, as a second writer would depend on it.
    /// </summary>
    /// <remarks>Another may have led since, unseen here, and gone on by the members' word. Whoever does that has written <c>/failsafe</c> before.</remarks>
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

    /// <summary>The leader key is gone.</summary>
    internal StoreState NobodyLeads(ClusterState cluster, NodeName self, Instant at, TimeSpan ttl)
    {
        if (Loss is not null || LastLed?.Leader is not { Name: var lost })
        {
            return this;
        }

        // A lease takes all its keys with it in one revision; a release deletes the leader key alone.
        var isUnknown = LastLed.Find(lost) is null || cluster.Find(lost) is { IsUnreadable: true };
        bool? byExpiry = isUnknown ? null : cluster.Find(lost) is null;
        var early =
            byExpiry == true && lost != self && LeaderSignAt is { } sign && at - sign < ttl - LeaderLoss.ExpirySlack;
        return this with { Loss = new(at, lost, byExpiry, early) };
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

    /// <summary>What each look adds, whether the store answers or not.</summary>
    internal StoreState Seen(bool isKnown, ShortTimes shortTimes, Instant at) =>
        this with
        {
            KnownSince = isKnown ? KnownSince ?? at : null,
            ShortTimes = shortTimes,
        };
}
