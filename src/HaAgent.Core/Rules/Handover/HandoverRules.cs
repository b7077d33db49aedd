using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Jobs;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Server;
using HaAgent.Model.Values;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Handover;

/// <summary>
/// Rules for the second half of a switchover, when the primary has shut down and this node still holds the leader lock.
/// The lock is released once a candidate has all WAL up to the final LSN, where the stopped primary's WAL ends.
/// </summary>
internal static class HandoverRules
{
    /// <summary>How long candidates have to confirm the final LSN without <c>primary_stop_timeout</c>.</summary>
    private static readonly TimeSpan DefaultConfirmationTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan PollTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The poll interval while the stopped server is still archiving WAL. It is longer because archiving may take
    /// hours.
    /// </summary>
    private static readonly TimeSpan PollIntervalWhileArchiving = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long to wait for WAL senders after the shutdown checkpoint. This is the default <c>wal_sender_timeout</c>,
    /// after which PostgreSQL disconnects an unresponsive replica.
    /// </summary>
    private static readonly TimeSpan WalSenderTimeout = TimeSpan.FromSeconds(60);

    /// <summary>How long the WAL senders get before the agent sends the missing WAL itself.</summary>
    private static readonly TimeSpan TransferDelay = TimeSpan.FromSeconds(1);

    private static readonly ImmutableArray<Rule> LockReleaseRules =
    [
        new(
            "H20",
            "At agent shutdown, release the leader lock if no candidate has confirmed the final LSN in time, or none runs.",
            ReleaseUnconfirmedAtShutdown
        ),
        new("H30", "Release the leader lock when a candidate has all WAL up to the final LSN.", ReleaseWhenConfirmed),
    ];

    private static readonly Rule PollingRule = new(
        "H50",
        "Poll the candidates until one of them has all WAL up to the final LSN.",
        PollCandidates
    );

    public static readonly ImmutableArray<Rule> All =
    [
        new(
            "H10",
            "After releasing the leader lock, wait for the remaining PostgreSQL processes to exit.",
            WaitForServerExit
        ),
        new(
            "H15",
            "At agent shutdown and in a manual failover, send the missing WAL if no candidate has the final LSN.",
            SendMissingWal
        ),
        .. LockReleaseRules,
        new(
            "H38",
            "Stop the remaining PostgreSQL processes if no candidate has confirmed the final LSN in time.",
            StopAfterTimeout
        ),
        new("H40", "Start as primary again if the switchover cannot be completed.", ResumeAsPrimary),
        PollingRule,
    ];

    /// <summary>The rules that apply while a job runs during the handover. None of them starts another job.</summary>
    public static readonly ImmutableArray<Rule> WhileJobRuns = [.. LockReleaseRules, PollingRule];

    /// <summary>
    /// Returns whether a handover is in progress while a job sends WAL, or waits for the stopped server's last
    /// processes, typically the archiver.
    /// </summary>
    public static bool IsRunningJob(NodeView view) =>
        view.Job?.Spec is JobSpec.Stop { IsCheckpointComplete: true } or JobSpec.SendWal
        && view.IsConfirmingSwitchover();

    private static Decision? WaitForServerExit(NodeView view)
    {
        if (view.State.Procedure is not Switchover { Step: SwitchoverStep.Released } handover || !view.IsRunning())
        {
            return null;
        }

        return new StartJob(
            new JobSpec.Stop("waiting for PostgreSQL to exit", IsCheckpointComplete: true)
            {
                IsLockReleased = true,
                WillRejoin = !WillAgentExit(view, handover),
                MayBlockCommits = view.Settings.Sync.IsOn && view.Settings.Sync.IsStrict,
            },
            ReasonId.WaitingForServerExit
        );
    }

    private static Decision? SendMissingWal(NodeView view)
    {
        // A switchover has checked that its candidate streams, and returns to this server if it does not confirm.
        if (GetPendingHandover(view) is not { } handover || !(WillAgentExit(view, handover) || handover.IsFailover))
        {
            return null;
        }

        var awaitsWalSenders = MayStillSendWal(view, handover) && view.IsWithin(TransferDelay, handover.ShutDownAt);
        if (awaitsWalSenders || IsConfirmed(view, handover))
        {
            return null;
        }

        // Include the members that synchronous mode excludes, so that a manual failover to one of them loses nothing.
        var recipients = Candidates.GetFailoverTargets(view, handover.Candidate);
        var end = new WalPosition(handover.Timeline, handover.ShutdownCheckpointEnd);
        return MissingWal.SendAfterShutdown(view, recipients, end, handover.ShutDownAt ?? default);
    }

