using HaAgent.Core.Node;
using HaAgent.Core.State.Dcs;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Repair;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>
/// Detects WAL positions on a timeline branch that the cluster has abandoned. A higher LSN on such a branch does not
/// mean that the server has more of the cluster's commits.
/// </summary>
internal static class AbandonedBranch
{
    /// <summary>Returns whether a member's position lies on an abandoned branch.</summary>
    /// <param name="view">The current view.</param>
    /// <param name="name">The name of this node, or of a peer that has reported its position.</param>
    /// <param name="reportedTimeline">The timeline that was reported with the position.</param>
    /// <param name="position">The reported LSN.</param>
    /// <remarks>
    /// Always false in a standby cluster, because the DCS does not hold the timeline history of the remote primary.
    /// </remarks>
    public static bool Contains(NodeView view, NodeName name, Timeline reportedTimeline, Lsn position)
    {
        if (view.Settings.Standby is not null)
        {
            return false;
        }

        var isPastSwitchPoint =
            view.Cluster?.IsOnAbandonedBranch(GetMemberTimeline(view, name, reportedTimeline), position) == true;
        return isPastSwitchPoint || (name == view.Self && HasMissedPromotion(view));
    }

    /// <summary>Returns the LSN up to which a member's WAL is known to be part of the cluster's history.</summary>
    /// <returns>
    /// The position itself, unless it lies on an abandoned branch. In that case, the switch point of the branch, which
    /// is unknown if <c>/history</c> does not record it.
    /// </returns>
    public static Lsn GetEndInHistory(NodeView view, NodeName name, Timeline reportedTimeline, Lsn position)
    {
        if (!Contains(view, name, reportedTimeline, position))
        {
            return position;
        }

        var timeline = GetMemberTimeline(view, name, reportedTimeline);
        var line = view.Cluster?.History?.FirstOrDefault(line => line.ParentTimeline == timeline);
        return line?.SwitchPoint ?? Lsn.Unknown;
    }

    /// <summary>Returns whether this replica is kept out of the current election by the branch of its WAL.</summary>
    /// <remarks>
    /// That is the case if it has diverged or, outside a standby cluster, if it has missed a promotion. Such a replica
    /// will not acquire the lock, so the other candidates must not yield to it.
    /// </remarks>
    public static bool ExcludesThisNode(NodeView view)
    {
        if (!view.IsLeaderless() || !view.IsReplica())
        {
            return false;
        }

        return view.HasDiverged() || (view.Settings.Standby is null && HasMissedPromotion(view));
    }

    /// <summary>
    /// Returns whether this node appears to have missed a promotion that <c>/history</c> does not show. The evidence is
    /// a peer on a newer timeline with a lower LSN than this node's.
    /// </summary>
    /// <remarks>
    /// A promotion is missing from <c>/history</c> if the new leader stopped before it could update that key.
    /// <para>
    /// The evidence can mislead: the peer may have been promoted by hand, and may be waiting for this node to acquire
    /// the lock. The two must not wait for each other forever, so the result is true for at most one <c>ttl</c> after
    /// the loss of the leader.
    /// </para>
    /// </remarks>
    private static bool HasMissedPromotion(NodeView view)
    {
        var timeline = GetMemberTimeline(view, view.Self, view.Timeline());
        var position = view.Position();
        if (!MayHaveMissedPromotion(view) || !timeline.IsKnown || !position.IsKnown)
        {
            return false;
        }

        if (view.State.Dcs.Loss is not { } loss || view.At >= loss.At + view.Settings.Ttl)
        {
            return false;
        }

        // Only a snapshot of the DCS can show that /history lacks the promotion.
        if (view.Cluster is not { } cluster || cluster.HasSwitchPointFor(timeline))
        {
            return false;
        }

        return view.State.Peers.Readings.Values.Any(reading => ShowsUnrecordedPromotion(view, loss, reading, timeline));
    }

    /// <summary>Returns whether this node could have missed a promotion.</summary>
    /// <remarks>
    /// There are three cases. This node was the primary and has not streamed from a leader since then. Or its
    /// divergence check is pending. Or the last leader's lock expired before that leader published the primary role.
    /// </remarks>
    private static bool MayHaveMissedPromotion(NodeView view) =>
        view.State.Divergence.LocalPrimaryTimeline.IsKnown
        || view.State.Divergence.State == RewindState.CheckDue
        || HasLockExpiredDuringPromotion(view);

    private static bool ShowsUnrecordedPromotion(
        NodeView view,
        LeaderLoss loss,
        PeerReading reading,
        Timeline localTimeline
    )
    {
        if (reading.Response is not PeerResponse.Answered peer)
        {
            return false;
        }

        var isCandidate = peer.InRecovery && peer.Position.IsKnown && !peer.Tags.NoFailover;
        if (!isCandidate)
        {
            return false;
        }

        // Ignore a peer that has just released the lock, and a peer that was already on the newer timeline while this
        // node was the leader.
        var hasReleasedLock = loss.Leader == reading.Name && loss.Cause == LockEndCause.Released;
        var earlierKey = view.State.Dcs.LastWithLeader?.FindMember(reading.Name);
        var wasAlreadyOnTimeline =
            loss.Leader == view.Self && earlierKey is not null && earlierKey.Timeline >= peer.Timeline;
        var hasForkedEarlier = peer.Timeline > localTimeline && peer.Position < view.Position();
        return hasForkedEarlier && !hasReleasedLock && !wasAlreadyOnTimeline;
    }

    /// <summary>
    /// Returns whether the last leader acquired the lock as a replica and let the lock expire before publishing the
    /// primary role. Any newer timeline is then assumed to come from that leader's promotion.
    /// </summary>
    /// <remarks>
    /// After an expiry, there is no way to know whether that leader accepted a write. The assumption is not made if the
    /// leader released the lock. WAL positions are then compared as usual.
    /// </remarks>
    private static bool HasLockExpiredDuringPromotion(NodeView view)
    {
        var leader = view.State.Dcs.LastWithLeader?.LeaderMember;
        var loss = view.State.Dcs.Loss;
        if (leader is null || loss is null || loss.Cause != LockEndCause.Expired)
        {
            return false;
        }

        var wasNotPrimaryYet = leader.Role is PostgresRole.Replica or PostgresRole.Promoted;
        return wasNotPrimaryYet && leader.Name == loss.Leader && leader.Name != view.Self;
    }

    /// <summary>
    /// Returns the timeline of one member's server: the newer of the reported timeline and that in the member key. A
    /// server that is not streaming may report a timeline that it left minutes ago.
    /// </summary>
    private static Timeline GetMemberTimeline(NodeView view, NodeName name, Timeline reportedTimeline)
    {
        var published = Timeline.Max(
            view.Cluster?.FindMember(name)?.Timeline ?? Timeline.Unknown,
            view.State.Dcs.LastWithLeader?.FindMember(name)?.Timeline ?? Timeline.Unknown
        );
        return reportedTimeline.IsKnown && published > reportedTimeline ? published : reportedTimeline;
    }
}
