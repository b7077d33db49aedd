using HaAgent.Core.Cluster;
using HaAgent.Core.Decisions;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Server;

namespace HaAgent.Core.Operations;

/// <summary>
/// Chooses the source from which an empty data directory is filled: another member, a backup, or the remote primary of
/// a standby cluster.
/// </summary>
internal static class ReplicaPlanner
{
    /// <summary>
    /// Returns when the backoff after a failed attempt ends, or null if no attempt has failed. A new leader shortens
    /// the backoff to one <c>loop_wait</c>.
    /// </summary>
    public static Instant? GetRetryTime(NodeView view) =>
        view.State.Server.RepairFailedAt
        + view.State.Server.CreationBackoff.GetDelay(view.LeaderName(), view.Settings.LoopWait);

    /// <summary>
    /// Creates a replica from a running member with the <c>clonefrom</c> tag, or else from the leader.
    /// </summary>
    /// <param name="view">The current view.</param>
    /// <param name="leaderOnly">True to use only pg_basebackup, and only the leader as its source.</param>
    /// <param name="isRequested">True if an operator has requested the reinitialization.</param>
    /// <returns>Null if there is no source, or during the backoff after a failure.</returns>
    public static Decision? TryCreate(NodeView view, bool leaderOnly = false, bool isRequested = false)
    {
        if (GetRetryTime(view) > view.At)
        {
            return null;
        }

        // A standby cluster that stays without a leader has probably lost all its data directories, so copy the remote
        // primary.
        if (
            view.GetRemotePrimary() is { HasAddress: true } remote
            && view.IsLeaderlessForTtl()
            && view.Cluster is { HasValidInitialize: true, Initialize: { } systemId }
        )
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

        if (view.Cluster is not { LeaderMember: { ConnUrl: { } leaderUrl } leader } cluster || leader.Name == view.Self)
        {
            return null;
        }

        var source = leaderOnly ? leader : ChooseSource(view, cluster, leader);
        var upstream = new Upstream(source.Name, source.ConnUrl ?? leaderUrl);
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

    /// <summary>Creates a replica from a backup while the cluster has no leader.</summary>
    /// <returns>
    /// Null if no replica creation method works without a leader, or during the backoff after a failure.
    /// </returns>
    public static Decision? TryCreateWithoutLeader(NodeView view)
    {
        if (
            !view.Settings.CanCreateReplicaWithoutLeader
            || view.Cluster is not { Leader: null, HasValidInitialize: true, Initialize: { } systemId }
        )
        {
            return null;
        }

        var job = new JobSpec.BaseBackup(Source: null, IsSourceLeader: false, SystemIdentifier: systemId);
        return JobDecisions.StartRepair(view, job, ReasonId.CloneWithoutLeader);
    }

    private static Member ChooseSource(NodeView view, ClusterState cluster, Member leader)
    {
        var cloneSources = cluster
            .Members.Where(member => member is { Tags.CloneFrom: true, IsRunning: true, ConnUrl: not null })
            .Where(member => member.Name != view.Self && member.Name != leader.Name)
            .ToArray();
        return cloneSources.Length > 0 ? cloneSources[view.RandomNumber % cloneSources.Length] : leader;
    }
}
