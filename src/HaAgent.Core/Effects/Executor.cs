using System.Collections.Immutable;
using System.Diagnostics;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Pump;
using HaAgent.Core.Server;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Effects;

/// <summary>From a decision to the one effect that performs it. The only file that knows them all.</summary>
internal sealed class Executor(
    StoreEffects store,
    RequestEffects requests,
    FailsafeEffects failsafe,
    JobRunner jobs,
    IPeers peers,
    IPostgresServer postgres,
    FenceLadder ladder,
    ISettingsSource settings,
    LiveNode node,
    Background background,
    TimeProvider clock,
    ILogger logger
)
{
    /// <summary>Begins the effect. Nothing is awaited: what it brings is an event, and wakes the loop.</summary>
    public void Perform(NodeView v, Decision decision)
    {
        failsafe.Follow(v.State);
        switch (decision)
        {
            case Decision.Wait:
                break;
            case Decision.RenewLease renew:
                store.Renew(v, renew.MayCreate);
                break;
            case Decision.RaceForLease race:
                node.Apply(new LockSought(race.Origin));
                store.Acquire(v);
                break;
            case Decision.ReclaimLease reclaim:
                store.Reclaim(v, reclaim.Over);
                break;
            case Decision.TakeLease:
                store.Take(v);
                break;
            case Decision.ReleaseLease release:
                store.Release(v, release);
                break;
            case Decision.CreateInitialize:
                store.CreateInitialize(v);
                break;
            case Decision.WriteInitialize write:
                store.WriteInitialize(v, write);
                break;
            case Decision.DeleteInitialize:
                store.DeleteInitialize(v);
                break;
            case Decision.WriteConfig write:
                store.WriteConfig(v, write, settings.DynamicJson);
                break;
            case Decision.ClearFailover clear:
                store.ClearFailover(v, clear);
                break;
            case Decision.ReserveTimeline reserve:
                store.ReserveTimeline(v, reserve.Next);
                break;
            case Decision.AskPeers ask:
                Ask(v, ask.Peers, ask.Timeout);
                break;
            case Decision.AskConsent ask:
                failsafe.Ask(v, ask);
                break;
            case Decision.StartJob start:
                if (start.Begins is { } operation)
                {
                    node.Apply(new OperationBegan(operation));
                }

                jobs.Start(start.Job);
                break;
            case Decision.CancelJob cancel:
                jobs.Cancel(cancel.JobId);
                break;
            case Decision.AnswerPermit permit:
                jobs.AnswerPermit(permit.JobId, permit.Granted);
                break;
            case Decision.Fence fence:
                Fence(v, fence);
                break;
            case Decision.NameCandidate named:
                store.NameCandidate(v, named.Candidate);
                break;
            case Decision.BeginScheduledSwitchover:
                store.BeginScheduled(v);
                break;
            case Decision.EndSchedule schedule:
                node.Apply(new RestartScheduled(Plan: null));
                if (schedule.Restart)
                {
                    node.Apply(new OperationBegan(Restart.Of(v, requestId: 0, v.State.ScheduledRestart?.Timeout)));
                }

                break;
            case Decision.Admit admit:
                requests.Admit(v, admit.RequestId);
                break;
            case Decision.Refuse refuse:
                requests.Refuse(refuse);
                break;
            case Decision.Exit exit:
                Exit(v, exit);
                break;
            default:
                throw new UnreachableException();
        }
    }

    private void Ask(NodeView v, ImmutableArray<PeerAddress> asked, TimeSpan timeout)
    {
        node.Apply(new PeersAsked(v.At));
        background.Run(AskAsync(asked, timeout));
    }

    /// <summary>Each answer counts as soon as it is there: one silent peer must not make the others' answers old.</summary>
    private async Task AskAsync(ImmutableArray<PeerAddress> asked, TimeSpan timeout)
    {
        // The own position belongs to the round as much as the others' do.
        var own = background.Faults.RunAsync("a probe of PostgreSQL", () =>
            postgres.ProbeAsync(Instant.Now(clock) + timeout, CancellationToken.None)
        );
        await Task.WhenAll([own, .. asked.Select(peer => AskOneAsync(peer, timeout))]);
        node.Report(new PeersHeard());
    }

    private async Task AskOneAsync(PeerAddress peer, TimeSpan timeout)
    {
        // After an exception nothing is known about the member, as after a timeout.
        var unknown = new PeerReading(peer.Name, Instant.Now(clock), new PeerAnswer.Unreachable(PeerSilence.TimedOut));
        var readings = await background.Faults.EvaluateAsync(
            "a poll of the members",
            () => peers.AskAsync([peer], timeout, CancellationToken.None),
            [unknown]
        );
        foreach (var reading in readings)
        {
            EffectsLog.Answer(
                logger,
                reading.Name,
                reading.Answer is PeerAnswer.Answered answered
                    ? $"{(answered.InRecovery ? "in recovery" : "primary")} at {answered.Timeline}:{answered.Position}, {answered.State}"
                    : ((PeerAnswer.Unreachable)reading.Answer).Why.ToString()
            );
            node.Report(new PeerAnswered(reading));
        }
    }

    private void Fence(NodeView v, Decision.Fence fence)
    {
        if (v.Job is { } job)
        {
            jobs.Cancel(job.Id);
        }

        var timedOut = fence.Reason.Id == ReasonId.StartTimedOut;

        // A lease that merely runs short may be renewed meanwhile and serve what comes after. One that was seen to be lost may not.
        var mayKeep = timedOut || fence.Reason.Id == ReasonId.AuthorityNearlyRanOut;
        node.Apply(new FenceBegun(timedOut, v.At));
        background.Run(FenceAsync(v, fence.Deadline, mayKeep));
    }

    private async Task FenceAsync(NodeView v, Instant deadline, bool mayKeep)
    {
        await ladder.RunAsync(deadline, CancellationToken.None);
        node.Report(new FenceEnded(v.StoreIsSilent(), mayKeep, Instant.Now(clock)));
    }

    private void Exit(NodeView v, Decision.Exit exit)
    {
        var text = ReasonText.Render(v.Self, exit.Reason, v.Settings.Pause);
        if (exit.StopFirst && !v.State.ShutdownRequested)
        {
            node.EndingCode = exit.Code;
            node.Report(new EndBegun());
        }
        else
        {
            node.ExitCode = Math.Max(exit.Code, node.EndingCode);
        }

        if (exit.Code != 0)
        {
            EffectsLog.GivingUp(logger, exit.Code, text, exit.Reason.Id);
        }
        else
        {
            EffectsLog.Ending(logger, node.EndingCode, text, exit.Reason.Id); // why it gives up was told before the server was stopped
        }
    }
}
