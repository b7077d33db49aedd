using HaAgent.Core.Model;

namespace HaAgent.Core.Cluster;

/// <summary>
/// Records that the DCS was restored, wiped or replaced, and that no leader has repaired its keys yet.
/// </summary>
/// <param name="Evidence">How the rollback was detected, for the log.</param>
/// <remarks>See docs/adr/0028-dcs-rollback.md.</remarks>
public sealed record DcsRollback(Instant NoticedAt, string Evidence)
{
    /// <summary>Whether this node was the leader in its last snapshot before the rollback.</summary>
    public bool WasLeader { get; init; }

    /// <summary>The versions of the leader key and of the leader's member key when the rollback was noticed.</summary>
    public (DcsVersion? Key, DcsVersion? Member) Leader { get; init; }

    /// <summary>Whether the rollback happened while the agent was down, so that it may have missed changes.</summary>
    public bool WasMissed { get; init; }

    /// <summary>The version of a <c>/config</c> that is older than the one seen before; otherwise null.</summary>
    public DcsVersion? StaleConfig { get; init; }

    /// <summary>The version of a <c>/failover</c> request that the rollback restored; otherwise null.</summary>
    public DcsVersion? StaleRequest { get; init; }

    /// <summary>The version of an active <c>/sync</c> when the rollback was noticed; otherwise null.</summary>
    public DcsVersion? StaleSync { get; init; }

    /// <summary>Detects a rollback by comparing two successive snapshots.</summary>
    /// <returns>Null if <paramref name="now"/> is a possible successor of <paramref name="before"/>.</returns>
    internal static DcsRollback? Between(ClusterState before, ClusterState now, Instant at)
    {
        // A failed bootstrap deletes its keys, and that is not a loss of data.
        if (!before.HasValidInitialize || (Compare(before.Mark, now.Mark) ?? Compare(before, now)) is not { } evidence)
        {
            return null;
        }

        var isConfigOlder =
            now.Config is { } config
            && config.Json != before.Config?.Json
            && config.Version.Value < before.ConfigVersion.Value;
        return Noticed(now, at, evidence) with
        {
            StaleConfig = isConfigOlder ? now.ConfigVersion : null,
            StaleRequest = now.Failover.IsPresent && now.Failover != before.Failover ? now.Failover.Version : null,
        };
    }

    /// <summary>
    /// Detects a rollback by comparing the agent's first snapshot with the values that its previous run saved.
    /// </summary>
    /// <returns>Null if <paramref name="now"/> is a possible successor of the saved values.</returns>
    internal static DcsRollback? Since(DcsMark mark, Timeline timeline, ClusterState now, Instant at)
    {
        var evidence = Compare(mark, now.Mark);
        if (evidence is null && timeline > now.HighestTimeline)
        {
            evidence =
                $"its highest timeline is {now.HighestTimeline}, but the cluster has reached timeline {timeline}";
        }

        if (evidence is null)
        {
            return null;
        }

        return Noticed(now, at, evidence) with
        {
            WasMissed = true,
            StaleRequest = now.Failover.IsPresent ? now.Failover.Version : null,
        };
    }

    /// <summary>Whether the leader has replaced every record that the rollback restored.</summary>
    internal bool IsRepairedIn(ClusterState cluster) =>
        cluster.Config is not null
        && cluster.ConfigVersion != StaleConfig
        && cluster.Failover.Version != StaleRequest
        && cluster.Sync.Version != StaleSync;

    private static DcsRollback Noticed(ClusterState now, Instant at, string evidence) =>
        new(at, evidence)
        {
            Leader = (now.Leader?.Version, now.LeaderMember?.KeyVersion),
            StaleSync = now.Sync.IsActive ? now.Sync.Version : null,
        };

    private static string? Compare(DcsMark before, DcsMark now)
    {
        if (before.ClusterId != 0 && before.ClusterId != now.ClusterId)
        {
            return $"its cluster ID changed from {before.ClusterId:x} to {now.ClusterId:x}";
        }

        if (now.Revision >= before.Revision)
        {
            return null;
        }

        return now.Revision == 0
            ? "the keys of this cluster are gone"
            : $"the keys of this cluster went from revision {before.Revision} to revision {now.Revision}";
    }

    private static string? Compare(ClusterState before, ClusterState now)
    {
        if (now.Leader?.Version.Value < before.Leader?.Version.Value)
        {
            return "an older leader key has reappeared";
        }

        return now.Epoch != before.Epoch ? "its Raft term or revision decreased" : null;
    }
}
