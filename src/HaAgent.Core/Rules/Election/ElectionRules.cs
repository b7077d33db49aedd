using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Dcs;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Election;

/// <summary>
/// Rules for a replica when the cluster has no leader. They decide whether the replica may acquire the leader lock.
/// </summary>
internal static class ElectionRules
{
    public static readonly ImmutableArray<Rule> All =
    [
        new("U90", "During a pause, stay out of the election unless an operator has named this node.", WaitIfPaused),
        new("R50", "Stay out of the election if this node is not eligible.", WaitIfIneligible)
        {
            FindAllReasons = Eligibility.FindNodeObstacles,
        },
        new("R51", "Stay out of an automatic election if a later version has written a record.", WaitIfRecordIsTooNew),
        new(
            "R52",
            "Stay out of the election if the local data has diverged or may be outdated, except in a manual failover.",
            WaitIfDataIsOutdated
        )
        {
            FindAllReasons = Eligibility.FindDataObstacles,
        },
        new("R55", "Delay the requested candidate while another server may accept writes.", DelayRequestedCandidate),
        new(
            "R56",
            "Clear a manual failover to this node if another member has more WAL, unless the request allows the loss.",
            ClearFailoverThatLosesWal
        ),
        new(
            "R58",
            "Try to acquire the leader lock if this node is the requested candidate.",
            AcquireAsRequestedCandidate
        ),
        Rule.Automatic(
            "Y20",
            "Delay the election by up to primary_race_backoff while WAL still arrives from the primary.",
            WaitWhileWalArrives
        ),
        new(
            "R64",
            "Stay out of the election if this node is not synchronous, lacks WAL of a cleanly stopped leader, lags too much, or is on an old timeline.",
            WaitIfBehindOrNotSynchronous
        )
        {
            FindAllReasons = Eligibility.FindAutomaticFailoverObstacles,
        },
        new(
            "R66",
            "In a standby cluster, try to acquire the lock at once after a switchover without a candidate.",
            AcquireAfterStandbySwitchover
        ),
        new("R70", "Collect the WAL positions of the other candidates.", CollectPeerPositions),
        new("R72", "Wait while another server may accept writes.", WaitForOtherWriters)
        {
            FindAllReasons = FindOtherWriter,
        },
        new(
            "R73",
            "If this node lacks WAL of a leader that released the lock, wait up to one ttl for unreachable candidates.",
            WaitForCandidateWithAllWal
        ),
        new("R74", "Yield to the candidate of a switchover or manual failover.", YieldToRequestedCandidate),
        new("R80", "Yield to a candidate with more WAL.", YieldToBetterCandidate),
        new(
            "Y30",
            "Wait until enough synchronous standbys confirm that they are not ahead of this node.",
            WaitForQuorum
        ),
        new(
            "R86",
            "Wait up to one ttl for a candidate that is up but cannot be polled because of a TLS error.",
            WaitForPeerWithTlsError
        ),
        new("R87", "Yield for up to one ttl to a preferable candidate with the same WAL.", YieldToPreferredCandidate),
        new("R90", "Try to acquire the leader lock.", AcquireAsBestCandidate),
    ];

    private static Decision? WaitIfPaused(NodeView view) =>
        view.IsPaused() && !view.IsRequestedCandidate() ? new Wait(ReasonId.PauseReplica) : null;

    internal static Decision? WaitIfIneligible(NodeView view)
    {
        if (Eligibility.CheckNode(view) is not { } reason)
        {
            return null;
        }

        var hasDeadline =
            reason.Id is ReasonId.Abstaining or ReasonId.FailsafePromiseActive or ReasonId.PromotionKeepsFailing;
        return new Wait(reason, hasDeadline ? reason.Facts.Deadline : null);
    }

    /// <remarks>
    /// The node still reports its position, so that it votes, and no member with less WAL is elected.
    /// </remarks>
    internal static Decision? WaitIfRecordIsTooNew(NodeView view)
    {
        var isSwitchoverToAnyMember =
            view.GetFailoverRequest() is { IsSwitchover: true, Candidate.IsNone: true }
            && view.State.Dcs.Loss?.Cause == LockEndCause.Released;
        var isRequested = view.IsRequestedCandidate() || isSwitchoverToAnyMember;
        return !isRequested && NewerRecords.Check(view) is { } reason ? new Wait(reason) : null;
    }

    internal static Decision? WaitIfDataIsOutdated(NodeView view)
    {
        if (Eligibility.IsManualFailoverCandidate(view))
        {
            return null;
        }

        return Eligibility.CheckData(view) is { } reason ? new Wait(reason) : null;
    }

