using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>Nobody leads: may this replica take the key?</summary>
internal static class Race
{
    public static readonly ImmutableArray<Rule> Rules =
    [
        // Under pause nobody leads by himself: an operator names who.
        new("U90", v => v.Paused() && !v.RequestNamesMe() ? new Wait(ReasonId.PauseReplica) : null),
        new("R50", v =>
            WhyNotLead.Now(v) is { } why
                ? new Wait(why, why.Id is ReasonId.HeldBack or ReasonId.HasPromised ? why.Facts.At : null)
                : null
        ),
        new("R52", v => !Eligibility.IsForced(v) && Eligibility.CheckData(v) is { } why ? new Wait(why) : null),
        new("R58", v => IsCalled(v) ? TakeUnlessPrimaryRuns(v, ReasonId.RequestedCandidate) : null),
        // The store dropped the lease sooner than it promised: its word alone does not prove the old leader dead.
        new("R60", v => v.State.Store.Loss is { Early: true } loss
            && Candidates.Of(v, loss.Leader) is null
            && Address(v, loss) is { } leader
                ? v.State.Peers.AskingSince is null
                    ? new AskPeers([leader], v.Settings.RetryTimeout, About(v, ReasonId.EarlyExpiryAsk, loss.Leader))
                    : v.At < loss.At + v.Settings.RetryTimeout
                        ? new Wait(About(v, ReasonId.EarlyExpiryAsk, loss.Leader), loss.At + v.Settings.RetryTimeout)
                        : null
                : null),
        // A primary that WAL still arrives from has not failed: one renewal of its lock has.
        Rule.Automatic("Y20", v =>
            StillWrites(v) is { } until
                ? new Wait(
                    new(ReasonId.PrimaryStillWrites, new() { Span = until - v.At }),
                    Instant.Min(until, Again(v))
                )
                : null
        ),
        new("R64", v => WhyNotLead.Unasked(v) is { } why ? new Wait(why) : null),
        // The old leader of a standby cluster goes on to receive WAL, and to pass it on: nobody would ever have caught up with it.
        new("R66", v =>
            v.Settings.Standby is not null
            && v.Request() is { IsSwitchover: true, Candidate.IsNobody: true } request
            && request.Leader != v.Self
                ? Take(v, ReasonId.Healthiest)
                : null
        ),
        // Answers must be from after the loss: earlier ones tell where the others were while writes still came.
        new("R70", v => Candidates.AreIn(v, v.State.Store.Loss?.At ?? default) ? null
            : v.State.Peers.AskingSince is null
                ? new AskPeers(Candidates.Rivals(v), Candidates.Timeout, ReasonId.RaceAskPeers)
            : new Wait(ReasonId.RacePeersAsked, Candidates.LookAgain(v))),
        new("R71", WaitForReclaim),
        new("R72", v => Eligibility.CheckIncomingWal(v) is { } why ? new Wait(why, Again(v)) : null),
        // Given away, the key is for who has all of it. As long as somebody may, whom we have not heard: not for longer than a lease.
        new("R73", v => GivenAwayAhead(v) is { } loss
            && v.At < loss.At + v.Settings.Ttl
            && Candidates.ToHearFrom(v).Any(peer => !HasTold(v, peer.Name))
                ? new Wait(
                    new(
                        ReasonId.GivenAwayAhead,
                        new()
                        {
                            Node = loss.Leader,
                            Mine = v.Position(),
                            Theirs = v.Cluster?.Status.Optime ?? default,
                            At = loss.At + v.Settings.Ttl,
                        }
                    ),
                    Again(v)
                )
                : null),
        new("R74", v =>
            v.Request() is { } request && LeftTo(v, request) is { } other
                ? new Wait(new(ReasonId.CandidateShouldLead, new() { Node = other }), Again(v))
                : null
        ),
        new("R80", v => Judge(v) is { Verdict: not CandidateRanking.Verdict.Healthiest } another
                ? new Wait(
                    new(
                        Of(another.Verdict),
                        new()
                        {
                            Node = another.Node,
                            Mine = v.Position(),
                            Theirs = another.Theirs,
                        }
                    ),
                    Again(v)
                )
                : null),
        // A commit that a client was told of is with one of so many: only who has heard them knows that it lacks none.
        new("Y30", v =>
            SyncElection.VotesMissing(v) is > 0 and var missing
                ? new Wait(new(ReasonId.QuorumNotReached, new() { Text = $"{missing}" }), Again(v))
                : null
        ),
        // Certificates that ran out together must not make a replica leader that lacks commits. But not for longer than a lease:
        // nobody may mend them tonight.
        new("R86", v =>
            v.State.Peers.UnheardSince is { } since
            && v.At < since + v.Settings.Ttl
            && Unheard(v) is { IsNobody: false } peer
                ? new Wait(new(ReasonId.AnotherIsUnheard, new() { Node = peer, At = since + v.Settings.Ttl }), Again(v))
                : null
        ),
        // Among equal candidates, prefer one with copies of the permanent logical slots.
        new("R88", YieldToCandidateWithSlots),
        new("R90", v => TakeUnlessPrimaryRuns(v, ReasonId.Healthiest)),
    ];

