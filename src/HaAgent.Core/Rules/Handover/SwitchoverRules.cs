using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Jobs;
using HaAgent.Core.Rules.Sync;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Handover;

/// <summary>
/// Rules for a leader that finds a switchover or failover request in the DCS. These rules validate the request and stop
/// the primary. <see cref="HandoverRules"/> then releases the leader lock.
/// </summary>
internal static class SwitchoverRules
{
    /// <summary>
    /// How long a request is kept while no candidate can take over. One failed poll or a burst of WAL must not end it.
    /// </summary>
    private static readonly TimeSpan CandidateTimeout = TimeSpan.FromSeconds(3);

    /// <summary>The checks that apply to both a primary and a standby leader.</summary>
    public static readonly ImmutableArray<Rule> RequestChecks =
    [
        new(
            "P37",
            "Clear a switchover or failover request that is invalid, overdue, or has already been tried.",
            ClearInvalidRequest
        ),
        Rule.Automatic("P38", "Start a scheduled switchover when it is due.", StartWhenDue),
        new("P40", "Wait until a scheduled switchover is due.", WaitForSchedule),
        new("P65", "Poll the candidates of a switchover or failover request.", PollCandidates),
        new("P68", "Choose the candidate of a switchover to a site.", ChooseCandidateInSite),
        new(
            "P70",
            "Clear the request if no candidate becomes able to take over within a few seconds.",
            ClearIfNoCandidate
        ),
    ];

    public static readonly ImmutableArray<Rule> ForPrimary =
    [
        .. RequestChecks,
        new(
            "P71",
            "Clear a switchover request that would lose permanent logical slots, unless it allows the loss.",
            ClearIfSlotsWouldBeLost
        ),
        new(
            "P72",
            "Choose the switchover candidate if some members lack permanent logical slots, or lag in replay.",
            ChooseCandidate
        ),
        new(
            "P73",
            "Clear a switchover request if the disk is faulty and no candidate has all WAL.",
            ClearIfWalWouldBeLost
        ),
        new(
            "P74",
            "After a start or promotion, wait for a candidate to stream and for the synchronous standbys to be chosen.",
            WaitForStreamingCandidate
        ),
        new(
            "P80",
            "Shut down the primary, in a switchover only after the candidate has replayed the current WAL.",
            StopPrimary
        ),
    ];

    /// <summary>
    /// Returns the request that this node must act on now, or null if there is none or this node has no lease.
    /// </summary>
    public static FailoverRequest? GetDueRequest(NodeView view) => view.HasLease() ? view.GetFailoverRequest() : null;

    /// <summary>Returns the decision to clear the <c>/failover</c> key, or null while the DCS is unavailable.</summary>
    public static Decision? ClearRequest(NodeView view, ReasonId reasonId)
    {
        if (view.Cluster?.Failover is not { } request)
        {
            return null;
        }

        var reason = new Reason(reasonId, new Facts { Node = request.Leader, Text = request.Action });
        return new ClearFailoverRequest(request.Version, reason);
    }

    /// <summary>Returns the candidate that the leader names if it must choose; none if there is no candidate.</summary>
    public static NodeName FindBest(NodeView view, IEnumerable<NodeName> healthyCandidates) =>
        healthyCandidates
            .OrderByDescending(name => Preference.Of(view, name, GetResponse(view, name)).SwitchoverKey)
            .ThenByDescending(name => GetResponse(view, name).Position)
            .ThenByDescending(name => GetResponse(view, name).Replayed)
            .FirstOrDefault();

    private static Decision? ClearInvalidRequest(NodeView view) =>
        FindRequestProblem(view) is { } reasonId ? ClearRequest(view, reasonId) : null;

    private static Decision? StartWhenDue(NodeView view)
    {
        if (GetScheduledTime(view) is not { } scheduledAt || view.Utc < scheduledAt)
        {
            return null;
        }

        var reason = new Reason(ReasonId.RequestScheduleDue, new Facts { Text = IsoTime.Format(scheduledAt) });
        return new SetSwitchoverCandidate(view.Cluster!.Failover.Candidate, reason); // The schedule is from the DCS.
    }

    private static Decision? WaitForSchedule(NodeView view)
    {
        if (GetScheduledTime(view) is not { } scheduledAt)
        {
            return null;
        }

        // Scheduled actions do not start during a pause, so a paused node need not wake up at the scheduled time.
        var reason = new Reason(ReasonId.RequestAwaitsSchedule, new Facts { Text = IsoTime.Format(scheduledAt) });
        return new Wait(reason, view.IsPaused() ? null : view.ToInstant(scheduledAt));
    }

    private static Decision? PollCandidates(NodeView view)
    {
        if (GetDueRequest(view) is not { } request)
        {
            return null;
        }

        // Ignore the polls of the election and of the write gate. A member that was down then may have returned.
        var since = Instant.Max(view.State.Leadership.AcquiredAt, view.State.Server.PromotedAt ?? default);
        return Candidates.PollIfStale(view, GetCandidates(view, request), since, ReasonId.SwitchoverPollingCandidates);
    }