    private static Decision? ReleaseUnconfirmedAtShutdown(NodeView view)
    {
        if (GetPendingHandover(view) is not { } handover || !WillAgentExit(view, handover) || IsSendingWal(view))
        {
            return null;
        }

        var mayStillBeConfirmed = !HasTimedOut(view, handover) && !HaveAllAgentsStopped(view, handover);
        if (IsConfirmed(view, handover) || mayStillBeConfirmed || MayStillSendWal(view, handover))
        {
            return null;
        }

        // The agent is exiting and will not start the server again, so keeping the lock would only leave the cluster
        // without a primary. Do not wait for the archiver to work through its backlog either.
        return Release(view, handover, ReasonId.HandoverUnconfirmedAtShutdown);
    }

    private static Decision? ReleaseWhenConfirmed(NodeView view)
    {
        if (GetPendingHandover(view) is not { } handover)
        {
            return null;
        }

        var mayRelease = IsConfirmed(view, handover) && !IsCanceledByPause(view, handover);
        return mayRelease ? Release(view, handover, ReasonId.HandoverConfirmed) : null;
    }

    private static Decision? StopAfterTimeout(NodeView view)
    {
        if (GetPendingHandover(view) is not { } handover || !view.IsRunning() || !HasTimedOut(view, handover))
        {
            return null;
        }

        // If the agent is exiting, the server will not be restarted, so let its WAL senders finish. Otherwise stop the
        // server immediately, so that it can be started as primary again.
        return WillAgentExit(view, handover)
            ? new StartJob(
                new JobSpec.Stop("shutdown", IsCheckpointComplete: true) { Purpose = JobPurpose.AgentExit },
                ReasonId.WaitingForServerExit
            )
            : new StartJob(
                new JobSpec.Stop("switchover: demote", Immediate: true),
                ReasonId.HandoverStoppingImmediately
            );
    }

    private static Decision? ResumeAsPrimary(NodeView view)
    {
        if (view.State.Procedure is not Switchover handover || !view.HasLease() || view.IsRunning())
        {
            return null;
        }

        if (FindReasonToResume(view, handover) is not { } reasonId)
        {
            return null;
        }

        if (!view.IsPaused() && view.CheckWatchdog() is { } watchdogProblem)
        {
            return Release(view, handover, watchdogProblem);
        }

        // A manual failover does not return to a faulty disk because the candidate lags.
        if (reasonId == ReasonId.HandoverTimedOut && handover.IsFailover && view.State.WriteHealth.HasFault)
        {
            return Release(view, handover, ReasonId.SteppedDown);
        }

        var reason = new Reason(reasonId, new Facts { Node = handover.Candidate, OtherLsn = handover.FinalPosition });
        return JobDecisions.StartPrimary(view, view.Settings.PgCtlTimeout, JobSpec.StartAsPrimary, reason);
    }

    private static Decision? PollCandidates(NodeView view)
    {
        if (GetPendingHandover(view) is not { } handover)
        {
            return null;
        }

        var candidates = GetCandidates(view, handover);
        var facts = new Facts { OtherLsn = handover.FinalPosition };
        if (
            candidates.IsEmpty
            || view.State.Peers.PollingSince is not null
            || WasPolledRecently(view, handover, candidates)
        )
        {
            return new Wait(new Reason(ReasonId.HandoverAwaitsCandidate, facts), view.At + GetPollInterval(view));
        }

        return new PollPeers(candidates, PollTimeout, new Reason(ReasonId.HandoverPollingCandidates, facts));
    }

    /// <summary>
    /// Returns the switchover if the primary has shut down and this node still has the lease; otherwise null.
    /// </summary>
    private static Switchover? GetPendingHandover(NodeView view) =>
        view.HasLease() && view.State.Procedure is Switchover { Step: SwitchoverStep.Confirming } handover
            ? handover
            : null;

    /// <summary>
    /// Returns whether the agent will exit after the handover: either its shutdown caused the handover, or a shutdown
    /// was requested during the handover.
    /// </summary>
    /// <remarks>
    /// The second case does not count during a pause, because a paused agent must not leave the cluster without a
    /// running primary when it exits.
    /// </remarks>
    private static bool WillAgentExit(NodeView view, Switchover handover) =>
        handover.ForShutdown || (view.State.IsShutdownRequested && !view.IsPaused());

    /// <summary>
    /// Returns whether an eligible candidate has reported, after the primary's shutdown, that it has all WAL up to the
    /// final LSN.
    /// </summary>
    private static bool IsConfirmed(NodeView view, Switchover handover) =>
        handover.FinalPosition.IsKnown
        && Candidates
            .GetPeersAbleToTakeOver(view, GetCandidates(view, handover), handover.FinalPosition)
            .Any(name => IsValidConfirmation(view, handover, name));

