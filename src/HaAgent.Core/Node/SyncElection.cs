using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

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
    public static bool IsBinding(NodeView view) =>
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
        IsBinding(view) && view.Cluster is { Sync: { Quorum: 0 } sync } && !sync.Lists(name);

    /// <summary>
    /// Returns whether the peer is the leader that wrote <c>/sync</c> and has not followed a later leader. If it has
    /// followed one, its additional WAL may contain acknowledged commits.
    /// </summary>
    public static bool IsLostLeader(NodeView view, PeerReading peer)
    {
        var peerTimeline = (peer.Answer as PeerAnswer.Answered)?.Timeline;
        if (!IsBinding(view) || view.Cluster?.Sync.Leader != peer.Name || peerTimeline > view.Timeline())
        {
            return false;
        }

        var wasLastLeader = (view.State.Store.Loss?.Leader ?? peer.Name) == peer.Name;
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
            !IsBinding(view)
            || view.Cluster is not { Sync.Quorum: > 0 } cluster
            || cluster.Timelines.Highest != view.Timeline()
        )
        {
            return false;
        }

        if (peer.Answer is not PeerAnswer.Answered { InRecovery: true } response)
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
    public static int VotesMissing(NodeView view)
    {
        if (Eligibility.IsDcsInDoubt(view))
        {
            return view.Settings.Sync.IsOn ? VotesMissingAfterRollback(view) : 0;
        }

        return IsBinding(view) && view.Cluster is { Sync: { Quorum: > 0 } sync } ? VotesMissing(view, sync) : 0;
    }

    private static int VotesMissing(NodeView view, SyncState sync)
    {
        if (!sync.IsActive || HasLedLast(view, sync))
        {
            return 0; // The last leader has every acknowledged commit.
        }

        var votes = Voters(view).Count(name => sync.Lists(name));
        return Math.Max(0, sync.Quorum + (sync.Lists(view.Self) ? 0 : 1) - votes);
    }

    /// <summary>
    /// After a rollback of the DCS, all members are candidates. Only the last leader knows whether the <c>/sync</c>
    /// that it remembers is newer than the one in the DCS, so the other members need a quorum in both. A node whose
    /// agent was down may have missed further changes, and needs at least one vote.
    /// </summary>
    private static int VotesMissingAfterRollback(NodeView view)
    {
        var (remembered, rollback) = (view.State.Data.Record.Sync, view.State.Store.Rollback);
        var missing = VotesMissing(view, remembered);
        if (rollback is { WasLeader: true, WasMissed: false } && remembered.Leader == view.Self)
        {
            return missing;
        }

        var hadCompany = remembered.IsActive && (remembered.Leader != view.Self || !remembered.Voters.IsEmpty);
        var isAlone = rollback is not { WasMissed: false } && hadCompany && !Voters(view).Any();
        return Math.Max(Math.Max(missing, VotesMissing(view, view.Cluster?.Sync ?? SyncState.Off)), isAlone ? 1 : 0);
    }

    private static IEnumerable<NodeName> Voters(NodeView view) =>
        Candidates
            .Rivals(view)
            .Select(peer => peer.Name)
            .Where(name =>
                Candidates.Of(view, name)?.Answer is PeerAnswer.Answered answer && IsNotAhead(view, name, answer)
            );

    /// <summary>Returns whether this node has all acknowledged commits that the peer has.</summary>
    /// <remarks>
    /// LSNs are comparable only within one history. A peer on a newer timeline has the commits of a later leader and
    /// all that were acknowledged before. WAL on an abandoned branch contains no commit that must be kept.
    /// </remarks>
    private static bool IsNotAhead(NodeView view, NodeName name, PeerAnswer.Answered peer)
    {
        var mine = view.Timeline();
        if (!peer.Position.IsKnown || !peer.Timeline.IsKnown || peer.ReplaysOwnWal)
        {
            return false;
        }

        if (AbandonedBranch.Holds(view, name, peer.Timeline, peer.Position))
        {
            return true;
        }

        if (peer.Timeline > mine || AbandonedBranch.Holds(view, view.Self, mine, view.Position()))
        {
            return false;
        }

        var endsOnOlderTimeline = peer.Timeline < mine && !peer.HasMoreToReplay && HasReplayed(view.Sql());
        return peer.Position <= view.Position() || endsOnOlderTimeline;
    }

    /// <summary>
    /// Only then is the reported timeline that of the server's last record. A streaming server reports the timeline of
    /// its upstream.
    /// </summary>
    private static bool HasReplayed(SqlReading.Answered? sql) =>
        sql is { ReplaysOwnWal: false, HasMoreToReplay: false, ReplicationState: not "streaming" };

    /// <summary>The last leader may have failed before it could write its name to <c>/sync</c>.</summary>
    private static bool HasLedLast(NodeView view, SyncState sync)
    {
        var wasLastPrimary =
            view.State.Store.Loss?.Leader == view.Self
            && view.Timeline().IsKnown
            && view.State.Lineage.WroteOn == view.Timeline();
        return !AnotherHasLedSince(view) && (sync.Leader == view.Self || wasLastPrimary);
    }

    /// <summary>
    /// A reserved timeline also counts, because that leader may have died before it could update <c>/sync</c>.
    /// </summary>
    private static bool AnotherHasLedSince(NodeView view) =>
        view.Cluster is { } cluster
        && view.Sql()?.Timeline is { } own
        && (cluster.Timelines.Highest > own || cluster.ClusterTimeline > own);
}