    // No request overrides the protections against a second primary.
    private static Decision? DelayRequestedCandidate(NodeView view)
    {
        if (!MaySkipElection(view))
        {
            return null;
        }

        // Keep polling, so that the wait ends soon after the other server has stopped.
        return WaitForOtherWriters(view) is { } wait ? CollectPeerPositions(view) ?? wait : PollVoters(view);
    }

    /// <summary>
    /// A manual failover needs no votes. But without them it counts as forced, and the old primary is not rewound.
    /// </summary>
    private static Decision? PollVoters(NodeView view) =>
        SyncElection.CountMissingVotes(view) > 0 ? CollectPeerPositions(view) : null;

    /// <remarks>The other members yield to a request without a time limit, so a refusal must clear it.</remarks>
    private static Decision? ClearFailoverThatLosesWal(NodeView view)
    {
        if (
            !Eligibility.IsManualFailoverCandidate(view)
            || view.GetFailoverRequest() is not { AllowDataLoss: false } request
        )
        {
            return null;
        }

        if (FailoverLoss.IsRuledOut(view, view.Self))
        {
            return null;
        }

        if (!Candidates.HaveBeenPolled(view, Candidates.GetOthers(view), view.State.Dcs.Loss?.At ?? default))
        {
            return Candidates.PollOthers(view);
        }

        return FailoverLoss.Find(view, view.Self) is { } loss ? new ClearFailoverRequest(request.Version, loss) : null;
    }

    private static Decision? AcquireAsRequestedCandidate(NodeView view) =>
        MaySkipElection(view) ? Acquire(view, ReasonId.AcquiringAsRequestedCandidate) : null;

    private static Decision? WaitWhileWalArrives(NodeView view)
    {
        // A primary that still sends WAL has not failed. It might merely have missed one renewal of its lease.
        if (GetBackoffDeadline(view) is not { } deadline)
        {
            return null;
        }

        var reason = new Reason(ReasonId.PrimaryRaceBackoff, new Facts { Remaining = deadline - view.At });
        return new Wait(reason, Instant.Min(deadline, GetRecheckTime(view)));
    }

    private static Decision? WaitIfBehindOrNotSynchronous(NodeView view) =>
        Eligibility.CheckAutomaticFailover(view) is { } reason ? new Wait(reason) : null;

    private static Decision? AcquireAfterStandbySwitchover(NodeView view)
    {
        if (view.Settings.Standby is null || view.GetFailoverRequest() is not { } request)
        {
            return null;
        }

        if (!request.IsSwitchover || !request.Candidate.IsNone)
        {
            return null;
        }

        // Do not compare positions. The previous standby leader keeps receiving WAL, so it would always be ahead.
        return request.Leader == view.Self || !Candidates.IsInSite(view, view.Self, request.Site)
            ? null
            : Acquire(view, ReasonId.AcquiringAsBestCandidate);
    }

    internal static Decision? CollectPeerPositions(NodeView view)
    {
        // Positions reported before the leader was lost are stale: the peers were still receiving WAL.
        return Candidates.HaveAllBeenPolled(view, view.State.Dcs.Loss?.At ?? default)
            ? null
            : Candidates.PollOthers(view);
    }

    internal static Decision? WaitForOtherWriters(NodeView view)
    {
        if (OtherWriters.FindObstacle(view, GetWriterCheck(view)) is not { } other)
        {
            return null;
        }

        return other.NeedsPoll
            ? Candidates.PollOthers(view)
            : new Wait(other.ToReason(view.At), Instant.Min(other.Until ?? Instant.Never, GetRecheckTime(view)));
    }

    private static IEnumerable<Reason> FindOtherWriter(NodeView view) =>
        OtherWriters.FindLastingObstacle(view, GetWriterCheck(view)) is { } other ? [other.ToReason(view.At)] : [];

    internal static WriterCheck GetWriterCheck(NodeView view)
    {
        if (view.Settings.Standby is not null)
        {
            return WriterCheck.StandbyLeader;
        }

        if (Eligibility.IsManualFailoverCandidate(view))
        {
            return WriterCheck.ManualFailover;
        }

        var wasLockReleased = view.State.Dcs.Loss?.Cause == LockEndCause.Released;
        return wasLockReleased && MaySkipElection(view) ? WriterCheck.Switchover : WriterCheck.Election;
    }

    private static Decision? WaitForCandidateWithAllWal(NodeView view)
    {
        if (FindReleaseAheadOfThisNode(view) is not { } release)
        {
            return null;
        }

        // A leader releases the lock when some member has received all of the leader's WAL. This node lacks some of
        // that WAL, so wait for the members that have not responded yet.
        var deadline = Instant.Max(release.At, view.State.Dcs.GetWritableSince(view.At)) + view.Settings.Ttl;
        if (view.At >= deadline || Candidates.GetElectable(view).All(peer => HasReportedPosition(view, peer.Name)))
        {
            return null;
        }

        var facts = new Facts
        {
            Node = release.Leader,
            LocalLsn = view.Position(),
            OtherLsn = view.Cluster?.Status.Optime ?? Lsn.Unknown,
            Deadline = deadline,
        };
        return new Wait(new Reason(ReasonId.BehindReleasedLeader, facts), GetRecheckTime(view));
    }

