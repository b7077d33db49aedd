using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Failsafe;
using HaAgent.Core.Rules.Handover;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.WriteFaults;

/// <summary>
/// Rules for a server that hangs or cannot take writes. They also apply while a job is running, because the same fault
/// usually blocks the job.
/// </summary>
/// <remarks>
/// The lease shows only that the agent is alive, and a hung server or a full disk leaves the agent healthy.
/// </remarks>
internal static class WriteFaultRules
{
    /// <summary>
    /// How long a server may hang before its shutdown is escalated to SIGKILL, unless <c>unwritable_timeout</c> is
    /// shorter. A manual failover does not wait.
    /// </summary>
    private static readonly TimeSpan HungShutdownTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The time for fencing a server that does not hang, and so may still shut down cleanly.</summary>
    private static readonly TimeSpan CleanFenceTime = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan KillInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long killed processes may take to exit. With large <c>shared_buffers</c>, the kernel needs seconds to free
    /// their memory.
    /// </summary>
    private static readonly TimeSpan ExitGrace = TimeSpan.FromSeconds(5);

    /// <summary>Replaces <see cref="ExitGrace"/> if the processes are probably blocked on the disk.</summary>
    private static readonly TimeSpan ExitGraceOnHungDisk = TimeSpan.FromSeconds(1);

    public static readonly ImmutableArray<Rule> All =
    [
        new("K10", "Release the leader lock if PostgreSQL was killed but its processes cannot exit.", ReleaseIfKilled),
        new(
            "K15",
            "Release the leader lock if a start is blocked on the disk; for a primary, only after the lease has expired.",
            ReleaseIfStartIsBlocked
        ),
        new("K20", "Wait for killed processes to exit, unless the agent has been asked to exit.", WaitIfKilled),
        new("K30", "Kill PostgreSQL if it hangs while it is being stopped.", KillIfShutdownHangs),
        new(
            "K35",
            "After a server that could not take writes has stopped, send the candidates the WAL that they lack.",
            SendMissingWal
        ),
        new(
            "K40",
            "Release the leader lock after a server that could not take writes has stopped, if a healthy member can take over and a restart would not keep more commits or slots.",
            ReleaseAfterStop
        ),
        Rule.Automatic(
            "K50",
            "Stop a server whose fault persists, in order to fail over to a healthy member or to restart it in place.",
            StopFaultyServer
        ),
    ];

    public static readonly Rule Report = new(
        "K90",
        "Report that the server cannot take writes, and why there is no failover yet.",
        ReportFault
    );

    /// <summary>
    /// Returns whether this leader must let its write authority expire: it is stepping down, but a job that could still
    /// start a primary is blocked on the disk, so releasing the lock early would be unsafe.
    /// </summary>
    public static bool MustLetLeaseExpire(NodeView view) =>
        (view.State.WriteHealth.SteppingDownSince is not null || view.IsKilled())
        && view.Job is { Spec.MakesWritable: true };

    /// <summary>Returns whether a server that is being stopped has hung for too long to wait for its exit.</summary>
    public static bool IsShutdownHung(NodeView view)
    {
        var health = view.State.WriteHealth;
        return health.Fault.IsHang()
            && (health.FailingFor >= HungShutdownTimeout || health.FailingFor >= view.Settings.UnwritableTimeout);
    }

    private static Decision? ReleaseIfKilled(NodeView view)
    {
        if (!view.IsKilled() || !HasLockToRelease(view) || view.Job?.Spec is JobSpec.StartPrimary)
        {
            return null;
        }

        // This release checks no candidate and sends no WAL, so first give the processes time to exit.
        var health = view.State.WriteHealth;
        var grace = health.Fault == WriteFault.DiskHung ? ExitGraceOnHungDisk : ExitGrace;
        if (view.HasLease() && health.AwaitingExitSince + grace is { } graceEnd && view.At < graceEnd)
        {
            return new Wait(ReasonId.KilledProcessesRemain, graceEnd);
        }

        return RefuseSwitchover(view) ?? Release(view, ReasonId.KilledProcessesRemain);
    }

    private static Decision? ReleaseIfStartIsBlocked(NodeView view)
    {
        // The leader key does not expire by itself, because its lease is still renewed for the member key.
        var hasLeaseExpired = MustLetLeaseExpire(view) && !view.HasLease() && !view.MayBeWritable();

        // A blocked start as a standby cannot produce a primary, so the lease need not expire first.
        var health = view.State.WriteHealth;
        var isLeavingHungDisk = health.SteppingDownSince is not null && health.Fault == WriteFault.DiskHung;
        var isStandbyStartBlocked = isLeavingHungDisk && view.Job?.Spec is JobSpec.StartReplica && !view.IsRunning();
        return (hasLeaseExpired || isStandbyStartBlocked) && HasLockToRelease(view)
            ? Release(view, ReasonId.SteppedDown)
            : null;
    }

