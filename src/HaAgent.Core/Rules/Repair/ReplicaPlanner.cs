using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Jobs;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Repair;

/// <summary>
/// Chooses the source from which an empty data directory is filled: another member, a backup, or the remote primary of
/// a standby cluster.
/// </summary>
internal static class ReplicaPlanner
{
    /// <summary>
    /// Returns when the backoff after a failed replica creation ends, or null if no attempt has failed. If the leader
    /// has changed since the failure, the backoff is only one <c>loop_wait</c>.
    /// </summary>
    public static Instant? GetRetryTime(NodeView view) =>
        view.State.Server.RepairFailedAt
        + view.State.Server.CreationBackoff.GetDelay(view.LeaderName(), view.Settings.LoopWait);

    /// <summary>
    /// Builds the decision to create a replica from a current member with the <c>clonefrom</c> tag, or else from the
    /// leader. In a standby cluster that has had no leader for one <c>ttl</c>, the source is the remote primary.
    /// </summary>
    /// <param name="view">The current view.</param>
    /// <param name="leaderOnly">
    /// True to ignore <c>clonefrom</c> tags, and to use pg_basebackup regardless of the configured methods.
    /// </param>
    /// <param name="isRequested">
    /// True if the replica is created because an operator has requested a reinitialization.
    /// </param>
    /// <returns>The decision, or null if there is no source or the backoff after a failure has not ended.</returns>
    public static Decision? TryCreate(NodeView view, bool leaderOnly = false, bool isRequested = false)
    {
        if (GetRetryTime(view) is { } retryAt && view.At < retryAt)
        {
            return null;
        }

        // If a standby cluster has had no leader for one ttl, all its members have probably lost their data
        // directories. Take the base backup from the remote primary in that case.
        var remote = view.GetRemotePrimary();
        var systemId = GetSystemId(view);
        if (remote is { HasAddress: true } && systemId is not null && view.IsLeaderlessForTtl())
        {
            var remoteBackup = new JobSpec.BaseBackup(
                remote,
                IsSourceLeader: true,
                isRequested,
                ForceBaseBackup: leaderOnly,
                systemId
            );
            return JobDecisions.StartRepair(
                view,
                remoteBackup,
                new Reason(ReasonId.CloneFromRemote, new Facts { Node = remote.Name })
            );
        }

        var cluster = view.Cluster;
        if (cluster?.LeaderMember is not { } leader || leader.ConnUrl is null || leader.Name == view.Self)
        {
            return null;
        }

        var source = leaderOnly ? leader : ChooseSource(view, cluster, leader);
        var upstream = new Upstream(source.Name, source.ConnUrl ?? leader.ConnUrl);
        var backup = new JobSpec.BaseBackup(
            upstream,
            IsSourceLeader: source == leader,
            isRequested,
            ForceBaseBackup: leaderOnly,
            cluster.Initialize ?? ""
        );
        var reasonId = source == leader ? ReasonId.CloneFromLeader : ReasonId.CloneFromReplica;
        return JobDecisions.StartRepair(view, backup, new Reason(reasonId, new Facts { Node = source.Name }));
    }

    /// <summary>Builds the decision to create a replica from a backup while the cluster has no leader.</summary>
    /// <returns>
    /// The decision. Null if the cluster has a leader or is not initialized, if no replica creation method works
    /// without a leader, or during the backoff after a failure.
    /// </returns>
    public static Decision? TryCreateWithoutLeader(NodeView view)
    {
        if (
            !view.Settings.CanCreateReplicaWithoutLeader
            || !view.IsLeaderless()
            || GetSystemId(view) is not { } systemId
        )
        {
            return null;
        }

        var job = new JobSpec.BaseBackup(Source: null, IsSourceLeader: false, SystemIdentifier: systemId);
        return JobDecisions.StartRepair(view, job, ReasonId.CloneWithoutLeader);
    }

    /// <summary>Returns the system identifier in the DCS; null if the DCS is unavailable or has no valid one.</summary>
    private static string? GetSystemId(NodeView view) =>
        view.Cluster is { HasValidInitialize: true } cluster ? cluster.Initialize : null;

    private static Member ChooseSource(NodeView view, ClusterState cluster, Member leader)
    {
        var cloneSources = cluster
            .Members.Where(member => member.Tags.CloneFrom && member.ConnUrl is not null)
            .Where(member => member.Name != view.Self && member.Name != leader.Name)
            .Where(member => CanCopyFollowLeader(view, member, leader))
            .ToArray();
        if (view.Site is { } site && cloneSources.Append(leader).Any(member => member.Site == site))
        {
            cloneSources = Array.FindAll(cloneSources, member => member.Site == site);
        }

        return cloneSources.Length > 0 ? cloneSources[view.RandomNumber % cloneSources.Length] : leader;
    }

    /// <summary>
    /// A copy of a standby begins at that standby's replay position, and needs the later WAL from the leader. The
    /// standby's slot does not keep that WAL, because it advances with the WAL that the standby receives.
    /// </summary>
    private static bool CanCopyFollowLeader(NodeView view, Member member, Member leader)
    {
        var isOnLeaderTimeline = member.Timeline.IsKnown && member.Timeline == leader.Timeline;
        if (!member.IsRunning || !member.IsStreaming || !isOnLeaderTimeline)
        {
            return false;
        }

        // Older versions of Patroni publish no replay position.
        var replayed = member.ReplayLsn.IsKnown ? member.ReplayLsn : member.Position;
        return replayed.IsKnown
            && leader.Position.IsKnown
            && leader.Position.AheadOf(replayed) < view.Settings.WalKeepSize;
    }
}
