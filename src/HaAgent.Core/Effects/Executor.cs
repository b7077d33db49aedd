using System.Diagnostics;
using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;

namespace HaAgent.Core.Effects;

/// <summary>Executes decisions by dispatching each one to its handler.</summary>
internal sealed class Executor(EffectHandlers handlers, FenceLadder ladder, ISettingsSource settings, LoopServices loop)
{
    /// <summary>
    /// Starts executing a decision and returns. The result arrives later as an event that wakes the loop.
    /// </summary>
    public void Perform(NodeView v, Decision decision)
    {
        handlers.Failsafe.Follow(v.State);
        switch (decision)
        {
            case Decision.Wait:
                break;
            case Decision.AskPeers poll:
                handlers.Peers.Start(v, poll.Peers, poll.Timeout);
                break;
            case Decision.AskConsent request:
                handlers.Failsafe.Ask(v, request);
                break;
            case Decision.StartJob start:
                StartJob(start);
                break;
            case Decision.CancelJob cancel:
                handlers.Jobs.Cancel(cancel.JobId);
                break;
            case Decision.AnswerPermit permission:
                handlers.Jobs.AnswerPermit(permission.JobId, permission.Granted);
                break;
            case Decision.Fence fence:
                Fence(v, fence);
                break;
            case Decision.EndSchedule schedule:
                EndSchedule(v, schedule);
                break;
            case Decision.Admit admit:
                handlers.Requests.Admit(v, admit.RequestId);
                break;
            case Decision.Refuse refuse:
                handlers.Requests.Refuse(refuse);
                break;
            case Decision.Exit exit:
                Exit(v, exit);
                break;
            default:
                SendDcsRequest(v, decision);
                break;
        }
    }

    private void SendDcsRequest(NodeView v, Decision decision)
    {
        var dcs = handlers.Dcs;
        switch (decision)
        {
            case Decision.RenewLease renew:
                dcs.Renew(v, renew.MayCreate);
                break;
            case Decision.RaceForLease acquire:
                loop.Node.Apply(new LockSought(acquire.Origin));
                dcs.Acquire(v);
                break;
            case Decision.ReclaimLease reclaim:
                dcs.Reclaim(v, reclaim.Over);
                break;
            case Decision.TakeLease:
                dcs.Take(v);
                break;
            case Decision.ReleaseLease release:
                dcs.Release(v, release);
                break;
            case Decision.CreateInitialize:
                dcs.CreateInitialize(v);
                break;
            case Decision.WriteInitialize write:
                dcs.WriteInitialize(v, write);
                break;
            case Decision.DeleteInitialize:
                dcs.DeleteInitialize(v);
                break;
            case Decision.WriteConfig write:
                dcs.WriteConfig(v, write, settings.DynamicJson);
                break;
            case Decision.ClearFailover clear:
                dcs.ClearFailover(v, clear);
                break;
            case Decision.ReserveTimeline reserve:
                dcs.ReserveTimeline(v, reserve.Next);
                break;
            case Decision.NameCandidate named:
                dcs.NameCandidate(v, named.Candidate);
                break;
            case Decision.BeginScheduledSwitchover:
                dcs.BeginScheduled(v);
                break;
            default:
                throw new UnreachableException();
        }
    }

    private void StartJob(Decision.StartJob start)
    {
        if (start.Begins is { } operation)
        {
            loop.Node.Apply(new OperationBegan(operation));
        }

        handlers.Jobs.Start(start.Job);
    }

    private void EndSchedule(NodeView v, Decision.EndSchedule schedule)
    {
        loop.Node.Apply(new RestartScheduled(Plan: null));
        if (schedule.Restart)
        {
            loop.Node.Apply(new OperationBegan(Restart.Of(v, requestId: 0, v.State.ScheduledRestart?.Timeout)));
        }
    }

    private void Fence(NodeView v, Decision.Fence fence)
    {
        if (v.Job is { } job)
        {
            handlers.Jobs.Cancel(job.Id);
        }

        var timedOut = fence.Reason.Id == ReasonId.StartTimedOut;

        // A lease that is only close to expiry may still be renewed and reused. A lost lease may not.
        var mayKeep = timedOut || fence.Reason.Id == ReasonId.AuthorityNearlyRanOut;
        loop.Node.Apply(new FenceBegun(timedOut, v.At));
        loop.Background.Run(FenceAsync(v, fence.Deadline, mayKeep));
    }

    private async Task FenceAsync(NodeView v, Instant deadline, bool mayKeep)
    {
        await ladder.RunAsync(deadline, CancellationToken.None);
        loop.Node.Report(new FenceEnded(v.StoreIsSilent(), mayKeep, Instant.Now(loop.Clock)));
    }

    private void Exit(NodeView v, Decision.Exit exit)
    {
        var text = ReasonText.Render(v.Self, exit.Reason, v.Settings.Pause);
        if (exit.StopFirst && !v.State.ShutdownRequested)
        {
            loop.Node.EndingCode = exit.Code;
            loop.Node.Report(new EndBegun());
        }
        else
        {
            loop.Node.ExitCode = Math.Max(exit.Code, loop.Node.EndingCode);
        }

        if (exit.Code != 0)
        {
            EffectsLog.GivingUp(loop.Logger, exit.Code, text, exit.Reason.Id);
        }
        else
        {
            // If the exit is due to an error, that error was logged before the server was stopped.
            EffectsLog.Ending(loop.Logger, loop.Node.EndingCode, text, exit.Reason.Id);
        }
    }
}
