using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Handover;
using HaAgent.Core.Rules.Repair;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Server;

/// <summary>
/// Rules for a postmaster that runs but cannot be queried, because it is starting up or not responding.
/// </summary>
internal static class StartingServerRules
{
    public static readonly ImmutableArray<Rule> All =
    [
        new("S01", "Acquire the free lock again for a primary that was restarted during a pause.", ReacquireLock),
        new("H70", "Stop the leader's starting server for a manual failover to another member.", StopForManualFailover),
        new(
            "U22",
            "During a pause, release the lock of a starting server if another member runs as primary.",
            ReleaseToOtherPrimary
        ),
        new("S02", "Take no action during a pause.", WaitIfPaused),
        new(
            "S05",
            "Release the leader lock if PostgreSQL is still starting up as a standby.",
            ReleaseIfStartingAsStandby
        ),
        CrashHandoverRules.InterruptRecovery,
        new("S30", "Fail over after primary_start_timeout if another member can take over.", FailOverAfterStartTimeout),
        new("S50", "Wait for the leader's server to start.", WaitForLeaderStartup),
        .. RepairRules.ForRunningReplica,
        new("S60", "Wait for the replica to start.", WaitForReplicaStartup),
        new("S90", "Wait for PostgreSQL to respond.", WaitForResponse),
    ];

    private static Decision? ReacquireLock(NodeView view)
    {
        // The lock was released when the server stopped (rule U20). If it stayed free, the end of the pause would start
        // an election, and the server would be fenced just when it begins to accept writes.
        var wasLastLeader = view.IsLeaderless() && view.State.Dcs.Loss?.Leader == view.Self;
        var mayRunWithoutLock = view.Authority is WriteAuthority.Pause or WriteAuthority.Provisional;
        var isStartingAsPrimary = view.IsStartingUp() && view.MayBeWritable() && mayRunWithoutLock;
        return wasLastLeader && isStartingAsPrimary && view.IsRenewalDue() && FindOtherPrimary(view) is null
            ? new AcquireLock(ReasonId.AcquiringAsPrimary)
            : null;
    }

    private static Decision? StopForManualFailover(NodeView view)
    {
        if (!view.IsStartingUp() || !view.MayBeWritable() || SwitchoverRules.GetDueRequest(view) is not { } request)
        {
            return null;
        }

        // A switchover promises to lose nothing, so it waits for the end of the recovery. After a failed attempt, this
        // start is the return to the old primary.
        if (request.IsSwitchover || request.Candidate.IsNone || request.Version == view.State.AttemptedRequestVersion)
        {
            return null;
        }

        var candidates = Candidates.GetFailoverTargets(view, request.Candidate);
        if (Candidates.PollIfStale(view, candidates, since: default, ReasonId.SwitchoverPollingCandidates) is { } poll)
        {
            return poll;
        }

        var reason = new Reason(ReasonId.StartStoppedForFailover, new Facts { Node = request.Candidate });
        return Candidates.GetPeersAbleToTakeOver(view, candidates, Lsn.Unknown).IsEmpty
            ? null
            : new Fence(view.At, reason, FenceCause.FailoverDuringStart);
    }

    private static Decision? ReleaseToOtherPrimary(NodeView view)
    {
        if (!view.IsPaused() || !view.HasLeaderKey() || !view.IsStartingUp() || FindOtherPrimary(view) is not { } other)
        {
            return null;
        }

        // The operator has abandoned the recovery, and has promoted that member by hand. If this node kept the lock,
        // the end of the pause would fence the only server that has accepted writes.
        var reason = new Reason(ReasonId.PauseReleaseToOtherPrimary, new Facts { Node = other });
        return new ReleaseLock(Lsn.Unknown, view.Settings.LoopWait, reason);
    }

    private static NodeName? FindOtherPrimary(NodeView view) =>
        view.Cluster?.Members.FirstOrDefault(member => member.Name != view.Self && member.IsActivePrimary)?.Name;

    private static Decision? WaitIfPaused(NodeView view)
    {
        if (!view.IsPaused())
        {
            return null;
        }

        return view.IsDcsUnavailable()
            ? new Wait(ReasonId.DcsUnavailable)
            : new Wait(new Reason(ReasonId.PauseReplica, new Facts { Node = view.LeaderName() }));
    }

    private static Decision? ReleaseIfStartingAsStandby(NodeView view)
    {
        if (!view.HoldsLock() || !view.IsStartingStandby())
        {
            return null;
        }

        // A standby leader gets its WAL from the remote primary and does not depend on the other members, so it keeps
        // the lock until primary_start_timeout expires.
        if (view.Settings.Standby is not null && view.At < GetStartDeadline(view))
        {
            return null;
        }

        // The start job has already timed out. The standby may need WAL that only the other members have, so release
        // the lock and let one of them lead.
        return new ReleaseLock(Lsn.Unknown, view.Settings.Ttl, ReasonId.LeaderStillStartingAsStandby);
    }

    private static Decision? FailOverAfterStartTimeout(NodeView view)
    {
        var deadline = GetStartDeadline(view);
        var hasTimedOut = view.State.Server.RejectingSince is not null && view.At >= deadline;
        if (!view.HasLease() || !view.IsStartingUp() || !hasTimedOut)
        {
            return null;
        }

        var candidates = Candidates.GetFailoverTargets(view);
        var timedOut = CreateReasonWithDeadline(view, ReasonId.StartTimedOut);
        if (Candidates.PollIfStale(view, candidates, since: deadline, timedOut) is { } poll)
        {
            return poll;
        }

        return Candidates.GetPeersAbleToTakeOver(view, candidates, Lsn.Unknown).IsEmpty
            ? new Wait(CreateReasonWithDeadline(view, ReasonId.StartTimedOutWithoutCandidate))
            : new Fence(view.At, timedOut, FenceCause.StartTimedOut);
    }

    private static Decision? WaitForLeaderStartup(NodeView view) =>
        view.HasLease() && view.IsStartingUp()
            ? new Wait(CreateReasonWithDeadline(view, ReasonId.StartingAsPrimary))
            : null;

    private static Decision? WaitForReplicaStartup(NodeView view) =>
        view.IsStartingUp() ? new Wait(ReasonId.StartingAsReplica) : null;

    private static Decision? WaitForResponse(NodeView view)
    {
        var error = (view.Postgres.Sql as SqlReading.Unknown)?.Detail ?? "";
        return new Wait(new Reason(ReasonId.ServerNotResponding, new Facts { RawError = error }));
    }

    private static Instant GetStartDeadline(NodeView view) =>
        (view.State.Server.RejectingSince ?? view.At) + view.Settings.PrimaryStartTimeout;

    private static Reason CreateReasonWithDeadline(NodeView view, ReasonId reasonId) =>
        new(reasonId, new Facts { Remaining = GetStartDeadline(view) - view.At, Deadline = GetStartDeadline(view) });
}