    private static Wait? YieldToCandidateWithSlots(NodeView v) =>
        SlotCopies.BetterCandidate(v) is var (name, until)
            ? new Wait(new(ReasonId.AnotherHasSlots, new() { Node = name }), Instant.Min(until, Again(v)))
            : null;

    private static RaceForLease Take(NodeView v, ReasonId why) =>
        new(new(why, new() { Mine = v.Position() })) { Origin = OriginOf(v, why) };

    private static LockOrigin OriginOf(NodeView v, ReasonId why)
    {
        if (why != ReasonId.RequestedCandidate)
        {
            return LockOrigin.Election;
        }

        return Eligibility.IsForced(v) ? LockOrigin.ManualFailover : LockOrigin.Switchover;
    }

    private static Decision TakeUnlessPrimaryRuns(NodeView v, ReasonId why) =>
        v.Settings.Standby is null && Eligibility.CheckOtherPrimaries(v) is { } primary
            ? new Wait(primary, Again(v))
            : Take(v, why);

    /// <summary>
    /// The last leader need not wait for itself once every member has answered without being a primary.
    /// </summary>
    private static Wait? WaitForReclaim(NodeView v)
    {
        var haveAllAnswered = Candidates
            .Rivals(v)
            .All(peer =>
                Candidates.Of(v, peer.Name)?.Answer
                    is PeerAnswer.Answered { InRecovery: true }
                        or PeerAnswer.Unreachable { Why: PeerSilence.NoPosition }
            );
        return v.State.Store.Rollback is { WasLeader: true } && haveAllAnswered ? null : LockReclaim.AwaitPrimary(v);
    }

    /// <summary>
    /// A named candidate asks nobody: the old leader handed over to it, or the operator decided. A key that expired was handed over by nobody, and
    /// one that was given away further on than this node is was meant for another. In quorum mode the old leader may have failed before it knew how far
    /// the candidate is. Then a switchover's candidate is one like any other.
    /// </summary>
    private static bool IsCalled(NodeView v) =>
        v.RequestNamesMe()
        && (
            v.Settings.Standby is not null
            || !(
                v.Request() is { IsSwitchover: true }
                && (
                    v.State.Store.Loss is { ByExpiry: true }
                    || GivenAwayAhead(v) is not null
                    || SyncElection.VotesMissing(v) > 0
                )
            )
        );

    /// <summary>While nobody leads, look again soon: who should have taken the key may have failed to.</summary>
    private static Instant Again(NodeView v) => v.At + Candidates.Fresh;

    private static ReasonId Of(CandidateRanking.Verdict verdict) =>
        verdict switch
        {
            CandidateRanking.Verdict.AnotherIsAlive => ReasonId.AnotherIsAlive,
            CandidateRanking.Verdict.AnotherReplays => ReasonId.AnotherReplays,
            CandidateRanking.Verdict.AnotherHasPriority => ReasonId.AnotherHasPriority,
            _ => ReasonId.AnotherIsAhead,
        };