    private static Decision? ChooseCandidateInSite(NodeView view)
    {
        var request = GetDueRequest(view);
        if (request?.Site is not { } site || !request.Candidate.IsNone)
        {
            return null;
        }

        // The lock is then released only when that member has all WAL. A nearer one would win an open election.
        var best = FindBest(view, GetHealthyCandidates(view, request));
        var reason = new Reason(ReasonId.RequestCandidateChosenInSite, new Facts { Node = best, Text = site });
        return best.IsNone ? null : new SetSwitchoverCandidate(best, reason);
    }

    internal static Decision? ClearIfNoCandidate(NodeView view)
    {
        if (GetDueRequest(view) is not { } request || GetHealthyCandidates(view, request).Length > 0)
        {
            return null;
        }

        var isRequestNew = view.IsWithin(CandidateTimeout, view.State.Dcs.RequestChangedAt);
        if (!isRequestNew && !Candidates.MayBeReconnecting(view))
        {
            return ClearRequest(view, ReasonId.RequestHasNoHealthyCandidate);
        }

        var candidates = GetCandidates(view, request);
        return Candidates.IsRecheckDue(view, candidates)
            ? new PollPeers(candidates, Candidates.PollTimeout, ReasonId.SwitchoverPollingCandidates)
            : new Wait(ReasonId.SwitchoverAwaitsStreaming, view.At + Candidates.RecheckInterval);
    }

    private static Decision? ClearIfSlotsWouldBeLost(NodeView view)
    {
        // A manual failover is exempt: it goes to the member that the operator has named.
        var request = GetDueRequest(view);
        if (request is null || !request.IsSwitchover || request.AllowSlotLoss)
        {
            return null;
        }

        // Avoid losing a logical slot, because its consumer would miss the changes that it has not read yet.
        if (SlotCopies.GetRequired(view).CheckSwitchover(GetHealthyCandidates(view, request)) is not { } message)
        {
            return null;
        }

        // After a leader change, the members verify their copies again.
        return Candidates.MayBeReconnecting(view)
            ? new Wait(ReasonId.SwitchoverAwaitsStreaming, view.At + Candidates.RecheckInterval)
            : new ClearFailoverRequest(
                request.Version,
                new Reason(ReasonId.RequestWouldLoseSlots, new Facts { Text = message })
            );
    }

    private static Decision? ChooseCandidate(NodeView view)
    {
        var request = GetDueRequest(view);
        if (request is null || !request.IsSwitchover || !request.Candidate.IsNone)
        {
            return null;
        }

        var required = SlotCopies.GetRequired(view);
        var best = FindBest(view, GetHealthyCandidates(view, request));
        if (best.IsNone || !GetCandidates(view, request).Any(IsWorse))
        {
            return null;
        }

        // Name the candidate, because otherwise a worse one could win the election. All members, including
        // those that run Patroni, respect a named candidate.
        return new SetSwitchoverCandidate(best, new Reason(ReasonId.RequestCandidateChosen, new Facts { Node = best }));

        bool IsWorse(PeerAddress other) =>
            required.Rank(other.Name) > required.Rank(best) || WasPassedOver(view, request, other.Name);
    }

    private static Decision? ClearIfWalWouldBeLost(NodeView view) =>
        GetDueRequest(view) is { IsSwitchover: true } request
        && FaultyDisk.CheckSwitchover(view, GetHealthyCandidates(view, request)) is { } refusal
            ? new ClearFailoverRequest(request.Version, refusal)
            : null;

    private static Decision? WaitForStreamingCandidate(NodeView view)
    {
        var request = GetDueRequest(view);
        var sql = view.Sql();
        if (request is null || sql is null)
        {
            return null;
        }

        // If the primary stopped before any candidate streams from it, the most recent commits would exist only on this
        // node.
        if (!AreCandidatesReconnecting(view, sql, request) && !MayCandidatesLeaveSyncKey(view, request))
        {
            return null;
        }

        // Polling the peers also probes the local server again, which refreshes the list of WAL senders.
        var nextPollAt = sql.QueriedAt + Candidates.RecheckInterval;
        return view.At >= nextPollAt
            ? new PollPeers(GetCandidates(view, request), Candidates.PollTimeout, ReasonId.SwitchoverAwaitsStreaming)
            : new Wait(ReasonId.SwitchoverAwaitsStreaming, nextPollAt);
    }

