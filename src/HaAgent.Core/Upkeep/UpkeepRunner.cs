using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Upkeep;

/// <summary>Does the upkeep that is due, beside the turns and never in their way: one round at a time.</summary>
internal sealed class UpkeepRunner(
    IDcs dcs,
    IPostgresServer postgres,
    IPeers peers,
    Announcer announcer,
    LiveNode node,
    Background background,
    TimeProvider clock,
    ILogger logger
)
{
    private static readonly TimeSpan CheckpointLimit = TimeSpan.FromMinutes(30);

    /// <summary>A duty that failed is due again at once; what refuses it is not helped by a storm.</summary>
    private static readonly TimeSpan FailurePause = TimeSpan.FromSeconds(1);

    /// <summary>After what may be refused for good, such as a key that the user of etcd may not write.</summary>
    private static readonly TimeSpan RefusalPause = TimeSpan.FromMinutes(1);

    /// <summary>An operator's pause of replay may last for days; whether it is one is looked up so often.</summary>
    private static readonly TimeSpan PausedReplayPause = TimeSpan.FromSeconds(30);

    private readonly HistoryKeeper _history = new(dcs, postgres);
    private readonly Dictionary<string, Instant> _notBefore = new(StringComparer.Ordinal);
    private bool _running;

    /// <summary>Begins a round unless one is under way; what that one missed is due again in the next.</summary>
    /// <returns>False when one is under way.</returns>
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
            background.Run(RunAsync(v, duties));
        }

        return true;
    }

    private async Task RunAsync(NodeView v, ImmutableArray<Duty> duties)
    {
        try
        {
            foreach (var duty in duties)
            {
                if (!await background.Faults.RunAsync(duty.Name, () => DoWithTimeoutAsync(v, duty)))
                {
                    RetryAfter(duty, background.Faults.Backoff(duty.Name));
                }
            }
        }
        finally
        {
            _running = false;
        }

        node.Wake();
    }

    /// <summary>
    /// A server or a disk that hangs must not cost the member its session, which is kept alive in the same round, once in each
    /// <c>loop_wait</c>: two duties may use up their time, and the session still lives.
    /// </summary>
    internal static TimeSpan Longest(HaSettings settings) => (settings.Ttl - settings.LoopWait) / 2;

    private async Task DoWithTimeoutAsync(NodeView v, Duty duty)
    {
        var longest = Longest(v.Settings);
        using var limit = new CancellationTokenSource(longest, clock);
        try
        {
            await Do(v, duty, limit.Token);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            Failed(duty, $"took longer than {longest.TotalSeconds} s");
        }
    }

    private async Task Do(NodeView v, Duty duty, CancellationToken limit)
    {
        var budget = Instant.Now(clock) + v.Settings.RetryTimeout;
        switch (duty)
        {
            case Duty.WriteMember member:
                var written = await dcs.WriteMemberAsync(member.Json, budget, limit);
                Report(duty, written);
                node.Apply(
                    new MemberRecordWritten(
                        member.Json,
                        written == WriteOutcome.Written,
                        v.State.Leadership.StoreTiming,
                        v.At
                    )
                );
                break;
            case Duty.KeepSession:
                Report(duty, await dcs.KeepSessionAsync(budget, limit));
                node.Apply(new SessionKept(v.At));
                break;
            case Duty.WriteStatus status:
                Report(duty, await dcs.WriteAsync(DcsRecord.Status, status.Json, null, budget, limit));
                node.Apply(new StatusWritten(v.At));
                break;
            case Duty.WriteFailsafe failsafe:
                node.Apply(new FailsafeBeingListed());
                var listed = await dcs.WriteWhileLeadingAsync(
                    DcsRecord.Failsafe,
                    failsafe.Json,
                    failsafe.Over,
                    budget,
                    limit
                );
                Report(duty, listed);
                node.Apply(new FailsafeListed(listed == WriteOutcome.Written ? failsafe.Members : null));
                break;
            case Duty.WriteHistory history:
                var (lines, numbers) = await _history.WriteAsync(v, history, budget, limit);
                Report(duty, lines);
                if (numbers != WriteOutcome.Written)
                {
                    Failed(duty, $"which timeline numbers are taken could not be noted ({numbers})", RefusalPause);
                }

                break;
            case Duty.RepairRecreatedSlots repair:
                Report(duty, await dcs.WriteAsync(DcsRecord.RecreatedSlots, repair.Json, repair.Over, budget, limit));
                break;
            case Duty.Apply apply:
                var before = node.State.Server.Applied;
                node.Apply(new ConfigurationBegun());
                var applied = await postgres.ApplyAsync(apply.Plan, limit);
                Report(duty, new StepResult(applied.Done, applied.Detail, default));
                node.Apply(new ConfigurationApplied(apply.Applied, applied, v.Settings.Reloads, Instant.Now(clock)));
                if (applied.Reloaded)
                {
                    announcer.Reloaded(before, apply.Applied);
                }

                break;
            case Duty.ChangeSlots slots:
                Report(duty, await postgres.ChangeSlotsAsync(slots.Changes, limit));
                node.Apply(new SlotsChanged(v.At));
                postgres.ProbeSoon();
                break;
            case Duty.Checkpoint:
                // Takes as long as it takes, beside everything else.
                node.Apply(new CheckpointBegun());
                background.Run(CheckpointAsync(duty));
                break;
            case Duty.ResumeReplay:
                _notBefore[duty.Name] = Instant.Now(clock) + PausedReplayPause;
                Report(duty, await postgres.ResumeReplayAsync(limit));
                postgres.ProbeSoon();
                break;
            case Duty.WarmUp warmUp:
                peers.WarmUp(warmUp.Peers);
                node.Apply(new ConnectionsOpened(warmUp.Request));
                break;
        }
    }

    private async Task CheckpointAsync(Duty duty)
    {
        var done = await background.Faults.EvaluateAsync(
            duty.Name,
            () => postgres.CheckpointAsync(CheckpointLimit, CancellationToken.None),
            StepResult.InternalError
        );
        await background.Faults.BackOffAsync(duty.Name);
        Report(duty, done);
        node.Report(new CheckpointEnded(done.Done));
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
        UpkeepLog.UpkeepFailed(logger, duty.Name, detail);
        RetryAfter(duty, pause);
    }

    private void RetryAfter(Duty duty, TimeSpan pause)
    {
        _notBefore[duty.Name] = Instant.Now(clock) + pause;
        background.Run(TryAgainAsync(pause));
    }

    private async Task TryAgainAsync(TimeSpan pause)
    {
        await Task.Delay(pause, clock);
        node.Wake();
    }
}