    private static bool IsValidConfirmation(NodeView view, Switchover handover, NodeName candidate)
    {
        var reading = Candidates.GetReading(view, candidate);
        if (reading?.Response is not PeerResponse.Answered peer)
        {
            return false;
        }

        // The timeline ID is not conclusive: two different timelines can have the same ID, and a standby that is not
        // streaming may report the wrong ID. So also check the position. A position beyond the end of the local WAL
        // proves that the candidate is on a different timeline.
        var isOnLocalTimeline =
            peer.Timeline == handover.Timeline
            && (!handover.ShutdownCheckpointEnd.IsKnown || peer.Position <= handover.ShutdownCheckpointEnd);
        return reading.PolledAt >= handover.ShutDownAt
            && (handover.StreamingMembers.Contains(candidate) || isOnLocalTimeline);
    }

    /// <summary>Returns whether the confirmation timeout has expired, or no candidate is left to wait for.</summary>
    private static bool HasTimedOut(NodeView view, Switchover handover)
    {
        // A standby reports WAL that was sent only after it has replayed that WAL.
        var start = Instant.Max(handover.ShutDownAt ?? view.At, view.State.Server.WalSentAt ?? default);
        var deadline = start + (JobDecisions.GetStopTimeout(view) ?? DefaultConfirmationTimeout);
        return view.At >= deadline || (!view.IsDcsUnavailable() && GetCandidates(view, handover).IsEmpty);
    }

    /// <summary>Returns whether each member that could lead has refused a connection since the shutdown.</summary>
    /// <remarks>Their member keys outlast their agents by up to <c>ttl</c>.</remarks>
    private static bool HaveAllAgentsStopped(NodeView view, Switchover handover) =>
        Candidates.GetFailoverTargets(view) is { IsEmpty: false } members
        && members.All(member =>
            Candidates.GetReading(view, member.Name) is { } reading
            && reading.PolledAt >= handover.ShutDownAt
            && reading.Response is PeerResponse.Unreachable { Failure: PeerFailure.Refused }
        );

    private static bool IsSendingWal(NodeView view) => view.Job?.Spec is JobSpec.SendWal;

    private static bool MayStillSendWal(NodeView view, Switchover handover) =>
        view.IsRunning() && !handover.StreamingMembers.IsEmpty && view.IsWithin(WalSenderTimeout, handover.ShutDownAt);

    /// <summary>Returns whether a pause prevents the switchover.</summary>
    /// <remarks>
    /// During a pause only a named candidate takes the lock, so releasing the lock without a named candidate would
    /// leave the cluster without a primary.
    /// </remarks>
    private static bool IsCanceledByPause(NodeView view, Switchover handover) =>
        view.IsPaused() && !handover.ForShutdown && handover.Candidate.IsNone;

    /// <summary>Returns why the server must start as primary again, or null if the handover continues.</summary>
    private static ReasonId? FindReasonToResume(NodeView view, Switchover handover) =>
        handover.Step switch
        {
            // Without a final LSN, no candidate can prove that it has the last acknowledged commit.
            SwitchoverStep.StopFailed when !view.State.IsShutdownRequested => ReasonId.HandoverStopFailed,
            SwitchoverStep.Confirming when IsCanceledByPause(view, handover) => ReasonId.HandoverCanceledByPause,
            SwitchoverStep.Confirming when !WillAgentExit(view, handover) && HasTimedOut(view, handover) =>
                ReasonId.HandoverTimedOut,
            _ => null,
        };

    private static TimeSpan GetPollInterval(NodeView view) =>
        view.Job?.Spec is JobSpec.Stop ? PollIntervalWhileArchiving : PollInterval;

    private static bool WasPolledRecently(NodeView view, Switchover handover, ImmutableArray<PeerAddress> candidates) =>
        candidates.Any(peer =>
            Candidates.GetReading(view, peer.Name) is { } reading
            && reading.PolledAt >= handover.ShutDownAt
            && view.At < reading.PolledAt + GetPollInterval(view)
        );

    private static ImmutableArray<PeerAddress> GetCandidates(NodeView view, Switchover handover) =>
        handover.IsFailover
            ? Candidates.GetFailoverTargets(view, handover.Candidate)
            : Candidates.GetSwitchoverTargets(view, handover.Candidate);

    private static ReleaseLock Release(NodeView view, Switchover handover, Reason reason)
    {
        var facts = reason.Facts with { Node = handover.Candidate, OtherLsn = handover.FinalPosition };
        return new ReleaseLock(handover.FinalPosition, view.Settings.LoopWait, new Reason(reason.Id, facts))
        {
            IsCleanStop = !view.State.WriteHealth.HasFault,
        };
    }
}
