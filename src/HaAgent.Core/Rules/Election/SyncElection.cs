using HaAgent.Core.Node;
using HaAgent.Core.State.Election;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>
/// Applies the <c>/sync</c> key to an election, so that the new leader has every acknowledged commit.
/// </summary>
/// <remarks>
/// If <c>/sync</c> has a quorum of 0, every listed standby has every acknowledged commit, and only listed members can
/// be elected. With a higher quorum, a commit may have reached only some of the listed standbys, so a candidate needs
/// votes from enough listed members.
/// <para>
/// No vote is sent. The candidate compares timelines and LSNs, and counts a peer as a vote if the candidate has all
/// acknowledged commits that the peer has.
/// </para>
/// </remarks>
internal static class SyncElection
{
    /// <summary>
    /// Returns whether an election can rely on <c>/sync</c> to show which standbys have the acknowledged commits.
    /// </summary>
    /// <remarks>
    /// An election can still rely on the key in a cluster that has just become a standby cluster, until its leader
    /// clears <c>/sync</c>.
    /// </remarks>
    public static bool IsSyncKeyBinding(NodeView view) =>
        view.MustRespectSyncKey() && view.Cluster is { Sync.IsActive: true } && !view.IsDcsRollbackSuspected();

    /// <summary>Returns whether this node cannot be elected because it is not a synchronous standby.</summary>
    public static bool MayLackCommits(NodeView view) => MayLackCommits(view, view.Self);

    /// <summary>
    /// Returns whether a member cannot be elected because it is not a synchronous standby. This applies only if
    /// <c>/sync</c> has a quorum of 0, which means that every listed standby has every commit.
    /// </summary>
    public static bool MayLackCommits(NodeView view, NodeName name) =>
        IsSyncKeyBinding(view) && view.Cluster?.Sync is { Quorum: 0 } sync && !sync.Lists(name);

    /// <summary>Returns whether the leader in <c>/sync</c> can acknowledge no commit without a member.</summary>
    public static bool IsRequiredStandby(NodeView view, NodeName name) =>
        IsSyncKeyBinding(view)
        && view.Cluster?.Sync is { Quorum: 0 } sync
        && sync.Voters.Contains(name.Value, StringComparer.OrdinalIgnoreCase);

    /// <summary>Returns whether the server, a role, a database or a subscription may not wait for standbys.</summary>
    public static bool MayCommitLocally(NodeView view) =>
        view.State.Server.CommitsLocallyByDefault || view.Sql() is not { HasLocalCommitOverride: false };

    /// <summary>
    /// Returns whether the given members include enough synchronous standbys to elect one of them without the vote of
    /// the current leader.
    /// </summary>
    public static bool HasQuorumAmong(NodeView view, IEnumerable<NodeName> members) =>
        !IsSyncKeyBinding(view)
        || view.Cluster?.Sync is not { } sync
        || members.Count(name => sync.Lists(name)) > sync.Quorum;

    /// <summary>
    /// Returns whether <c>maximum_lag_on_failover</c> is irrelevant for a candidate, because <c>/sync</c> already
    /// ensures that the candidate can be elected only with every acknowledged commit.
    /// </summary>
    /// <remarks>
    /// The WAL that such a candidate lacks belongs to unfinished transactions, or to sessions that chose not to wait
    /// for a standby. The limit still applies if no session waits by default, and to the leader that wrote the key.
    /// </remarks>
    public static bool IsExemptFromLagLimit(NodeView view, NodeName candidate)
    {
        if (!IsSyncKeyBinding(view) || view.State.Server.CommitsLocallyByDefault || MayLackCommits(view, candidate))
        {
            return false;
        }

        return view.Cluster?.Sync.Leader != candidate;
    }

    /// <summary>
    /// Returns whether the peer is the leader that wrote <c>/sync</c> and has not followed a later leader.
    /// </summary>
    /// <remarks>
    /// The election can ignore such a peer even if it has more WAL, because that WAL contains no acknowledged commit.
    /// If the peer has followed a later leader, its additional WAL may contain acknowledged commits, so the election
    /// must not ignore the peer.
    /// </remarks>
    public static bool IsFormerSyncLeader(NodeView view, PeerReading peer)
    {
        // A peer that has not answered is assumed to be on the local timeline, so only the last leader is ignored then.
        var peerTimeline = (peer.Response as PeerResponse.Answered)?.Timeline ?? view.Timeline();
        if (!IsSyncKeyBinding(view) || view.Cluster?.Sync.Leader != peer.Name || peerTimeline > view.Timeline())
        {
            return false;
        }

        var wasLastLeader = (view.State.Dcs.Loss?.Leader ?? peer.Name) == peer.Name;
        return wasLastLeader || peerTimeline < view.Timeline();
    }