    private static Decision? WaitIfKilled(NodeView view)
    {
        // A server that has just been killed during a job normally exits at once, and the job then ends.
        var isWaitingForJob = view.Job is not null && !view.State.WriteHealth.HasFault;
        if (!view.IsKilled() || isWaitingForJob)
        {
            return null;
        }

        return view.State.IsShutdownRequested && view.Job is not { Spec.MakesWritable: true }
            ? new Exit(0, StopFirst: false, ReasonId.KilledProcessesRemain)
            : new Wait(ReasonId.KilledProcessesRemain);
    }

    private static Decision? KillIfShutdownHangs(NodeView view)
    {
        var health = view.State.WriteHealth;
        if (view.Job is not { Spec.StopsServer: true } job || !view.IsRunning() || !health.Fault.IsHang())
        {
            return null;
        }

        var isOverdue = job.Spec is JobSpec.StopForHandover { IsManualFailover: true } || IsShutdownHung(view);
        var wasJustKilled = view.IsWithin(KillInterval, health.KilledAt);
        return isOverdue && !wasJustKilled
            ? new KillServer(StepDownPolicy.CreateReason(view, ReasonId.ShutdownHangs))
            : null;
    }

    private static Decision? SendMissingWal(NodeView view)
    {
        if (!IsHandingOverAfterStop(view))
        {
            return null;
        }

        if (view.Directory() is { WalEnd: null })
        {
            return new Wait(ReasonId.SteppingDown);
        }

        var peers = GetCandidates(view);
        var since = MissingWal.GetPollStart(view);
        if (Candidates.PollIfStale(view, peers, since, ReasonId.WriteFaultPollingCandidates) is { } poll)
        {
            return poll;
        }

        return MissingWal.SendBeforeRelease(view, peers);
    }

    private static Decision? ReleaseAfterStop(NodeView view)
    {
        if (!IsHandingOverAfterStop(view))
        {
            return null;
        }

        var peers = GetCandidates(view);
        var finalLsn = MissingWal.GetConfirmedLsn(view);
        if (!finalLsn.IsKnown && RefuseSwitchover(view) is { } refusal)
        {
            return refusal;
        }

        if (!MayReleaseAfterStop(view, peers, isWalConfirmed: finalLsn.IsKnown))
        {
            return null;
        }

        // A successor that cannot be reached may lack some WAL, and then waits one ttl for a member that has it.
        var maySuccessorWait = Candidates.GetPeersAbleToTakeOver(view, peers, Lsn.Unknown).IsEmpty;
        var abstainFor = view.Settings.LoopWait + (maySuccessorWait ? view.Settings.Ttl : TimeSpan.Zero);
        return Release(view, ReasonId.SteppedDown) with { FinalPosition = finalLsn, AbstainFor = abstainFor };
    }

    /// <summary>
    /// Clears the request of a switchover in which the disk has failed before a candidate had all WAL. A failover for
    /// that fault is then not reported as the success of the switchover.
    /// </summary>
    private static Decision? RefuseSwitchover(NodeView view)
    {
        var isUnconfirmed = view.State.Procedure is Switchover { IsFailover: false } && FaultyDisk.IsLocal(view);
        var acceptsWrites = view.State.Dcs.RefusedUntil <= view.At;
        return isUnconfirmed && acceptsWrites && SwitchoverRules.GetDueRequest(view) is { IsSwitchover: true } request
            ? new ClearFailoverRequest(request.Version, FaultyDisk.CreateRefusal(view))
            : null;
    }

    /// <param name="isWalConfirmed">Whether a candidate has all WAL of the stopped server.</param>
    private static bool MayReleaseAfterStop(NodeView view, ImmutableArray<PeerAddress> peers, bool isWalConfirmed)
    {
        // The candidate of a manual failover needs no election.
        if (view.State.Procedure is Switchover { IsFailover: true })
        {
            return !Candidates.GetPeersAbleToTakeOver(view, peers, Lsn.Unknown).IsEmpty;
        }

        // A switchover must not lose a commit. Only the fault itself may cause a failover that does.
        var isSwitchover = view.State.Procedure is Switchover;
        if (isSwitchover && !isWalConfirmed && !StepDownPolicy.IsDue(view))
        {
            return false;
        }

        if (StepDownPolicy.CanRecoverInPlace(view))
        {
            var wouldLoseSlots = !isSwitchover && SlotCopies.DescribeLoss(view) is not null;
            if (!isWalConfirmed || wouldLoseSlots)
            {
                return false;
            }
        }

        return StepDownPolicy.HasSuccessor(view, peers);
    }

    /// <summary>
    /// Returns whether the server has been stopped because of a fault, or has failed to shut down cleanly in a manual
    /// failover or on a faulty disk, and this node still holds the lock.
    /// </summary>
    private static bool IsHandingOverAfterStop(NodeView view)
    {
        var hasStopFailed =
            view.State.Procedure is Switchover { Step: SwitchoverStep.StopFailed } failed
            && (failed.IsFailover || FaultyDisk.IsLocal(view));
        var isWanted = view.State.WriteHealth.SteppingDownSince is not null || hasStopFailed;
        if (!isWanted || view.IsConfirmingSwitchover() || view.State.IsShutdownRequested)
        {
            return false;
        }

        return view.HoldsLock() && view.IsStoppedAndIdle();
    }

