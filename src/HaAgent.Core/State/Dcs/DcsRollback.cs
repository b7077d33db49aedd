using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Dcs;

/// <summary>
/// Records that the DCS was restored, wiped or replaced, and that no leader has repaired the cluster's keys yet.
/// </summary>
/// <param name="Evidence">
/// How the rollback was detected, for the log. The text describes the DCS, as in "its cluster ID changed".
/// </param>
/// <remarks>See docs/develop/safety-argument.md#a-rollback-of-the-dcs.</remarks>
public sealed record DcsRollback(Instant NoticedAt, string Evidence)
{
    /// <summary>Whether the last leader that this node saw before the rollback was this node itself.</summary>
    public bool WasLeader { get; init; }

    /// <summary>The highest timeline that this node knew of before the rollback.</summary>
    public Timeline HighestTimeline { get; init; }

    /// <summary>The versions of the leader key and of the leader's member key when the rollback was noticed.</summary>
    public (DcsVersion? Key, DcsVersion? Member) LeaderVersions { get; init; }

    /// <summary>
    /// Whether the rollback happened while the agent was down. If so, the agent may not have seen the last changes that
    /// were made before the rollback.
    /// </summary>
    public bool WasAgentDown { get; init; }

    /// <summary>Whether only one of the DCS's servers is left. This node may have been cut off with that one.</summary>
    public bool HasLostMajority { get; init; }

    /// <summary>Whether several servers have replaced a single one. They may have had a leader all along.</summary>
    public bool HasRegainedMajority { get; init; }

    /// <summary>Whether this node is assumed to have seen the last changes before the rollback.</summary>
    internal bool HasSeenLastChanges => !WasAgentDown && !HasLostMajority;

    /// <summary>
    /// The version of <c>/config</c> if the rollback restored an older configuration; otherwise null.
    /// </summary>
    public DcsVersion? StaleConfigVersion { get; init; }

    /// <summary>
    /// The version of <c>/failover</c> if the rollback may have restored an old request; otherwise null.
    /// </summary>
    public DcsVersion? StaleFailoverVersion { get; init; }

    /// <summary>The version of <c>/sync</c> when the rollback was noticed; null if the key was inactive.</summary>
    public DcsVersion? StaleSyncVersion { get; init; }

    /// <summary>Detects a rollback by comparing two successive snapshots.</summary>
    /// <returns>Null if <paramref name="current"/> is a possible successor of <paramref name="previous"/>.</returns>
    internal static DcsRollback? Detect(ClusterState previous, ClusterState current, Instant at)
    {
        // Ignore a cluster that was not initialized: a failed bootstrap deletes its keys, and that is not a rollback.
        if (!previous.HasValidInitialize)
        {
            return null;
        }

        var evidence = FindEvidence(previous.Mark, current.Mark) ?? FindEvidence(previous, current);
        if (evidence is null)
        {
            return null;
        }

        var isConfigOlder =
            current.Config is { } config
            && config.Json != previous.Config?.Json
            && config.Version.IsOlderThan(previous.ConfigVersion);
        return Create(previous.Mark, current, at, evidence) with
        {
            StaleConfigVersion = isConfigOlder ? current.ConfigVersion : null,
            StaleFailoverVersion =
                current.Failover.IsPresent && current.Failover != previous.Failover ? current.Failover.Version : null,
        };
    }

    /// <summary>
    /// Detects a rollback by comparing the agent's first snapshot with the values that the previous agent process
    /// saved.
    /// </summary>
    /// <param name="config">The version of the configuration to keep; absent to accept any configuration.</param>
    /// <returns>Null if <paramref name="current"/> is a possible successor of the saved values.</returns>
    internal static DcsRollback? DetectAtStartup(
        DcsMark mark,
        Timeline timeline,
        DcsVersion config,
        ClusterState current,
        Instant at
    )
    {
        var isConfigOlder = current.Config?.Version.IsOlderThan(config) == true;
        var evidence = FindEvidence(mark, current.Mark) ?? (isConfigOlder ? "an older /config has reappeared" : null);
        if (evidence is null && timeline > current.HighestTimeline)
        {
            evidence =
                $"its highest timeline is {current.HighestTimeline}, but the cluster has reached timeline {timeline}";
        }

        if (evidence is null)
        {
            return null;
        }

        return Create(mark, current, at, evidence) with
        {
            WasAgentDown = true,
            StaleConfigVersion = isConfigOlder ? current.ConfigVersion : null,
            StaleFailoverVersion = current.Failover.IsPresent ? current.Failover.Version : null,
        };
    }

    /// <summary>
    /// Returns whether <c>/config</c> exists, and <c>/config</c>, <c>/failover</c> and <c>/sync</c> no longer have
    /// their stale versions.
    /// </summary>
    internal bool IsRepairedIn(ClusterState cluster) =>
        cluster.Config is not null
        && cluster.ConfigVersion != StaleConfigVersion
        && cluster.Failover.Version != StaleFailoverVersion
        && cluster.Sync.Version != StaleSyncVersion;

    private static DcsRollback Create(DcsMark previous, ClusterState current, Instant at, string evidence) =>
        new(at, evidence)
        {
            HasLostMajority =
                MayBeForced(previous, current.Mark) || (HasSeveralServers(previous) && HasOneServer(current.Mark)),
            HasRegainedMajority = HasOneServer(previous) && HasSeveralServers(current.Mark),
            LeaderVersions = (current.Leader?.Version, current.LeaderMember?.KeyVersion),
            StaleSyncVersion = current.Sync.IsActive ? current.Sync.Version : null,
        };

    // Both predicates are false if the servers are unknown, which is no evidence that their number has changed.
    private static bool HasOneServer(DcsMark mark) => mark.Voters is { } voters && voters.Count == 1;

    private static bool HasSeveralServers(DcsMark mark) => mark.Voters is { } voters && voters.Count > 1;

    private static bool MayBeForced(DcsMark previous, DcsMark current) =>
        previous.Voters is { } voters && current.Voters?.MayBeForcedFrom(voters) == true;

    private static string? FindEvidence(DcsMark previous, DcsMark current)
    {
        if (previous.ClusterId != 0 && previous.ClusterId != current.ClusterId)
        {
            return $"its cluster ID changed from {previous.ClusterId:x} to {current.ClusterId:x}";
        }

        if (!current.Version.IsOlderThan(previous.Version))
        {
            return MayBeForced(previous, current)
                ? "only one of its servers is left, which may lack the last writes; see docs/failures/lost-quorum.md"
                : null;
        }

        return current.Version == DcsVersion.Absent
            ? "the keys of this cluster are gone"
            : $"the keys of this cluster went from revision {previous.Version} to revision {current.Version}";
    }

    private static string? FindEvidence(ClusterState previous, ClusterState current)
    {
        if (current.Leader is { } now && previous.Leader is { } before && now.Version.IsOlderThan(before.Version))
        {
            return "an older leader key has reappeared";
        }

        return current.Epoch != previous.Epoch ? "its Raft term, its revision or the version of a key decreased" : null;
    }
}