    /// <summary>
    /// Returns whether the peer has a higher LSN than this node but is on an older timeline, while this node is on the
    /// timeline of the last elected leader. Applies only in quorum mode.
    /// </summary>
    /// <remarks>
    /// Such a peer can never count this node as a vote, so yielding to the peer could leave the cluster without a
    /// leader. A manual promotion reserves no timeline ID in the DCS, so its timeline does not count as that of an
    /// elected leader.
    /// </remarks>
    public static bool IsPeerAheadOnOlderTimeline(NodeView view, PeerReading peer)
    {
        if (!IsSyncKeyBinding(view) || view.Cluster is not { } cluster)
        {
            return false;
        }

        var isOnElectedTimeline = cluster.Timelines.Highest == view.Timeline();
        if (cluster.Sync.Quorum <= 0 || !isOnElectedTimeline)
        {
            return false;
        }

        if (peer.Response is not PeerResponse.Answered { InRecovery: true } response)
        {
            return false;
        }

        return response.Timeline < view.Timeline()
            && response.Position > view.Position()
            && HasAllCommitsOfPeer(view, peer.Name, response);
    }

    /// <summary>
    /// Returns how many more votes this node needs to be elected. Each member of <c>/sync</c> whose response shows that
    /// it is not ahead of this node counts as one vote.
    /// </summary>
    /// <remarks>
    /// The required number is large enough that every acknowledged commit is on this node or on at least one of the
    /// voting members.
    /// </remarks>
    public static int CountMissingVotes(NodeView view)
    {
        if (view.IsDcsRollbackSuspected())
        {
            return view.Settings.Sync.IsOn ? CountMissingVotesAfterRollback(view) : 0;
        }

        if (!IsSyncKeyBinding(view) || view.Cluster?.Sync is not { } sync)
        {
            return 0;
        }

        return sync.Quorum > 0 && !HasReachedFinalLsn(view) ? CountMissingVotes(view, sync) : 0;
    }

    /// <summary>
    /// Returns whether this node has all WAL up to the final LSN that the last primary published when it stopped. That
    /// primary had every acknowledged commit, so its final LSN is the only vote that this node needs.
    /// </summary>
    private static bool HasReachedFinalLsn(NodeView view)
    {
        if (view.Cluster is not { } cluster || view.Sql() is not { } sql)
        {
            return false;
        }

        // A Patroni member reserves no timeline ID, so the name of the last leader must be checked too.
        var hadLaterLeader = view.State.Dcs.Loss is { } loss && loss.Leader != cluster.Sync.Leader;
        return !hadLaterLeader && cluster.IsFinalLsnReachedAt(sql.WalPosition);
    }

    private static int CountMissingVotes(NodeView view, SyncState sync)
    {
        if (!sync.IsActive || WasLastLeader(view, sync))
        {
            // No votes are needed without an active /sync, or for the last leader, which has every acknowledged commit.
            return 0;
        }

        var votes = GetPeersVotingForThisNode(view).Count(name => sync.Lists(name));
        return Math.Max(0, sync.Quorum + (sync.Lists(view.Self) ? 0 : 1) - votes);
    }

    /// <summary>
    /// Returns how many more votes this node needs after a DCS rollback. In that situation, a member can be a candidate
    /// even if <c>/sync</c> does not list it.
    /// </summary>
    /// <remarks>
    /// Only the last leader knows whether the <c>/sync</c> that it remembers is newer than the one in the DCS, so every
    /// other member needs a quorum under both versions. A node whose agent was down, or whose DCS lost its majority,
    /// may have missed further changes, and needs at least one vote.
    /// </remarks>
    private static int CountMissingVotesAfterRollback(NodeView view)
    {
        var remembered = view.State.Data.Record.Sync;
        var rollback = view.State.Dcs.Rollback;
        var missing = CountMissingVotes(view, remembered);
        var wasLeader = rollback is { WasLeader: true, HasSeenLastChanges: true } && remembered.Leader == view.Self;
        if (wasLeader && !HasNewTimelineSinceRollback(view))
        {
            return missing;
        }

        var hadOtherMembers = remembered.IsActive && (remembered.Leader != view.Self || !remembered.Voters.IsEmpty);
        var lacksAnyVote =
            rollback is not { HasSeenLastChanges: true } && hadOtherMembers && !GetPeersVotingForThisNode(view).Any();
        return Math.Max(
            Math.Max(missing, CountMissingVotes(view, view.Cluster?.Sync ?? SyncState.Off)),
            lacksAnyVote ? 1 : 0
        );
    }

