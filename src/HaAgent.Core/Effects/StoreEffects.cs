using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Pump;
using HaAgent.Core.Upkeep;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Effects;

/// <summary>Decisions that ask something of the store. None is awaited by the turn: the answer is an event, and wakes the loop.</summary>
internal sealed class StoreEffects(
    IDcs dcs,
    HistoryKeeper history,
    LiveNode node,
    Background background,
    StallMeter stall,
    Func<bool> arm,
    TimeProvider clock,
    ILogger logger
)
{
    /// <summary>A race is decided by answers that are true for moments: what could not be sent by then is decided anew.</summary>
    private static readonly TimeSpan LongestRace = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan RecordPause = TimeSpan.FromMilliseconds(500);

    private Instant Now => Instant.Now(clock);

    public void Renew(NodeView v, bool mayCreate)
    {
        var sent = Now;
        stall.Sent(v.State.Leadership.RenewAt, sent, v.State.Leadership.Authority);

        // Under pause nothing is fenced: a lease that is over there must not leave every later renewal without time to be asked.
        var limit =
            v.MayBeWritable() && v.State.Leadership.Authority is not NodeAuthority.None
                ? Instant.Min(Budget(v), v.Authority.FenceAt)
                : Budget(v);
        Ask(v, StoreRequest.Renewing, stop => RenewAsync(sent, mayCreate, limit, stop));
    }

    public void Acquire(NodeView v) =>
        Ask(
            v,
            StoreRequest.Acquiring,
            stop => dcs.AcquireAsync(Instant.Min(Budget(v), v.At + LongestRace), stop),
            request => AfterAcquire(v, request)
        );

    public void Reclaim(NodeView v, DcsVersion over)
    {
        var limit = Instant.Min(Budget(v), v.State.Leadership.ReclaimUntil ?? v.At);
        Ask(v, StoreRequest.Acquiring, stop => dcs.ReclaimAsync(over, limit, stop));
    }

    /// <summary>
    /// With the first leader key others may copy this primary and lead after it, whether or not its answer comes: so the bootstrap's right
    /// gets an end, and the guard is told, before the request leaves. From there on it is a primary like one that was found running.
    /// </summary>
    public void Take(NodeView v)
    {
        var ttl =
            v.State.Leadership.StoreTiming is { } timing && timing.Ttl < v.Settings.Ttl ? timing.Ttl : v.Settings.Ttl;
        node.Apply(new FirstKeyAsked(LeaseTimes.From(Now, ttl).GuardAt));
        if (arm())
        {
            Ask(v, StoreRequest.Taking, stop => dcs.TakeAsync(Budget(v), stop));
        }
    }

    public void Release(NodeView v, Decision.ReleaseLease release)
    {
        // Before the request leaves: its effect may be there without an answer, and another leads (S1).
        node.Apply(new KeyBeingReleased());
        background.Run(ReleaseAsync(v, release));
    }

    public void CreateInitialize(NodeView v) => Record("initialize", async () =>
        {
            var outcome = await dcs.CreateAsync(DcsRecord.Initialize, "", Budget(v), CancellationToken.None);
            if (outcome == WriteOutcome.Written)
            {
                node.Apply(new BootstrapClaimed());
                node.Apply(new OperationBegan(new Bootstrap()));
            }

            return outcome;
        });

    public void WriteInitialize(NodeView v, Decision.WriteInitialize write) =>
        Record("initialize", () =>
            write.KeyExists
                ? dcs.WriteAsync(DcsRecord.Initialize, write.SystemIdentifier, null, Budget(v), CancellationToken.None)
                : dcs.CreateAsync(DcsRecord.Initialize, write.SystemIdentifier, Budget(v), CancellationToken.None)
        );

    /// <summary>Only the claim that was seen: after a lost reply there may be another node's.</summary>
    public void DeleteInitialize(NodeView v) =>
        Record("initialize", () =>
            dcs.DeleteAsync(DcsRecord.Initialize, v.Cluster?.InitializeVersion, Budget(v), CancellationToken.None)
        );

    public void WriteConfig(NodeView v, Decision.WriteConfig write, string json) =>
        Record("config", () =>
            dcs.WriteAsync(DcsRecord.Config, json, write.Version, Budget(v), CancellationToken.None)
        );

    public void ClearFailover(NodeView v, Decision.ClearFailover clear)
    {
        var value = FailoverRecordWriter.Write(NodeName.Nobody, NodeName.Nobody, null);
        Record("failover", () =>
            dcs.WriteAsync(DcsRecord.Failover, value, clear.Version, Budget(v), CancellationToken.None)
        );
    }

    /// <summary>Over the version that was seen: a number that another has reserved meanwhile is not reserved again.</summary>
    public void ReserveTimeline(NodeView v, Timeline next)
    {
        var seen = v.Cluster!.Timelines; // who holds the key has seen it
        Record("timelines", async () =>
        {
            var limit = Instant.Min(Budget(v), v.State.Leadership.Authority.FenceAt);
            var value = TimelineNumbersWriter.Write(seen with { Highest = next });
            var outcome = await dcs.WriteAsync(DcsRecord.Timelines, value, seen.Version, limit, CancellationToken.None);
            node.Apply(new TimelineAnswered(next, outcome, v.Settings.LoopWait, v.At));
            return outcome;
        });
    }

    /// <summary>Over the version that was seen: a request that was changed or withdrawn meanwhile is not begun.</summary>
    public void BeginScheduled(NodeView v) => NameCandidate(v, v.Cluster!.Failover.Candidate); // the decision is about it

    /// <summary>Rewrites the request as an immediate one for this candidate, unless it has changed meanwhile.</summary>
    public void NameCandidate(NodeView v, NodeName candidate)
    {
        var request = v.Cluster!.Failover; // the decision is about it
        var value = FailoverRecordWriter.Write(request.Leader, candidate, null, request.AllowSlotLoss);
        Record("failover", () =>
            dcs.WriteAsync(DcsRecord.Failover, value, request.Version, Budget(v), CancellationToken.None)
        );
    }

    private static Instant Budget(NodeView v) => v.At + v.Settings.RetryTimeout;

    private void Ask(
        NodeView v,
        StoreRequest request,
        Func<CancellationToken, Task<LeaseAnswer>> ask,
        Func<LeaseAnswer, Task>? afterwards = null
    )
    {
        node.Apply(new LeaseAsked(request));
        background.Run(AskAsync(v, request, ask, afterwards));
    }

    private async Task<LeaseAnswer> RenewAsync(Instant sent, bool mayCreate, Instant limit, CancellationToken stop)
    {
        var answer = await dcs.RenewAsync(mayCreate, limit, stop);
        stall.Answered(sent, Now);
        return answer;
    }

    private async Task AskAsync(
        NodeView v,
        StoreRequest request,
        Func<CancellationToken, Task<LeaseAnswer>> ask,
        Func<LeaseAnswer, Task>? afterwards
    )
    {
        var answer = await ask(CancellationToken.None);
        var now = Now;
        Log(v, request, answer, now);

        // A ladder that fences this very server is not called off: the renewed lease serves what comes after it.
        node.Report(new LeaseAnswered(request, answer, v.Settings.Timing, now));
        if (afterwards is not null)
        {
            await background.Faults.RunAsync("the failover record", () => afterwards(answer));
        }
    }

    /// <summary>The winner of a race clears the request that it fulfils; in pause it leaves its own name for the others to see.</summary>
    private async Task AfterAcquire(NodeView v, LeaseAnswer answer)
    {
        if (answer.Outcome != LeaseOutcome.Held || v.Cluster is not { Failover: { IsPresent: true } request })
        {
            return;
        }

        if (v.Settings.Pause && (!request.IsSwitchover || request.Leader == v.Self))
        {
            return; // it says no more than that, or asks this very leader for something
        }

        // A switchover to somebody else is void with the leader that it named.
        var keep = v.Settings.Pause && request.Candidate == v.Self;
        var value = FailoverRecordWriter.Write(NodeName.Nobody, keep ? request.Candidate : NodeName.Nobody, null);
        var outcome = await dcs.WriteAsync(
            DcsRecord.Failover,
            value,
            v.Settings.Pause ? request.Version : null,
            Budget(v),
            CancellationToken.None
        );
        LogRecord("failover", outcome);
    }

    private async Task WriteFinalRecordsAsync(NodeView v, Decision.ReleaseLease release)
    {
        if (HistoryDuty.DueBeforeRelease(v) is { } missing)
        {
            var (lines, numbers) = await history.WriteAsync(v, missing, Budget(v), CancellationToken.None);
            LogRecord("history", lines);
            LogRecord("timelines", numbers);
        }

        if (release.FinalPosition.IsKnown)
        {
            var status = StatusRecordWriter.WithOptime(v.Cluster?.Status.Raw, release.FinalPosition);
            LogRecord(
                "status",
                await dcs.WriteAsync(DcsRecord.Status, status, null, Budget(v), CancellationToken.None)
            );
        }
    }

    private async Task ReleaseAsync(NodeView v, Decision.ReleaseLease release)
    {
        await background.Faults.RunAsync("the leader's final records", () => WriteFinalRecordsAsync(v, release));

        // From now: the record before it may have used up what there was, and who waits for the key is not to wait for its expiry.
        var outcome = await dcs.ReleaseAsync(Now + v.Settings.RetryTimeout, CancellationToken.None);
        EffectsLog.LeaseReleased(logger, release.FinalPosition, outcome);
        if (outcome == WriteOutcome.Unknown)
        {
            // The row that asked for it may hold again at once; a store that refuses is not helped by a storm.
            await Task.Delay(RecordPause, clock);
        }

        node.Report(
            new KeyReleased(
                IsKnown: outcome is WriteOutcome.Written or WriteOutcome.Refused,
                release.HoldBack,
                v.Settings.Ttl,
                Now
            )
        );
    }

    /// <summary>A compare-and-set that the next decision looks for in the picture.</summary>
    private void Record(string record, Func<Task<WriteOutcome>> write)
    {
        node.Apply(new LeaseAsked(StoreRequest.Recording));
        background.Run(RecordAsync(record, write));
    }

    private async Task RecordAsync(string record, Func<Task<WriteOutcome>> write)
    {
        // Do not wait for the fault barrier's backoff here: the lease is not renewed while this write is pending.
        var outcome = await background.Faults.EvaluateAsync($"the {record} record", write, WriteOutcome.Unknown);
        LogRecord(record, outcome);
        if (outcome != WriteOutcome.Written)
        {
            // The row that asked for it will hold again at once; a store that refuses is not helped by a storm.
            await Task.Delay(RecordPause, clock);
        }

        node.Report(new RecordAnswered());
    }

    private void LogRecord(string record, WriteOutcome outcome)
    {
        if (outcome != WriteOutcome.Written)
        {
            EffectsLog.RecordNotWritten(logger, record, outcome);
        }
    }

    private void Log(NodeView v, StoreRequest request, LeaseAnswer answer, Instant now)
    {
        switch (answer.Outcome)
        {
            case LeaseOutcome.Held
                when request != StoreRequest.Renewing
                    || v.State.Leadership.Authority is not NodeAuthority.Lease
                    || v.State.Leadership.IsUnanswered:
                EffectsLog.LeaseHeld(logger, answer.GuaranteedFor, now - answer.SentAt);
                break;
            case LeaseOutcome.NotHeld:
                EffectsLog.LeaseNotHeld(logger, answer.Detail);
                break;
            case LeaseOutcome.Unknown:
                EffectsLog.LeaseUnknown(logger, answer.Detail);
                break;
        }
    }
}