    private static Decision? StopPrimary(NodeView view)
    {
        if (GetDueRequest(view) is not { } request)
        {
            return null;
        }

        var healthy = request.IsSwitchover ? GetHealthyCandidates(view, request) : [];
        var job = new JobSpec.StopForHandover(
            request.Candidate,
            ForShutdown: false,
            IsManualFailover: !request.IsSwitchover,
            request.Version,
            JobDecisions.GetStopTimeout(view)
        )
        {
            CheckedCandidates = view.Cluster?.Members.RemoveAll(member => !healthy.Contains(member.Name)) ?? [],
        };
        return new StartJob(job, new Reason(ReasonId.SwitchoverStoppingPrimary, new Facts { Node = request.Candidate }))
        {
            NewProcedure = new Switchover(request.Candidate, ForShutdown: false) { IsFailover = !request.IsSwitchover },
        };
    }

    private static DateTimeOffset? GetScheduledTime(NodeView view) =>
        view.HasLease() && view.Cluster?.Failover is { IsPresent: true } request ? request.ScheduledAt : null;

    /// <summary>Returns why the request must be cleared, or null if there is no request or it is valid.</summary>
    private static ReasonId? FindRequestProblem(NodeView view)
    {
        if (GetScheduledTime(view) is { } scheduledAt)
        {
            return !view.IsPaused() && view.Utc > scheduledAt + view.GetScheduleTolerance()
                ? ReasonId.RequestOverdue
                : null;
        }

        if (GetDueRequest(view) is not { } request)
        {
            return null;
        }

        // No election takes place during a pause, so the operator must name the candidate.
        var isForThisLeader = request.Leader.IsNone || request.Leader == view.Self;
        if (view.IsPaused() && request.Candidate.IsNone && isForThisLeader)
        {
            return ReasonId.RequestNeedsCandidateInPause;
        }

        if (request.IsSwitchover && request.Leader != view.Self)
        {
            return ReasonId.RequestNamesOtherLeader;
        }

        if (request.Candidate == view.Self)
        {
            return ReasonId.RequestNamesSelf;
        }

        return request.Version == view.State.AttemptedRequestVersion ? ReasonId.RequestAlreadyAttempted : null;
    }

    private static ImmutableArray<PeerAddress> GetCandidates(NodeView view, FailoverRequest request) =>
        request.IsSwitchover
            ? Candidates
                .GetSwitchoverTargets(view, request.Candidate)
                .RemoveAll(peer => !Candidates.IsInSite(view, peer.Name, request.Site))
            : Candidates.GetFailoverTargets(view, request.Candidate);

    private static NodeName[] GetHealthyCandidates(NodeView view, FailoverRequest request) =>
        [
            .. Candidates
                .GetPeersAbleToTakeOver(view, GetCandidates(view, request), Lsn.Unknown)
                .Where(name => IsOnLocalTimeline(view, name) && !WasPassedOver(view, request, name)),
        ];

    private static bool WasPassedOver(NodeView view, FailoverRequest request, NodeName name) =>
        view.State.PassedOver is { } last && last.Request == request.Version && last.Names.Contains(name);

    private static PeerResponse.Answered GetResponse(NodeView view, NodeName healthyCandidate) =>
        // The cast is safe: a candidate counts as healthy only if it has responded.
        (PeerResponse.Answered)Candidates.GetReading(view, healthyCandidate)!.Response;

    /// <summary>
    /// Returns whether the candidate streams from this server or reports the same timeline. Also returns true if the
    /// local server cannot be queried.
    /// </summary>
    /// <remarks>LSNs are comparable only within one timeline.</remarks>
    public static bool IsOnLocalTimeline(NodeView view, NodeName candidate)
    {
        if (view.Sql() is not { } sql || IsStreaming(sql, candidate))
        {
            return true;
        }

        return Candidates.GetReading(view, candidate)?.Response is PeerResponse.Answered peer
            && peer.Timeline == sql.Timeline;
    }

    private static bool AreCandidatesReconnecting(NodeView view, SqlReading.Answered sql, FailoverRequest request) =>
        view.Postgres.Process is ServerProcess.Running running
        && view.At < running.Since + Candidates.ReconnectTimeout
        && !GetCandidates(view, request).Any(candidate => IsStreaming(sql, candidate.Name));

    /// <summary>
    /// Returns whether a new leader is still choosing its synchronous standbys. The handover would fail if the
    /// candidate were removed from <c>/sync</c> while the primary shuts down.
    /// </summary>
    private static bool MayCandidatesLeaveSyncKey(NodeView view, FailoverRequest request)
    {
        if (!request.IsSwitchover || !view.Settings.Sync.IsOn || !Candidates.MayBeReconnecting(view))
        {
            return false;
        }

        return !GetCandidates(view, request).Any(candidate => SyncPolicy.WillStaySynchronous(view, candidate.Name));
    }

    private static bool IsStreaming(SqlReading.Answered sql, NodeName candidate) =>
        sql.WalSenders.Any(sender =>
            sender.State == WalSenderState.Streaming && sender.ApplicationName == candidate.Value
        );
}
