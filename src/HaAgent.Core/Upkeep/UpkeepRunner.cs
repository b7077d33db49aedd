using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Upkeep;

/// <summary>
/// Runs the due housekeeping tasks in the background, one round at a time, without blocking the loop.
/// </summary>
internal sealed class UpkeepRunner(
    IDcs dcs,
    IPostgresServer postgres,
    IPeers peers,
    Announcer announcer,
    LoopServices loop
)
{
    private static readonly TimeSpan CheckpointLimit = TimeSpan.FromMinutes(30);

    /// <summary>The backoff for a failed task, which would otherwise be due again immediately.</summary>
    private static readonly TimeSpan FailurePause = TimeSpan.FromSeconds(1);

    /// <summary>The backoff after a failure that may be permanent, such as a missing etcd permission.</summary>
    private static readonly TimeSpan RefusalPause = TimeSpan.FromMinutes(1);

    /// <summary>How often to check a paused replay. A pause by the operator may last for days.</summary>
    private static readonly TimeSpan PausedReplayPause = TimeSpan.FromSeconds(30);

    private readonly HistoryKeeper _history = new(dcs, postgres);
    private readonly Dictionary<string, Instant> _notBefore = new(StringComparer.Ordinal);
    private bool _running;

    /// <summary>Starts a round unless one is running. Tasks that are skipped remain due for the next round.</summary>
    /// <returns>False if a round is already running.</returns>
    public bool Start(NodeView v, ImmutableArray<Duty> duties)
    {
        if (_running)
        {
            return false;
        }

        duties = duties.RemoveAll(duty => _notBefore.TryGetValue(duty.Name, out var at) && v.At < at);
        if (!duties.IsEmpty)
        {
            _running = true;
            loop.Background.Run(RunAsync(v, duties));
        }

        return true;
    }

    private async Task RunAsync(NodeView v, ImmutableArray<Duty> duties)
    {
        try
        {
            foreach (var duty in duties)
            {
                if (!await loop.Faults.RunAsync(duty.Name, () => DoWithTimeoutAsync(v, duty)))
                {
                    RetryAfter(duty, loop.Faults.Backoff(duty.Name));
                }
            }
        }
        finally
        {
            _running = false;
        }

        loop.Node.Wake();
    }

    /// <summary>
    /// Returns the time limit of one task. The member's session is renewed in the same round, so it must survive a
    /// hanging server or disk. With this limit, two tasks can time out before the session expires.
    /// </summary>
    internal static TimeSpan Longest(HaSettings settings) => (settings.Ttl - settings.LoopWait) / 2;

    private async Task DoWithTimeoutAsync(NodeView v, Duty duty)
    {
        var timeout = Longest(v.Settings);
        using var timeoutSource = new CancellationTokenSource(timeout, loop.Clock);
        try
        {
            await Do(v, duty, timeoutSource.Token);
        }
        catch (OperationCanceledException) when (timeoutSource.IsCancellationRequested)
        {
            Failed(duty, $"took longer than {timeout.TotalSeconds} s");
        }
    }

    private async Task Do(NodeView v, Duty duty, CancellationToken limit)
    {
        var budget = Instant.Now(loop.Clock) + v.Settings.RetryTimeout;
        switch (duty)
        {
            case Duty.WriteMember member:
                await WriteMemberAsync(v, member, budget, limit);
                break;
            case Duty.KeepSession:
                Report(duty, await dcs.KeepSessionAsync(budget, limit));
                loop.Node.Apply(new SessionKept(v.At));
                break;
            case Duty.WriteStatus status:
                Report(duty, await dcs.WriteAsync(DcsRecord.Status, status.Json, expected: null, budget, limit));
                loop.Node.Apply(new StatusWritten(v.At));
                break;
            case Duty.WriteFailsafe failsafe:
                await WriteFailsafeAsync(failsafe, budget, limit);
                break;
            case Duty.WriteHistory history:
                await WriteHistoryAsync(v, history, budget, limit);
                break;
            case Duty.RepairRecreatedSlots repair:
                Report(duty, await dcs.WriteAsync(DcsRecord.RecreatedSlots, repair.Json, repair.Over, budget, limit));
                break;
            case Duty.Apply apply:
                await ApplyConfigurationAsync(v, apply, limit);
                break;
            case Duty.ChangeSlots slots:
                Report(duty, await postgres.ChangeSlotsAsync(slots.Changes, limit));
                loop.Node.Apply(new SlotsChanged(v.At));
                postgres.ProbeSoon();
                break;
            case Duty.Checkpoint:
                // A checkpoint can take long, so it runs outside the round.
                loop.Node.Apply(new CheckpointBegun());
                loop.Background.Run(CheckpointAsync(duty));
                break;
            case Duty.ResumeReplay:
                _notBefore[duty.Name] = Instant.Now(loop.Clock) + PausedReplayPause;
                Report(duty, await postgres.ResumeReplayAsync(limit));
                postgres.ProbeSoon();
                break;
            case Duty.WarmUp warmUp:
                peers.WarmUp(warmUp.Peers);
                loop.Node.Apply(new ConnectionsOpened(warmUp.Request));
                break;
        }
    }

    private async Task WriteMemberAsync(NodeView v, Duty.WriteMember duty, Instant budget, CancellationToken limit)
    {
        var outcome = await dcs.WriteMemberAsync(duty.Json, budget, limit);
        Report(duty, outcome);
        loop.Node.Apply(
            new MemberRecordWritten(duty.Json, outcome == WriteOutcome.Written, v.State.Leadership.StoreTiming, v.At)
        );
    }

    private async Task WriteFailsafeAsync(Duty.WriteFailsafe duty, Instant budget, CancellationToken limit)
    {
        loop.Node.Apply(new FailsafeBeingListed());
        var outcome = await dcs.WriteWhileLeadingAsync(DcsRecord.Failsafe, duty.Json, duty.Over, budget, limit);
        Report(duty, outcome);
        loop.Node.Apply(new FailsafeListed(outcome == WriteOutcome.Written ? duty.Members : null));
    }

    private async Task WriteHistoryAsync(NodeView v, Duty.WriteHistory duty, Instant budget, CancellationToken limit)
    {
        var (history, timelines) = await _history.WriteAsync(v, duty, budget, limit);
        Report(duty, history);
        if (timelines != WriteOutcome.Written)
        {
            Failed(duty, $"could not record the used timeline IDs ({timelines})", RefusalPause);
        }
    }

    private async Task ApplyConfigurationAsync(NodeView v, Duty.Apply duty, CancellationToken limit)
    {
        var previous = loop.Node.State.Server.Applied;
        loop.Node.Apply(new ConfigurationBegun());
        var result = await postgres.ApplyAsync(duty.Plan, limit);
        Report(duty, new StepResult(result.Done, result.Detail, Took: default));
        loop.Node.Apply(new ConfigurationApplied(duty.Applied, result, v.Settings.Reloads, Instant.Now(loop.Clock)));
        if (result.Reloaded)
        {
            announcer.Reloaded(previous, duty.Applied);
        }
    }

    private async Task CheckpointAsync(Duty duty)
    {
        var done = await loop.Faults.EvaluateAsync(
            duty.Name,
            () => postgres.CheckpointAsync(CheckpointLimit, CancellationToken.None),
            StepResult.InternalError
        );
        await loop.Faults.BackOffAsync(duty.Name);
        Report(duty, done);
        loop.Node.Report(new CheckpointEnded(done.Done));
    }

    private void Report(Duty duty, WriteOutcome outcome)
    {
        if (outcome != WriteOutcome.Written)
        {
            Failed(duty, outcome.ToString());
        }
    }

    private void Report(Duty duty, StepResult result)
    {
        if (!result.Done)
        {
            Failed(duty, result.Detail);
        }
    }

    private void Failed(Duty duty, string detail) => Failed(duty, detail, FailurePause);

    private void Failed(Duty duty, string detail, TimeSpan pause)
    {
        UpkeepLog.UpkeepFailed(loop.Logger, duty.Name, detail);
        RetryAfter(duty, pause);
    }

    private void RetryAfter(Duty duty, TimeSpan pause)
    {
        _notBefore[duty.Name] = Instant.Now(loop.Clock) + pause;
        loop.Background.Run(TryAgainAsync(pause));
    }

    private async Task TryAgainAsync(TimeSpan pause)
    {
        await Task.Delay(pause, loop.Clock);
        loop.Node.Wake();
    }
}
