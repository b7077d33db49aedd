using HaAgent.Core.Model;

namespace HaAgent.Core.Election;

/// <summary>May this node race for the key, judged by what its peers say of themselves? Pure.</summary>
internal static class CandidateRanking
{
    public enum Verdict
    {
        Healthiest,
        AnotherIsAlive,
        AnotherIsAhead,
        AnotherReplays,
        AnotherHasPriority,
    }

    /// <summary>Whether the own replay is paused: what was received meanwhile would have to be replayed before a promotion ends.</summary>
    public enum Replay
    {
        GoesOn,

        /// <summary>Who is as far and replays comes first.</summary>
        Paused,

        /// <summary>It had the time to take the key, and did not: the pause counts for nothing.</summary>
        PausedAndWaitedFor,
    }

    public readonly record struct Outcome(Verdict Verdict, NodeName Node, Lsn Theirs);

    /// <param name="mine">The own position, measured in this race.</param>
    /// <param name="replay">The own one.</param>
    /// <param name="priority">The own <c>failover_priority</c>.</param>
    /// <param name="formerLeader">Not yielded to for its priority: it is the one that failed.</param>
    /// <remarks>
    /// Who cannot be reached, may not lead or has no position blocks nobody here; who is alive and cannot be asked is waited for by a
    /// rule of its own.
    /// </remarks>
    /// <param name="clusterTimeline">
    /// Known only when <c>check_timeline</c> asks for the comparison: who is behind it may not lead, however far it is.
    /// </param>
    /// <param name="hasLeft">
    /// Whether a position is on a branch that the cluster has left. It says nothing then of how much of the cluster's history is there, and
    /// yields to any that does.
    /// </param>
    public static Outcome Judge(
        NodeName self,
        WalPosition mine,
        Replay replay,
        int priority,
        NodeName formerLeader,
        Timeline clusterTimeline,
        Func<NodeName, Timeline, Lsn, bool> hasLeft,
        IEnumerable<PeerReading> answers
    )
    {
        var haveLeft = hasLeft(self, mine.Timeline, mine.Lsn);
        foreach (var reading in answers)
        {
            if (reading.Answer is not PeerAnswer.Answered peer)
            {
                continue;
            }

            if (!peer.InRecovery)
            {
                return new(Verdict.AnotherIsAlive, reading.Name, peer.Position);
            }

            if (peer.Tags.NoFailover || peer.WatchdogFailed)
            {
                continue;
            }

            if (clusterTimeline.IsKnown && peer.Timeline.IsKnown && peer.Timeline < clusterTimeline)
            {
                continue;
            }

            var itHasLeft = hasLeft(reading.Name, peer.Timeline, peer.Position);
            if (itHasLeft && !haveLeft)
            {
                continue;
            }

            if (peer.Position > mine.Lsn || (haveLeft && !itHasLeft && peer.Position.IsKnown && peer.Timeline.IsKnown))
            {
                return new(Verdict.AnotherIsAhead, reading.Name, peer.Position);
            }

            if (!peer.Position.IsKnown || peer.Position != mine.Lsn || reading.Name == formerLeader)
            {
                continue;
            }

            if (replay == Replay.Paused && !peer.ReplayPaused)
            {
                return new(Verdict.AnotherReplays, reading.Name, peer.Position);
            }

            if (peer.Tags.FailoverPriority > priority && (!peer.ReplayPaused || replay != Replay.GoesOn))
            {
                return new(Verdict.AnotherHasPriority, reading.Name, peer.Position);
            }
        }

        return new(Verdict.Healthiest, NodeName.Nobody, Lsn.Unknown);
    }

    /// <summary>Could this peer take over, by its own answer? With a target only if it has everything up to there.</summary>
    /// <param name="target">The final position; unknown: judge by <paramref name="optime"/> and <paramref name="maximumLag"/>.</param>
    /// <param name="clusterTimeline">Known only when <c>check_timeline</c> asks for the comparison.</param>
    public static bool CanTakeOver(
        PeerReading? reading,
        Lsn target,
        Lsn optime,
        ByteCount maximumLag,
        Timeline clusterTimeline
    )
    {
        if (
            reading?.Answer is not PeerAnswer.Answered { InRecovery: true } peer
            || peer.Tags.NoFailover
            || peer.WatchdogFailed
        )
        {
            return false;
        }

        if (clusterTimeline.IsKnown && peer.Timeline < clusterTimeline)
        {
            return false;
        }

        return target.IsKnown ? peer.Position >= target : optime.AheadOf(peer.Position) <= maximumLag;
    }
}
