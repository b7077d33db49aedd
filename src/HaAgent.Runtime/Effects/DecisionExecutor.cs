using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.Rules.WriteFaults;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Promotion;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Fencing;

namespace HaAgent.Runtime.Effects;

/// <summary>Executes decisions by dispatching each one to its handler.</summary>
internal sealed class DecisionExecutor(EffectHandlers handlers, FenceEscalation fenceEscalation, LoopServices loop)
{
    /// <summary>
    /// Starts executing a decision and returns without waiting. The result arrives later as an event that wakes the
    /// event loop.
    /// </summary>
    public void Execute(NodeView view, Decision decision)
    {
        handlers.Failsafe.DeleteObsoletePromise(view.State);

        // The compiler checks that a switch expression covers every decision. It does not check a switch statement.
        Action effect = decision switch
        {
            Decision.Wait wait => () => Wait(view, wait),
            Decision.PollPeers poll => () => handlers.Peers.Start(view, poll.Peers, poll.Timeout),
            Decision.RequestFailsafe request => () => handlers.Failsafe.RequestPromises(view, request),
            Decision.StartJob start => () => StartJob(start),
            Decision.CancelJob cancel => () => handlers.Jobs.Cancel(cancel.JobId),
            Decision.RespondToPermissionRequest permission => () =>
                handlers.Jobs.RespondToPermissionRequest(permission.JobId, permission.IsGranted),
            Decision.Fence fence => () => Fence(view, fence),
            Decision.KillServer => () => KillServer(view),
            Decision.ResolveScheduledRestart schedule => () => ResolveScheduledRestart(view, schedule),
            Decision.AdmitRequest admit => () => handlers.Requests.Admit(view, admit.RequestId),
            Decision.RejectRequest rejection => () => handlers.Requests.Reject(rejection),
            Decision.Exit exit => () => Exit(view, exit),
            Decision.RenewLease renew => () => handlers.Lock.Renew(view, renew.MayCreate),
            Decision.AcquireLock acquire => () => AcquireLock(view, acquire),
            Decision.TakeOverLock takeover => () => TakeOverLock(view, takeover),
            Decision.ReclaimLock reclaim => () => handlers.Lock.Reclaim(view, reclaim.ExpectedVersion),
            Decision.CreateFirstLock => () => handlers.Lock.CreateFirstLock(view),
            Decision.ReleaseLock release => () => handlers.Lock.Release(view, release),
            Decision.CreateInitializeKey => () => handlers.Records.CreateInitialize(view),
            Decision.WriteInitializeKey write => () => handlers.Records.WriteInitialize(view, write),
            Decision.DeleteInitializeKey => () => handlers.Records.DeleteInitialize(view),
            Decision.DeleteLeaderKey delete => () => handlers.Records.DeleteLeader(view, delete.Version),
            Decision.WriteConfig write => () => handlers.Records.WriteConfig(view, write),
            Decision.ClearFailoverRequest clear => () => handlers.Records.ClearFailover(view, clear),
            Decision.ReserveTimeline reserve => () => handlers.Records.ReserveTimeline(view, reserve.Next),
            Decision.SetSwitchoverCandidate set => () => handlers.Records.SetCandidate(view, set.Candidate),
        };
        effect();
    }

    private void Wait(NodeView view, Decision.Wait wait)
    {
        if (wait.CouldHaveWon)
        {
            loop.Node.Apply(new YieldedToCandidate(view.At));
        }
    }

    private void AcquireLock(NodeView view, Decision.AcquireLock acquire)
    {
        loop.Node.Apply(new LockAttemptStarted(acquire.Origin));
        handlers.Lock.Acquire(view);
    }

    private void TakeOverLock(NodeView view, Decision.TakeOverLock takeover)
    {
        loop.Node.Apply(new LockAttemptStarted(LockOrigin.EarlyTakeover));
        handlers.Lock.TakeOver(view, takeover.Basis);
    }