    /// <summary>
    /// An operator asked for another node and it can: leave it the key. Not in a switchover whose candidate is behind: the key ran out before it
    /// was handed over, and it will wait for us as we would for it. Likewise this node, if it is the one that was to hand over: to who has as
    /// much as it has itself.
    /// </summary>
    /// <returns>Nobody: to the others. Null: to nobody else.</returns>
    private static NodeName? LeftTo(NodeView v, FailoverRequest request) =>
        !request.Candidate.IsNobody
        && Candidates.IsRival(v, request.Candidate)
        && Candidates.Of(v, request.Candidate)
            is { Answer: PeerAnswer.Answered { Tags.NoFailover: false, WatchdogFailed: false } peer } reading
        && Candidates.Counts(v, reading)
        && (!request.IsSwitchover || peer.Position >= v.Position())
            ? request.Candidate
        : request.IsSwitchover
        && request.Leader == v.Self
        && !Candidates.Able(v, Candidates.Successors(v), v.Position()).IsEmpty
            ? NodeName.Nobody
        : null;

    private static CandidateRanking.Outcome Judge(NodeView v)
    {
        var former = v.State.Store.Loss?.Leader ?? NodeName.Nobody;
        return CandidateRanking.Judge(
            v.Self,
            v.Sql()?.WalPosition ?? default,
            Replay(v),
            v.Settings.Tags.FailoverPriority,
            former,
            v.Settings.CheckTimeline ? v.Cluster?.ClusterTimeline ?? Timeline.Unknown : Timeline.Unknown,
            (name, timeline, position) => AbandonedBranch.Holds(v, name, timeline, position),
            Candidates
                .Rivals(v)
                .Select(peer => Candidates.Of(v, peer.Name))
                .OfType<PeerReading>()
                .Where(reading => Candidates.Counts(v, reading) && !SyncElection.HasMissedLastLeader(v, reading))
        );
    }

    /// <summary>Not for longer than a lease: a peer of another kind may yield to this node meanwhile.</summary>
    private static CandidateRanking.Replay Replay(NodeView v) =>
        v.Sql() is not { ReplayPaused: true } ? CandidateRanking.Replay.GoesOn
        : v.State.Store.Loss is { } loss && v.At < loss.At + v.Settings.Ttl ? CandidateRanking.Replay.Paused
        : CandidateRanking.Replay.PausedAndWaitedFor;

    /// <summary>
    /// Until when <c>primary_race_backoff</c> has this replica wait for a leader whose key has expired: one <c>loop_wait</c>, to see whether WAL still
    /// arrives, and as long as it does to the end of that time. Null: not, or no longer. Who gave the key away is not waited for.
    /// </summary>
    private static Instant? StillWrites(NodeView v)
    {
        if (
            v.Settings.PrimaryRaceBackoff == TimeSpan.Zero
            || v.State.Store.Loss is not { ByExpiry: not false, At: var lost }
            || v.Request() is { Candidate.IsNobody: false }
            || v.State.Wal is not { } wal
            || v.Sql() is not { ReplicationState: "streaming" }
        )
        {
            return null;
        }

        var until =
            v.At < lost + v.Settings.LoopWait
                ? Instant.Max(lost + v.Settings.LoopWait, lost + v.Settings.PrimaryRaceBackoff)
            : wal.HasMoved ? lost + v.Settings.PrimaryRaceBackoff
            : lost;
        return v.At < until ? until : null;
    }

    private static Reason About(NodeView v, ReasonId id, NodeName node) =>
        new(id, new() { Node = node, Mine = v.Position() });

    /// <summary>The old leader let go, and said how far it had come: further than this node.</summary>
    private static LeaderLoss? GivenAwayAhead(NodeView v) =>
        SyncElection.IsBinding(v) ? null // what it had more was acknowledged to nobody
        : v.State.Store.Loss is { ByExpiry: false } loss
        && v.Cluster is { Status.Optime: { IsKnown: true } optime }
        && optime > v.Position()
            ? loss
        : null;

    private static bool HasTold(NodeView v, NodeName peer) =>
        Candidates.Of(v, peer)?.Answer is PeerAnswer.Answered { Position.IsKnown: true };

    /// <summary>A peer that is alive and cannot be asked.</summary>
    private static NodeName Unheard(NodeView v) =>
        Candidates
            .ToHearFrom(v)
            .FirstOrDefault(peer =>
                Candidates.Of(v, peer.Name)?.Answer is PeerAnswer.Unreachable { Why: PeerSilence.TlsFailed }
            )
            .Name;

    private static PeerAddress? Address(NodeView v, LeaderLoss loss) =>
        v.State.Store.LastLed?.Find(loss.Leader) is { ApiUrl: { } url } ? new(loss.Leader, url) : null;
}
