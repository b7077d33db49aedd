using HaAgent.Core.State.Election;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>
/// Compares this node with the other members to decide whether this node should try to acquire the leader lock.
/// </summary>
internal static class CandidateRanking
{
    public enum RankingVerdict
    {
        Healthiest,
        AnotherIsAhead,

        /// <summary>
        /// Another member is at the same LSN and is replaying WAL, while replay is paused on this node.
        /// </summary>
        AnotherIsReplaying,
        AnotherIsInSite,
        AnotherHasPriority,
    }

    /// <summary>
    /// Whether WAL replay is paused on this node. A node with paused replay takes longer to promote, because it must
    /// first replay the WAL that it has received.
    /// </summary>
    public enum ReplayState
    {
        Running,

        /// <summary>Replay is paused. A member at the same LSN whose replay is running takes precedence.</summary>
        Paused,

        /// <summary>
        /// Replay is paused, but the other members have had time to acquire the lock, and none has acquired it. Paused
        /// replay is therefore no longer a reason for this node to yield.
        /// </summary>
        PausedAfterWaiting,
    }

    public readonly record struct RankingResult(RankingVerdict Verdict, NodeName Node, Lsn PeerLsn);

    /// <summary>Finds the first member to which this node must yield, if any.</summary>
    /// <param name="position">This node's WAL position, measured during this election.</param>
    /// <param name="replay">This node's replay state.</param>
    /// <param name="getPreference">Returns the rank of a member among those with equal WAL.</param>
    /// <param name="formerLeader">
    /// The leader that failed. At an equal LSN, this node never yields to that member.
    /// </param>
    /// <param name="clusterTimeline">
    /// The cluster's current timeline; unknown unless <c>check_timeline</c> is on. Standbys on an older timeline are
    /// ignored.
    /// </param>
    /// <param name="isOnAbandonedBranch">
    /// Tests whether a member is on an old timeline, past the point at which the cluster left that timeline. Such a
    /// position ranks below any position in the cluster's history, whatever its LSN.
    /// </param>
    /// <remarks>
    /// Unreachable members are ignored, and so are standbys that are ineligible or report no position. A separate
    /// election rule waits for members that are alive but cannot be queried.
    /// </remarks>
    public static RankingResult Rank(
        NodeName self,
        WalPosition position,
        ReplayState replay,
        Func<NodeName, (bool IsInSite, int Priority)> getPreference,
        NodeName formerLeader,
        Timeline clusterTimeline,
        Func<NodeName, Timeline, Lsn, bool> isOnAbandonedBranch,
        IEnumerable<PeerReading> readings
    )
    {
        var isSelfDiverged = isOnAbandonedBranch(self, position.Timeline, position.Lsn);
        foreach (var reading in readings)
        {
            if (reading.Response is not PeerResponse.Answered { InRecovery: true } peer)
            {
                continue;
            }

            if (peer.Tags.NoFailover || peer.WatchdogFailed)
            {
                continue;
            }

            if (clusterTimeline.IsKnown && peer.Timeline.IsKnown && peer.Timeline < clusterTimeline)
            {
                continue;
            }

            var isPeerDiverged = isOnAbandonedBranch(reading.Name, peer.Timeline, peer.Position);
            if (isPeerDiverged && !isSelfDiverged)
            {
                continue;
            }

            var isOnBetterBranch = isSelfDiverged && !isPeerDiverged && peer.Position.IsKnown && peer.Timeline.IsKnown;
            if (peer.Position > position.Lsn || isOnBetterBranch)
            {
                return new RankingResult(RankingVerdict.AnotherIsAhead, reading.Name, peer.Position);
            }

            var yieldsAtEqualPosition = reading.Name == formerLeader || peer.HasWriteFault;
            if (!peer.Position.IsKnown || peer.Position != position.Lsn || yieldsAtEqualPosition)
            {
                continue;
            }

            if (replay == ReplayState.Paused && !peer.ReplayPaused)
            {
                return new RankingResult(RankingVerdict.AnotherIsReplaying, reading.Name, peer.Position);
            }

            var (own, other) = (getPreference(self), getPreference(reading.Name));
            if (other.CompareTo(own) > 0 && (!peer.ReplayPaused || replay != ReplayState.Running))
            {
                var verdict =
                    other.IsInSite == own.IsInSite ? RankingVerdict.AnotherHasPriority : RankingVerdict.AnotherIsInSite;
                return new RankingResult(verdict, reading.Name, peer.Position);
            }
        }

        return new RankingResult(RankingVerdict.Healthiest, NodeName.None, Lsn.Unknown);
    }

    /// <summary>Returns every reason why a member cannot become leader, according to its response.</summary>
    /// <param name="target">
    /// The old primary's final LSN, which the member must have reached. If this LSN is unknown, the member's lag behind
    /// <paramref name="optime"/> must not exceed <paramref name="maximumLag"/>.
    /// </param>
    /// <param name="optime">The last LSN that the leader published in the DCS.</param>
    /// <param name="clusterTimeline">
    /// The cluster's current timeline; unknown unless <c>check_timeline</c> is on.
    /// </param>
    public static IEnumerable<TakeoverObstacle> FindTakeoverObstacles(
        PeerReading? reading,
        Lsn target,
        Lsn optime,
        ByteCount maximumLag,
        Timeline clusterTimeline
    )
    {
        if (reading?.Response is not PeerResponse.Answered peer)
        {
            return [TakeoverObstacle.NoPosition];
        }

        var isCaughtUp = target.IsKnown ? peer.Position >= target : optime.AheadOf(peer.Position) <= maximumLag;
        (bool Applies, TakeoverObstacle Obstacle)[] checks =
        [
            (!peer.InRecovery, TakeoverObstacle.NotInRecovery),
            (peer.HasWriteFault, TakeoverObstacle.WriteFault),
            (peer.Tags.NoFailover, TakeoverObstacle.NoFailoverTag),
            (peer.WatchdogFailed, TakeoverObstacle.WatchdogFailed),
            (clusterTimeline.IsKnown && peer.Timeline < clusterTimeline, TakeoverObstacle.OldTimeline),
            (!isCaughtUp, TakeoverObstacle.Behind),
        ];
        return checks.Where(check => check.Applies).Select(check => check.Obstacle);
    }
}

/// <summary>A reason why the leader does not hand over to a member.</summary>
internal enum TakeoverObstacle
{
    NoPosition,
    NotInRecovery,
    WriteFault,
    NoFailoverTag,
    WatchdogFailed,
    OldTimeline,

    /// <summary>The member has not reached the final LSN, or exceeds <c>maximum_lag_on_failover</c>.</summary>
    Behind,
}
