using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Policy;

/// <summary>
/// Applies the <c>/sync</c> key to an election, so that the new leader has every acknowledged commit.
/// </summary>
internal static class SyncElection
{
    /// <summary>
    /// Returns whether every acknowledged commit is guaranteed to be on the standbys that <c>/sync</c> requires.
    /// </summary>
    /// <remarks>
    /// This also holds in a cluster that has just become a standby cluster, until its leader deletes the key.
    /// </remarks>
    public static bool IsSyncKeyBinding(NodeView view) =>
        view.MustRespectSyncKey() && view.Cluster is { Sync.IsActive: true } && !Eligibility.IsDcsInDoubt(view);

    /// <summary>
    /// Returns whether this node is an asynchronous standby while every synchronous standby has all commits.
    /// </summary>
    public static bool MayLackCommits(NodeView view) => MayLackCommits(view, view.Self);

    /// <summary>
    /// Returns whether a member is an asynchronous standby while every synchronous standby has all commits. Such a
    /// member cannot be elected.
    /// </summary>
    public static bool MayLackCommits(NodeView view, NodeName name) =>
        IsSyncKeyBinding(view) && view.Cluster is { Sync: { Quorum: 0 } sync } && !sync.Lists(name);

    /// <summary>
    /// Returns whether the peer is the leader that wrote <c>/sync</c> and has not followed a later leader. If it has
    /// followed one, its additional WAL may contain acknowledged commits.
    /// </summary>
    public static bool IsFormerSyncLeader(NodeView view, PeerReading peer)
    {
        var peerTimeline = (peer.Response as PeerResponse.Answered)?.Timeline;
        if (!IsSyncKeyBinding(view) || view.Cluster?.Sync.Leader != peer.Name || peerTimeline > view.Timeline())
        {
            return false;
        }

        var wasLastLeader = (view.State.Dcs.Loss?.Leader ?? peer.Name) == peer.Name;
        return wasLastLeader || peerTimeline < view.Timeline();
    }

    /// <summary>
    /// Returns whether, in quorum mode, the peer has a higher LSN but missed the timeline of the last elected leader,
    /// which this node is on.
    /// </summary>
    /// <remarks>
    /// This node never counts toward the quorum of such a peer, so yielding to it could leave the cluster without a
    /// leader. A timeline from a manual promotion does not qualify.
    /// </remarks>
    public static bool HasMissedLastLeader(NodeView view, PeerReading peer)
    {
        if (
            !IsSyncKeyBinding(view)
            || view.Cluster is not { Sync.Quorum: > 0 } cluster
            || cluster.Timelines.Highest != view.Timeline()
        )
        {
            return false;
        }

        if (peer.Response is not PeerResponse.Answered { InRecovery: true } response)
        {
            return false;
        }

        return response.Timeline < view.Timeline()
            && response.Position > view.Position()
            && IsNotAhead(view, peer.Name, response);
    }

    /// <summary>
    /// Returns how many more members of <c>/sync</c> must confirm that they are not ahead of this node.
    /// </summary>
    /// <remarks>
    /// The required number is large enough that, for every acknowledged commit, at least one of the confirming members
    /// has it.
    /// </remarks>
    public static int CountMissingVotes(NodeView view)
    {
        if (Eligibility.IsDcsInDoubt(view))
        {
            return view.Settings.Sync.IsOn ? CountMissingVotesAfterRollback(view) : 0;
        }

        return IsSyncKeyBinding(view) && view.Cluster is { Sync: { Quorum: > 0 } sync }
            ? CountMissingVotes(view, sync)
            : 0;
    }

    private static int CountMissingVotes(NodeView view, SyncState sync)
    {
        if (!sync.IsActive || WasLastLeader(view, sync))
        {
            return 0; // The last leader has every acknowledged commit.
        }

        var votes = GetVoters(view).Count(name => sync.Lists(name));
        return Math.Max(0, sync.Quorum + (sync.Lists(view.Self) ? 0 : 1) - votes);
    }

    /// <summary>
    /// After a rollback of the DCS, all members are candidates. Only the last leader knows whether the <c>/sync</c>
    /// that it remembers is newer than the one in the DCS, so the other members need a quorum in both. A node whose
    /// agent was down may have missed further changes, and needs at least one vote.
    /// </summary>
    private static int CountMissingVotesAfterRollback(NodeView view)
    {
        var (remembered, rollback) = (view.State.Data.Record.Sync, view.State.Dcs.Rollback);
        var missing = CountMissingVotes(view, remembered);
        if (rollback is { WasLeader: true, WasMissed: false } && remembered.Leader == view.Self)
        {
            return missing;
        }

        var hadOtherMembers = remembered.IsActive && (remembered.Leader != view.Self || !remembered.Voters.IsEmpty);
        var isAlone = rollback is not { WasMissed: false } && hadOtherMembers && !GetVoters(view).Any();
        return Math.Max(
            Math.Max(missing, CountMissingVotes(view, view.Cluster?.Sync ?? SyncState.Off)),
            isAlone ? 1 : 0
        );
    }

    private static IEnumerable<NodeName> GetVoters(NodeView view) =>
        Candidates
            .GetOthers(view)
            .Select(peer => peer.Name)
            .Where(name =>
                Candidates.GetReading(view, name)?.Response is PeerResponse.Answered response
                && IsNotAhead(view, name, response)
            );

    /// <summary>Returns whether this node has all acknowledged commits that the peer has.</summary>
    /// <remarks>
    /// LSNs are comparable only within one history. A peer on a newer timeline has the commits of a later leader and
    /// all that were acknowledged before. WAL on an abandoned branch contains no commit that must be kept.
    /// </remarks>
    private static bool IsNotAhead(NodeView view, NodeName name, PeerResponse.Answered peer)
    {
        var localTimeline = view.Timeline();
        if (!peer.Position.IsKnown || !peer.Timeline.IsKnown || peer.IsReplayingLocalWal)
        {
            return false;
        }

        if (AbandonedBranch.Contains(view, name, peer.Timeline, peer.Position))
        {
            return true;
        }

        if (peer.Timeline > localTimeline || AbandonedBranch.Contains(view, view.Self, localTimeline, view.Position()))
        {
            return false;
        }

        var endsOnOlderTimeline =
            peer.Timeline < localTimeline && !peer.HasMoreToReplay && HasReplayedAllWal(view.Sql());
        return peer.Position <= view.Position() || endsOnOlderTimeline;
    }

    /// <summary>
    /// Only then is the reported timeline that of the server's last record. A streaming server reports the timeline of
    /// its upstream.
    /// </summary>
    private static bool HasReplayedAllWal(SqlReading.Answered? sql) =>
        sql is { IsReplayingLocalWal: false, HasMoreToReplay: false, IsStreaming: false };

    /// <summary>The last leader may have failed before it could write its name to <c>/sync</c>.</summary>
    private static bool WasLastLeader(NodeView view, SyncState sync)
    {
        var wasLastPrimary =
            view.State.Dcs.Loss?.Leader == view.Self
            && view.Timeline().IsKnown
            && view.State.Divergence.LastPrimaryTimeline == view.Timeline();
        return !HasAnotherMemberLedSince(view) && (sync.Leader == view.Self || wasLastPrimary);
    }

    /// <summary>
    /// A reserved timeline also counts, because that leader may have died before it could update <c>/sync</c>.
    /// </summary>
    private static bool HasAnotherMemberLedSince(NodeView view) =>
        view.Cluster is { } cluster
        && view.Sql()?.Timeline is { } localTimeline
        && (cluster.Timelines.Highest > localTimeline || cluster.ClusterTimeline > localTimeline);
}