    /// <summary>A member that was promoted after the rollback may have commits that the last leader lacks.</summary>
    private static bool HasNewTimelineSinceRollback(NodeView view) =>
        Timeline.Max(view.State.Data.Record.RememberedTimeline, view.Cluster?.HighestTimeline ?? default)
        > view.State.Dcs.Rollback?.HighestTimeline;

    private static IEnumerable<NodeName> GetPeersVotingForThisNode(NodeView view) =>
        Candidates
            .GetOthers(view)
            .Select(peer => peer.Name)
            .Where(name =>
                Candidates.GetReading(view, name)?.Response is PeerResponse.Answered response
                && HasAllCommitsOfPeer(view, name, response)
            );

    /// <summary>Returns whether this node has all acknowledged commits that the peer has.</summary>
    /// <remarks>
    /// LSNs are comparable only within one history. A peer on a newer timeline has the commits of a later leader, as
    /// well as all commits that were acknowledged earlier. WAL on an abandoned branch contains no commit that must be
    /// kept, but the WAL before its switch point does.
    /// </remarks>
    private static bool HasAllCommitsOfPeer(NodeView view, NodeName name, PeerResponse.Answered peer)
    {
        var localTimeline = view.Timeline();
        if (!peer.Position.IsKnown || !peer.Timeline.IsKnown || peer.IsReplayingLocalWal)
        {
            return false;
        }

        var localEnd = AbandonedBranch.GetEndInHistory(view, view.Self, localTimeline, view.Position());
        if (AbandonedBranch.Contains(view, name, peer.Timeline, peer.Position))
        {
            return AbandonedBranch.GetEndInHistory(view, name, peer.Timeline, peer.Position) <= localEnd;
        }

        if (AbandonedBranch.Contains(view, view.Self, localTimeline, view.Position()))
        {
            return peer.Position < localEnd;
        }

        if (peer.Timeline > localTimeline)
        {
            return false;
        }

        var endsOnOlderTimeline =
            peer.Timeline < localTimeline && !peer.HasMoreToReplay && HasReplayedAllWal(view.Sql());
        return peer.Position <= view.Position() || endsOnOlderTimeline;
    }

    /// <summary>
    /// Returns whether the server has replayed all its WAL and is not streaming. Only then does it report the timeline
    /// of its last WAL record; a streaming server reports the timeline of its upstream server.
    /// </summary>
    private static bool HasReplayedAllWal(SqlReading.Answered? sql) =>
        sql is not null && !(sql.IsReplayingLocalWal || sql.HasMoreToReplay || sql.IsStreaming);

    /// <summary>
    /// Returns whether this node was the last leader. Its name may be missing from <c>/sync</c>, because a leader can
    /// fail before it updates that key.
    /// </summary>
    private static bool WasLastLeader(NodeView view, SyncState sync)
    {
        var wasLastPrimary =
            view.State.Dcs.Loss?.Leader == view.Self
            && view.Timeline().IsKnown
            && view.State.Divergence.LocalPrimaryTimeline == view.Timeline();
        return !MayHaveHadLaterLeader(view) && (sync.Leader == view.Self || wasLastPrimary);
    }

    /// <summary>
    /// Returns whether the DCS shows a newer timeline than the local one. A timeline that is only reserved also counts,
    /// because the leader that reserved it may have died before it could update <c>/sync</c>.
    /// </summary>
    private static bool MayHaveHadLaterLeader(NodeView view) =>
        view.Cluster is { } cluster
        && view.Sql()?.Timeline is { } localTimeline
        && (cluster.Timelines.Highest > localTimeline || cluster.HistoryTimeline > localTimeline);
}