    private static Decision? YieldToRequestedCandidate(NodeView view)
    {
        if (view.GetFailoverRequest() is not { } request)
        {
            return null;
        }

        if (CanRequestedCandidateLead(view, request))
        {
            return new Wait(
                new Reason(ReasonId.YieldingToRequestedCandidate, new Facts { Node = request.Candidate }),
                GetRecheckTime(view)
            );
        }

        // If this node is the leader that was asked to step down, it yields to any member with at least as much WAL.
        var wasAskedToStepDown = request.IsSwitchover && request.Leader == view.Self;
        if (wasAskedToStepDown && HasSuccessorWithAllWal(view))
        {
            return new Wait(
                new Reason(ReasonId.YieldingToRequestedCandidate, new Facts { Node = NodeName.None }),
                GetRecheckTime(view)
            );
        }

        return null;
    }

    internal static Decision? YieldToBetterCandidate(NodeView view)
    {
        if (CandidateRanking.FindCandidateAhead(view) is not { } candidate)
        {
            return null;
        }

        var facts = new Facts
        {
            Node = candidate.Name,
            LocalLsn = view.Position(),
            OtherLsn = candidate.Position,
        };
        return new Wait(new Reason(ReasonId.PeerIsAhead, facts), GetRecheckTime(view));
    }

    internal static Decision? WaitForQuorum(NodeView view) =>
        Eligibility.CheckQuorum(view) is { } reason ? new Wait(reason, GetRecheckTime(view)) : null;

    private static Decision? WaitForPeerWithTlsError(NodeView view)
    {
        if (view.State.Peers.TlsFailedSince is not { } failingSince)
        {
            return null;
        }

        // If all certificates expire together, a lagging replica must not win just because it cannot poll the others.
        // The wait is limited because replacing the certificates may take hours.
        var deadline = failingSince + view.Settings.Ttl;
        if (view.At >= deadline || FindPeerWithTlsError(view) is not { IsNone: false } peer)
        {
            return null;
        }

        return new Wait(
            new Reason(ReasonId.PeerTlsFailed, new Facts { Node = peer, Deadline = deadline }),
            GetRecheckTime(view)
        );
    }

    /// <remarks>
    /// The preferred candidate may be unable to win, or may run Patroni and yield to this node, so the wait is limited.
    /// This is the last rule that waits, so its time begins when this node could have won.
    /// </remarks>
    private static Decision? YieldToPreferredCandidate(NodeView view)
    {
        // The other candidates yield to the one that an operator has named.
        if (view.IsRequestedCandidate() || CandidateRanking.FindPreferredCandidate(view) is not { } reason)
        {
            return null;
        }

        // No candidate can win while the DCS refuses writes.
        var start = Instant.Max(view.State.Dcs.YieldingSince ?? view.At, view.State.Dcs.GetWritableSince(view.At));
        var deadline = start + view.Settings.Ttl;
        return view.At < deadline
            ? new Wait(reason, Instant.Min(deadline, GetRecheckTime(view))) { CouldHaveWon = true }
            : null;
    }

    private static Decision? AcquireAsBestCandidate(NodeView view) => Acquire(view, ReasonId.AcquiringAsBestCandidate);

    private static AcquireLock Acquire(NodeView view, ReasonId reasonId) =>
        new(reasonId) { Origin = GetLockOrigin(view, reasonId) };

    private static LockOrigin GetLockOrigin(NodeView view, ReasonId reasonId)
    {
        if (reasonId != ReasonId.AcquiringAsRequestedCandidate)
        {
            return LockOrigin.Election;
        }

        if (!Eligibility.IsManualFailoverCandidate(view))
        {
            return LockOrigin.Switchover;
        }

        if (!view.Settings.Sync.IsOn || view.Cluster?.Sync is not { IsActive: true } sync)
        {
            return LockOrigin.ManualFailover;
        }

        // A standby confirms commits before /sync lists it, so any member may have some even if the list is empty.
        var isElectable = sync.Quorum == 0 ? sync.Lists(view.Self) : SyncElection.CountMissingVotes(view) == 0;
        var hasEveryCommit = isElectable && !Eligibility.FindDataObstacles(view).Any();
        return hasEveryCommit ? LockOrigin.ManualFailover : LockOrigin.ForcedFailover;
    }

