using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Dcs;

/// <summary>What this node remembers from successive DCS snapshots.</summary>
public sealed record DcsState
{
    /// <summary>The last snapshot that had a leader; null if there was none.</summary>
    public ClusterState? LastWithLeader { get; internal init; }

    /// <summary>
    /// How and when the leader key disappeared; null while there is a leader, or if this node has never seen one.
    /// </summary>
    public LeaderLoss? Loss { get; internal init; }

    /// <summary>
    /// The time since which the DCS has been continuously available and has contained this node's member key; null if
    /// the DCS is unavailable or lacks that key.
    /// </summary>
    public Instant? RegisteredSince { get; internal init; }

    /// <summary>
    /// Until when the DCS refused this node's writes; <see cref="Instant.Never"/> while the member key is refused.
    /// </summary>
    public Instant RefusedUntil { get; internal init; }

    /// <summary>When this node first yielded to an equal candidate in this election; null if it has not.</summary>
    public Instant? YieldingSince { get; internal init; }

    /// <summary>
    /// Whether this node has seen an initialized cluster in the DCS or has been the leader. If so, the checks for a
    /// node that joins a cluster are skipped.
    /// </summary>
    public bool HasJoined { get; internal init; }

    /// <summary>The last snapshot; null before the first one.</summary>
    public ClusterState? Last { get; internal init; }

    /// <summary>Since when the leader key has been orphaned and unchanged; null if it is not orphaned.</summary>
    public Instant? LeaderOrphanedSince { get; internal init; }

    /// <summary>When this node last saw a member become the leader; null if it has not.</summary>
    public Instant? LeaderChangedAt { get; internal init; }

    /// <summary>
    /// Whether the last leader may have applied a pause that <see cref="ClusterStatus.Paused"/> does not record, for
    /// example because it runs Patroni.
    /// </summary>
    public bool HasUnrecordedPause { get; private init; }

    /// <summary>When this node last saw a timeline ID being reserved; null if it has not.</summary>
    public Instant? TimelineReservedAt { get; private init; }

    /// <summary>When this node last saw <c>/failover</c> change; null if it has not.</summary>
    public Instant? RequestChangedAt { get; internal init; }

    /// <summary>The DCS rollback that has not been repaired yet; otherwise null.</summary>
    public DcsRollback? Rollback { get; internal init; }

    /// <summary>
    /// When this node first saw a member key report a rollback; null once the cluster has a leader and no such report.
    /// </summary>
    public Instant? RollbackReportedAt { get; private init; }

    /// <summary>Whether a DCS rollback was detected since this agent started.</summary>
    public bool HasRolledBack { get; internal init; }

    /// <summary>Whether this agent has seen one DCS server replace several, and no server has joined it.</summary>
    public bool UsesSubstituteServer { get; private init; }

    /// <summary>The state that determines whether timing settings below Patroni's minimums are allowed.</summary>
    public ShortTimingState ShortTiming { get; internal init; } = ShortTimingState.Unknown;

    /// <summary>
    /// Returns whether the last leader provably released the lock: the leader key is gone, but its lease still exists.
    /// </summary>
    /// <remarks>
    /// This test is stricter than <see cref="LeaderLoss.Cause"/>, because a wrong result could allow two primaries. It
    /// also requires <c>/failsafe</c> to be unchanged: another member might have become leader between two snapshots
    /// and now be running in failsafe mode. Such a leader would have written that key first.
    /// </remarks>
    internal bool WasLockReleased(ClusterState cluster) =>
        cluster.VanishedLock is { IsLeaseAlive: true } vanished
        && vanished.Key.LeaseId == LastWithLeader?.Leader?.LeaseId
        && LastWithLeader.FailsafeVersion == cluster.FailsafeVersion;

    internal DcsState WithSnapshot(ClusterState cluster, DcsRollback? rollback) =>
        this with
        {
            Last = cluster,
            Rollback = rollback,
            HasRolledBack = HasRolledBack || rollback is not null,
            UsesSubstituteServer =
                (UsesSubstituteServer || rollback is { HasLostMajority: true }) && cluster.Mark.Voters?.Count == 1,
        };

