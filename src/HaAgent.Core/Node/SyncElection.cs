using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <summary>What <c>/sync</c> means for whoever may lead next.</summary>
internal static class SyncElection
{
    /// <summary>A leader has bound itself: each commit that it acknowledged is where <c>/sync</c> says.</summary>
    /// <remarks>That holds on when the cluster has just become a standby, until a leader of it has removed the key.</remarks>
    public static bool IsBinding(NodeView v) =>
        IsInForce(v) && v.Cluster is { Sync.IsActive: true } && !Eligibility.IsDcsInDoubt(v);

    /// <summary>The settings make <c>/sync</c> count in an election.</summary>
    public static bool IsInForce(NodeView v) =>
        v.Settings.Sync.IsOn || v.Settings.Standby is not null || IsModeInvalid(v);

    // The last good value of a member that was down may be older than the one that the leader used.
    private static bool IsModeInvalid(NodeView v) =>
        v.Settings.InvalidSettings.Any(setting => setting.Path is ["synchronous_mode"]);

    public static bool IsNamed(SyncState sync, NodeName name) =>
        sync.Leader == name
        || sync.Voters.Any(voter => string.Equals(voter, name.Value, StringComparison.OrdinalIgnoreCase));

    /// <summary>Each standby in <c>/sync</c> has every commit, and this node does not stand there.</summary>
    public static bool MayLackCommits(NodeView v) => MayLackCommits(v, v.Self);

    /// <summary>It does not lead, so nobody has to wait for it. Only its word that it is a primary counts (S1).</summary>
    public static bool MayLackCommits(NodeView v, NodeName name) =>
        IsBinding(v) && v.Cluster is { Sync: { Quorum: 0 } sync } && !IsNamed(sync, name);

    /// <summary>It wrote <c>/sync</c>, and has followed no later leader. If it has, what it has more than this node is that one's WAL.</summary>
    public static bool IsLostLeader(NodeView v, PeerReading peer) =>
        IsBinding(v)
        && v.Cluster?.Sync.Leader == peer.Name
        && !((peer.Answer as PeerAnswer.Answered)?.Timeline > v.Timeline())
        && (
            (v.State.Store.Loss?.Leader ?? peer.Name) == peer.Name
            || (peer.Answer is PeerAnswer.Answered told && told.Timeline < v.Timeline())
        );

    /// <summary>
    /// This node is on the timeline of the last leader that was elected, and the other is not. That one never gets this node's vote, however much WAL it has.
    /// If this node waited for it, nobody might lead. A timeline that was begun by hand gives no such right.
    /// </summary>
    public static bool HasMissedLastLeader(NodeView v, PeerReading peer) =>
        IsBinding(v)
        && v.Cluster is { Sync.Quorum: > 0 } cluster
        && cluster.Timelines.Highest == v.Timeline()
        && peer.Answer is PeerAnswer.Answered { InRecovery: true } told
        && told.Timeline < v.Timeline()
        && told.Position > v.Position()
        && IsNotAhead(v, peer.Name, told);

    /// <summary>
    /// How many more members of <c>/sync</c> must say that they are not ahead of this node. Any that many of them have one among them that has a given commit.
    /// </summary>
    public static int VotesMissing(NodeView v)
    {
        if (Eligibility.IsDcsInDoubt(v))
        {
            return v.Settings.Sync.IsOn ? VotesMissingAfterRollback(v) : 0;
        }

        return IsBinding(v) && v.Cluster is { Sync: { Quorum: > 0 } sync } ? VotesMissing(v, sync) : 0;
    }

    private static int VotesMissing(NodeView v, SyncState sync)
    {
        if (!sync.IsActive || HasLedLast(v, sync))
        {
            return 0; // who led last has everything
        }

        var votes = Voters(v).Count(name => IsNamed(sync, name));
        return Math.Max(0, sync.Quorum + (IsNamed(sync, v.Self) ? 0 : 1) - votes);
    }

    /// <summary>
    /// All members are candidates. Only the last leader knows whether the <c>/sync</c> that it remembers or the one in
    /// the DCS is newer, so the others need the votes of both. A node whose agent was not running may have missed even
    /// more, and does not decide alone.
    /// </summary>
    private static int VotesMissingAfterRollback(NodeView v)
    {
        var (remembered, rollback) = (v.State.Data.Record.Sync, v.State.Store.Rollback);
        var missing = VotesMissing(v, remembered);
        if (rollback is { WasLeader: true, WasMissed: false } && remembered.Leader == v.Self)
        {
            return missing;
        }

        var hadCompany = remembered.IsActive && (remembered.Leader != v.Self || !remembered.Voters.IsEmpty);
        var isAlone = rollback is not { WasMissed: false } && hadCompany && !Voters(v).Any();
        return Math.Max(Math.Max(missing, VotesMissing(v, v.Cluster?.Sync ?? SyncState.Off)), isAlone ? 1 : 0);
    }

    private static IEnumerable<NodeName> Voters(NodeView v) =>
        Candidates
            .Rivals(v)
            .Select(peer => peer.Name)
            .Where(name => Candidates.Of(v, name)?.Answer is PeerAnswer.Answered answer && IsNotAhead(v, name, answer));

    /// <summary>This node has all commits that the other has and that a client was told of.</summary>
    /// <remarks>
    /// Positions compare within one history only. Who is on a newer timeline has what a later leader wrote, and all that was promised before it led.
    /// And what is on a branch that the cluster has left was promised to nobody.
    /// </remarks>
    private static bool IsNotAhead(NodeView v, NodeName name, PeerAnswer.Answered peer)
    {
        var mine = v.Timeline();
        if (!peer.Position.IsKnown || !peer.Timeline.IsKnown || peer.ReplaysOwnWal)
        {
            return false;
        }

        return AbandonedBranch.Holds(v, name, peer.Timeline, peer.Position)
            || (
                peer.Timeline <= mine
                && !AbandonedBranch.Holds(v, v.Self, mine, v.Position())
                && (
                    peer.Position <= v.Position()
                    || (peer.Timeline < mine && !peer.HasMoreToReplay && HasReplayed(v.Sql()))
                )
            );
    }

    /// <summary>So the timeline that it tells is that of its last record. One that streams tells that of its upstream.</summary>
    private static bool HasReplayed(SqlReading.Answered? sql) =>
        sql is { ReplaysOwnWal: false, HasMoreToReplay: false, ReplicationState: not "streaming" };

    /// <summary>The last leader may have had no time to write its name into <c>/sync</c>.</summary>
    private static bool HasLedLast(NodeView v, SyncState sync) =>
        !AnotherHasLedSince(v)
        && (
            sync.Leader == v.Self
            || (v.State.Store.Loss?.Leader == v.Self && v.Timeline().IsKnown && v.State.Lineage.WroteOn == v.Timeline())
        );

    /// <summary>Or was about to: it may have died before it could write its own <c>/sync</c>.</summary>
    private static bool AnotherHasLedSince(NodeView v) =>
        v.Cluster is { } cluster
        && v.Sql()?.Timeline is { } own
        && (cluster.Timelines.Highest > own || cluster.ClusterTimeline > own);
}