    private static ImmutableArray<PeerAddress> GetCandidates(NodeView view) =>
        view.State.Procedure is Switchover { IsFailover: true } failover
            ? Candidates.GetFailoverTargets(view, failover.Candidate)
            : Candidates.GetSwitchoverTargets(view);

    private static Decision? StopFaultyServer(NodeView view)
    {
        if (!StepDownPolicy.IsDue(view) || IsLeaderChangeInProgress(view))
        {
            return null;
        }

        // The server is already stopped, and fencing would cancel the transfer and lose the rest of the WAL. A transfer
        // that stalls ends by itself, unless it is blocked on the disk.
        if (
            view.Job?.Spec is JobSpec.SendWal
            && !view.IsRunning()
            && view.State.WriteHealth.Fault != WriteFault.DiskHung
        )
        {
            return null;
        }

        // Without the DCS the server would not be started again, and its open sessions may still be working.
        if (view.IsDcsUnavailable())
        {
            return view.HasValidAuthority() && view.MayBeWritable() ? FenceIfPromisesBlockFailover(view) : null;
        }

        if (view.State.WriteHealth.Fault == WriteFault.ShuttingDown)
        {
            return view.Job is null
                ? new StartJob(new JobSpec.StopForRestart(Checkpoint: false), ReasonId.CompletingShutdown)
                : null;
        }

        return view.HoldsLock() && !StepDownPolicy.PrefersRestart(view) ? FailOverOrRestart(view) : RestartIfHung(view);
    }

    private static Fence? RestartIfHung(NodeView view)
    {
        // Fencing cancels the job. Any other job may have done hours of work, or stops the server anyway.
        var mayCancelJob =
            view.Job?.Spec
            is null
                or JobSpec.StartPrimary
                or JobSpec.StartReplica
                or JobSpec.ReplayWal
                or JobSpec.Promote;

        // During its restart, a member with less WAL could win the election.
        var isCandidate = view.IsReplica() && view.IsLeaderless() && !view.IsLeaderlessForTtl();
        return view.State.WriteHealth.Fault.IsProcessHang() && mayCancelJob && !isCandidate
            ? new Fence(view.At, StepDownPolicy.CreateReason(view, ReasonId.RestartingHungServer), FenceCause.Hang)
            : null;
    }

    private static Decision? FailOverOrRestart(NodeView view)
    {
        var peers = Candidates.GetSwitchoverTargets(view);
        if (!Candidates.AreFresh(view, peers, since: default))
        {
            return StartPoll(view, peers);
        }

        return StepDownPolicy.HasSuccessor(view, peers) ? FenceForFailover(view) : RestartIfHung(view);
    }

    private static Decision? FenceIfPromisesBlockFailover(NodeView view)
    {
        var peers = FailsafePolicy.GetOtherMembers(view);
        if (!Candidates.AreFresh(view, peers, since: default))
        {
            return StartPoll(view, peers);
        }

        var couldTakeOver = Candidates
            .GetFreshResponses(view)
            .Any(peer => peer.Answer.IsBoundByPromise && !peer.Answer.HasWriteFault);
        return couldTakeOver ? FenceForFailover(view) : null;
    }

    // Do not wait for the poll. It is repeated for as long as the fault lasts, and would hold up the later rules.
    private static PollPeers? StartPoll(NodeView view, ImmutableArray<PeerAddress> peers) =>
        view.State.Peers.PollingSince is null
            ? new PollPeers(peers, Candidates.PollTimeout, ReasonId.WriteFaultPollingCandidates)
            : null;

    private static Fence FenceForFailover(NodeView view)
    {
        var deadline = view.State.WriteHealth.Fault.IsHang()
            ? view.At
            : Instant.Min(view.At + CleanFenceTime, view.Authority.GuardAt);
        return new Fence(deadline, StepDownPolicy.CreateReason(view, ReasonId.WriteFaultTimedOut), FenceCause.StepDown);
    }

    private static Decision? ReportFault(NodeView view) =>
        StepDownPolicy.Describe(view) is { } reason ? new Wait(reason) : null;

    /// <summary>Returns whether the leader key names this node and has not just been released.</summary>
    private static bool HasLockToRelease(NodeView view) =>
        view.HoldsLock() || (view.HasLeaderKey() && view.At >= view.State.Leadership.AbstainUntil);

    private static bool IsLeaderChangeInProgress(NodeView view) =>
        view.State.WriteHealth.SteppingDownSince is not null
        || view.State.Procedure is Switchover { Step: not SwitchoverStep.StopFailed }
        || view.State.IsShutdownRequested;

    private static ReleaseLock Release(NodeView view, ReasonId reasonId) =>
        new(Lsn.Unknown, view.Settings.LoopWait, reasonId)
        {
            IsVoluntary =
                view.State.WriteHealth.SteppingDownSince is not null && view.State.Procedure is not Switchover,
        };
}