    /// <summary>
    /// Returns whether this node is the requested candidate and may take the lock without comparing positions.
    /// </summary>
    private static bool MaySkipElection(NodeView view)
    {
        if (!view.IsRequestedCandidate())
        {
            return false;
        }

        if (view.Settings.Standby is not null || view.GetFailoverRequest() is not { IsSwitchover: true })
        {
            return true;
        }

        // A switchover candidate relies on the previous leader having verified that the candidate received all WAL.
        // That cannot be assumed if the lock expired, or if the lock was released at an LSN that this node has not
        // reached. In quorum mode the leader may also have failed before the verification, so the candidate still needs
        // a quorum of votes.
        return view.State.Dcs.Loss?.Cause != LockEndCause.Expired
            && FindReleaseAheadOfThisNode(view) is null
            && Eligibility.CheckCleanStop(view) is null
            && SyncElection.CountMissingVotes(view) <= 0;
    }

    private static bool HasSuccessorWithAllWal(NodeView view) =>
        !Candidates.GetPeersAbleToTakeOver(view, Candidates.GetSwitchoverTargets(view), view.Position()).IsEmpty;

    private static bool CanRequestedCandidateLead(NodeView view, FailoverRequest request)
    {
        if (request.Candidate.IsNone || !Candidates.IsOtherCandidate(view, request.Candidate))
        {
            return false;
        }

        var reading = Candidates.GetReading(view, request.Candidate);
        if (reading?.Response is not PeerResponse.Answered peer || peer.Tags.NoFailover || peer.WatchdogFailed)
        {
            return false;
        }

        // A manual failover may name a member that could not win an election, such as an asynchronous standby. The wait
        // for such a member ends after one ttl, in case that member cannot acquire the lock.
        if (!request.IsSwitchover)
        {
            return Candidates.IsRelevant(view, reading) || !view.IsLeaderlessForTtl();
        }

        // A switchover candidate with less WAL or an outdated timeline does not win an election, so this node must not
        // yield to such a candidate. Otherwise neither would take the lock.
        var isBehind =
            peer.Position < view.Position()
            || (peer.Timeline.IsKnown && peer.Timeline < Candidates.GetRequiredTimeline(view))
            || AbandonedBranch.Contains(view, request.Candidate, peer.Timeline, peer.Position);
        return Candidates.IsRelevant(view, reading) && !isBehind;
    }

    /// <summary>
    /// Applies <c>primary_race_backoff</c> after the leader's lease has expired. The replica first waits one
    /// <c>loop_wait</c> to see whether WAL still arrives. If WAL does arrive, the replica waits for the whole backoff.
    /// </summary>
    /// <returns>The end of the wait, or null if the replica need not wait.</returns>
    private static Instant? GetBackoffDeadline(NodeView view)
    {
        if (view.Settings.PrimaryRaceBackoff == TimeSpan.Zero || view.GetFailoverRequest()?.Target is not null)
        {
            return null;
        }

        if (view.State.Dcs.Loss is not { } loss || loss.Cause == LockEndCause.Released)
        {
            return null;
        }

        if (view.State.WalProgress is not { } wal || !view.IsStreaming())
        {
            return null;
        }

        var observationEnd = loss.At + view.Settings.LoopWait;
        var backoffEnd = loss.At + view.Settings.PrimaryRaceBackoff;
        if (view.At < observationEnd)
        {
            return Instant.Max(observationEnd, backoffEnd);
        }

        return wal.HasAdvanced && view.At < backoffEnd ? backoffEnd : null;
    }

    /// <summary>
    /// Returns the <see cref="LeaderLoss"/> if the last leader released the lock at an LSN that this node has not
    /// reached; otherwise null.
    /// </summary>
    private static LeaderLoss? FindReleaseAheadOfThisNode(NodeView view)
    {
        // With synchronous replication, the WAL that this node lacks contains no acknowledged commit, so it can be
        // ignored.
        if (SyncElection.IsSyncKeyBinding(view) || view.State.Dcs.Loss is not { Cause: LockEndCause.Released } loss)
        {
            return null;
        }

        var optime = view.Cluster?.Status.Optime ?? Lsn.Unknown;
        return optime.IsKnown && optime > view.Position() ? loss : null;
    }

    /// <summary>
    /// Returns when a yielding node should check again. The interval is short, because the better candidate may fail to
    /// acquire the lock.
    /// </summary>
    private static Instant GetRecheckTime(NodeView view) => view.At + Candidates.MaxResponseAge;

    private static bool HasReportedPosition(NodeView view, NodeName peer) =>
        Candidates.GetReading(view, peer)?.Response is PeerResponse.Answered { Position.IsKnown: true };

    private static NodeName FindPeerWithTlsError(NodeView view) =>
        Candidates
            .GetElectable(view)
            .Select(peer => peer.Name)
            .FirstOrDefault(name =>
                Candidates.GetReading(view, name)?.Response
                    is PeerResponse.Unreachable { Failure: PeerFailure.TlsFailed }
            );
}