    /// <summary>Records when keys have changed. Call it before <see cref="WithSnapshot"/>.</summary>
    internal DcsState WithChangeTimes(ClusterState cluster, Instant at)
    {
        var isSameOrphan = cluster.OrphanedLeaderVersion == Last?.OrphanedLeaderVersion;
        var orphanedSince = isSameOrphan ? LeaderOrphanedSince : at;
        var previous = Last ?? cluster;
        var hasNewLeader = cluster.Leader is not null && cluster.LeaderName != previous.LeaderName;
        var isRollbackReported = cluster.Members.Any(member => member.ReportsDcsRollback);

        // The reporting member may stop during the election, which does not end the old primary's lease.
        var earlierReport = isRollbackReported || cluster.IsUnlocked ? RollbackReportedAt : null;
        return this with
        {
            RollbackReportedAt = isRollbackReported ? earlierReport ?? at : earlierReport,
            LeaderOrphanedSince = cluster.OrphanedLeaderVersion is null ? null : orphanedSince,
            LeaderChangedAt = hasNewLeader ? at : LeaderChangedAt,
            TimelineReservedAt = cluster.Timelines.Highest == previous.Timelines.Highest ? TimelineReservedAt : at,
            RequestChangedAt = cluster.Failover == previous.Failover ? RequestChangedAt : at,
        };
    }

    /// <summary>Updates <see cref="HasUnrecordedPause"/>. Call it before <see cref="WithLeader"/>.</summary>
    internal DcsState WithPause(ClusterState cluster, bool isPaused)
    {
        var recorded = cluster.Status.Paused;
        if (cluster.Leader is null)
        {
            // A leader that this node has seen lose the lock before the pause has been fenced.
            var mayBeMissing = recorded is null && LastWithLeader is null or { Status.Paused: not null };
            return this with { HasUnrecordedPause = HasUnrecordedPause || (isPaused && mayBeMissing) };
        }

        var leaderPauses = isPaused || (cluster.FindMember(cluster.LeaderName)?.Pause ?? HasUnrecordedPause);
        return this with { HasUnrecordedPause = leaderPauses && recorded?.Name != cluster.LeaderName };
    }

    internal DcsState WithoutFormerLeader() => this with { LastWithLeader = null, Loss = null };

    internal DcsState WithYield(Instant at) => this with { YieldingSince = YieldingSince ?? at };

    internal DcsState WithLockRefused(Instant at) => this with { RefusedUntil = Instant.Max(RefusedUntil, at) };

    internal DcsState WithMemberWrite(bool isWritten, Instant at) =>
        this with
        {
            RefusedUntil = isWritten ? Instant.Min(RefusedUntil, at) : Instant.Never,
        };

    /// <summary>
    /// Returns since when the DCS has been available and has accepted writes; now if it refuses them.
    /// </summary>
    internal Instant GetWritableSince(Instant now) =>
        Instant.Max(RegisteredSince ?? default, Instant.Min(RefusedUntil, now));

    internal DcsState WithJoined() => this with { HasJoined = true };

    /// <summary>Records that the snapshot has no leader key.</summary>
    internal DcsState WithoutLeader(ClusterState cluster, Instant at, ObservedLease? lease)
    {
        if (Loss?.RevokedLeaseEnd is not null || LastWithLeader?.Leader?.Name is not { } formerLeader)
        {
            return this;
        }

        // The backend may have seen a later leader than this node's HA loop did.
        var cause =
            cluster.VanishedLock is { } vanished && vanished.Key.Name == formerLeader
                ? vanished.Cause
                : LockEndCause.Unknown;
        var loss = Loss ?? new LeaderLoss(at, formerLeader, cause, RevokedLeaseEnd: null);

        // The member key ends with the lease, which can be after an operator has deleted the leader key.
        var isRevoked = cluster.FindMember(formerLeader) is null && at < lease?.EarliestExpiry;
        return this with { Loss = isRevoked ? loss with { RevokedLeaseEnd = loss.At + lease?.Ttl } : loss };
    }

    internal DcsState WithLeader(ClusterState cluster) =>
        this with
        {
            LastWithLeader = cluster,
            Loss = null,
            YieldingSince = null,
        };

    /// <summary>
    /// Records whether this node's member key is in the DCS, and the short timing state. Called in every iteration of
    /// the HA loop, even if the DCS is unavailable.
    /// </summary>
    internal DcsState WithObservation(bool isRegistered, ShortTimingState shortTiming, Instant at) =>
        this with
        {
            RegisteredSince = isRegistered ? RegisteredSince ?? at : null,
            ShortTiming = shortTiming,
        };
}