    private void StartJob(Decision.StartJob start)
    {
        if (start.NewProcedure is { } procedure)
        {
            loop.Node.Apply(new ProcedureStarted(procedure));
        }

        handlers.Jobs.Start(start.Job);
    }

    private void ResolveScheduledRestart(NodeView view, Decision.ResolveScheduledRestart schedule)
    {
        loop.Node.Apply(new RestartScheduled(Plan: null));
        if (schedule.Restart)
        {
            loop.Node.Apply(
                new ProcedureStarted(Restart.Create(view, requestId: 0, view.State.ScheduledRestart?.Timeout))
            );
        }
    }

    private void KillServer(NodeView view)
    {
        if (view.Job is { Spec: JobSpec.StopForHandover })
        {
            loop.Node.Apply(new StepDownStarted(view.At));
        }

        loop.Node.Apply(new HungServerKilled(view.At));
        fenceEscalation.Kill();
    }

    private void Fence(NodeView view, Decision.Fence fence)
    {
        if (view.Job is { } job)
        {
            handlers.Jobs.Cancel(job.Id);
        }

        if (fence.Cause == FenceCause.StepDown)
        {
            loop.Node.Apply(new StepDownStarted(view.At));
        }

        if (fence.Cause is FenceCause.StepDown or FenceCause.Hang && view.State.WriteHealth.Fault.IsProcessHang())
        {
            loop.Node.Apply(new HungServerFenced(view.At, StepDownPolicy.CountRecurrences(view)));
        }

        if (fence.Cause == FenceCause.PromotionStalled)
        {
            loop.Node.Apply(new PromotionStalled());
        }

        var startFailure = fence.Cause switch
        {
            FenceCause.StartTimedOut => "the start took longer than primary_start_timeout",
            FenceCause.FailoverDuringStart => "the recovery was stopped for a manual failover",
            _ => null,
        };
        loop.Node.Apply(new FenceStarted(startFailure, view.At));
        loop.Background.Track(FenceAsync(view, fence));
    }

    private async Task FenceAsync(NodeView view, Decision.Fence fence)
    {
        // The lock is released only after fencing, so do not wait long for a checkpoint on a faulty disk, or for a
        // server that begins to hang during its shutdown.
        bool IsFaulty() =>
            view.State.WriteHealth.HasFault || WriteFaultRules.IsShutdownHung(view with { State = loop.Node.State });

        await fenceEscalation.RunAsync(fence.Deadline, CancellationToken.None, IsFaulty);
        var now = Instant.Now(loop.Clock);
        loop.Node.ApplyAndWake(new FenceEnded(IsCausedByDcsOutage(view, fence), fence.MayKeepLease, now));
    }

    private static bool IsCausedByDcsOutage(NodeView view, Decision.Fence fence)
    {
        // Fencing can begin before the agent considers the DCS unavailable, for example if a read has succeeded since
        // the last renewal of the lease.
        return view.IsDcsUnavailable() || fence.Cause == FenceCause.LeaseExpiring;
    }

    private void Exit(NodeView view, Decision.Exit exit)
    {
        var text = ReasonText.Render(view.Self, exit.Reason, view.At, view.Settings.Pause);
        if (exit.StopFirst && !view.State.IsShutdownRequested)
        {
            loop.Node.PendingExitCode = exit.Code;
            loop.Node.ApplyAndWake(new ShutdownStarted());
        }
        else
        {
            loop.Node.ExitCode = Math.Max(exit.Code, loop.Node.PendingExitCode);
        }

        if (exit.Code != 0)
        {
            EffectsLog.ExitingWithError(loop.Logger, exit.Code, text, exit.Reason.Id);
        }
        else
        {
            // If an error caused this shutdown, that error was already logged before the server was stopped.
            EffectsLog.Exiting(loop.Logger, loop.Node.PendingExitCode, text, exit.Reason.Id);
        }
    }
}
