using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Upkeep;

namespace HaAgent.Core.Effects;

/// <summary>
/// Executes the decisions that send a request to the DCS. The loop does not await a request: its result arrives as an
/// event that wakes the loop.
/// </summary>
internal sealed class StoreEffects(IDcs dcs, HistoryKeeper history, StallMeter stall, Func<bool> arm, LoopServices loop)
{
    /// <summary>
    /// An election rests on positions that age quickly. If the request is not sent within this time, the election is
    /// repeated.
    /// </summary>
    private static readonly TimeSpan LongestRace = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan RecordPause = TimeSpan.FromMilliseconds(500);

    private Instant Now => Instant.Now(loop.Clock);

    public void Renew(NodeView v, bool mayCreate)
    {
        var sent = Now;
        stall.Sent(v.State.Leadership.RenewAt, sent, v.State.Leadership.Authority);

        // Use the view's authority, which has no deadline during a pause. An expired lease would leave no time for any
        // renewal.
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
            result => AfterAcquire(v, result)
        );

    public void Reclaim(NodeView v, DcsVersion over)
    {
        var limit = Instant.Min(Budget(v), v.State.Leadership.ReclaimUntil ?? v.At);
        Ask(v, StoreRequest.Acquiring, stop => dcs.ReclaimAsync(over, limit, stop));
    }

    /// <summary>
    /// Writes the first leader key after a bootstrap. Once the key exists, other members can copy this primary and
    /// succeed it, even if the response is lost. Write authority therefore gets a deadline, and the lease guard is
    /// armed, before the request is sent.
    /// </summary>
    public void Take(NodeView v)
    {
        var ttl =
            v.State.Leadership.StoreTiming is { } timing && timing.Ttl < v.Settings.Ttl ? timing.Ttl : v.Settings.Ttl;
        loop.Node.Apply(new FirstKeyAsked(LeaseTimes.From(Now, ttl).GuardAt));
        if (arm())
        {
            Ask(v, StoreRequest.Taking, stop => dcs.TakeAsync(Budget(v), stop));
        }
    }

    public void Release(NodeView v, Decision.ReleaseLease release)
    {
        // Revoke write authority first. The release may succeed without a response, and another member may then become
        // leader.
        loop.Node.Apply(new KeyBeingReleased());
        loop.Background.Run(ReleaseAsync(v, release));
    }

    public void CreateInitialize(NodeView v) => Record("initialize", async () =>
        {
            var outcome = await dcs.CreateAsync(DcsRecord.Initialize, "", Budget(v), CancellationToken.None);
            if (outcome == WriteOutcome.Written)
            {
                loop.Node.Apply(new BootstrapClaimed());
                loop.Node.Apply(new OperationBegan(new Bootstrap()));
            }

            return outcome;
        });

    public void WriteInitialize(NodeView v, Decision.WriteInitialize write) =>
        Record("initialize", () =>
            write.KeyExists
                ? dcs.WriteAsync(
                    DcsRecord.Initialize,
                    write.SystemIdentifier,
                    expected: null,
                    Budget(v),
                    CancellationToken.None
                )
                : dcs.CreateAsync(DcsRecord.Initialize, write.SystemIdentifier, Budget(v), CancellationToken.None)
        );

    /// <summary>
    /// Deletes only the version that this node has seen. After a lost response, the key may belong to another node.
    /// </summary>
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
        var value = FailoverRecordWriter.Write(NodeName.Nobody, NodeName.Nobody, scheduledAt: null);
        Record("failover", () =>
            dcs.WriteAsync(DcsRecord.Failover, value, clear.Version, Budget(v), CancellationToken.None)
        );
    }

    /// <summary>
    /// Reserves a timeline ID with a compare-and-set, so that two members cannot reserve the same ID.
    /// </summary>
    public void ReserveTimeline(NodeView v, Timeline next)
    {
        var seen = v.Cluster!.Timelines; // the lock holder has a snapshot
        Record("timelines", async () =>
        {
            var limit = Instant.Min(Budget(v), v.State.Leadership.Authority.FenceAt);
            var value = TimelineNumbersWriter.Write(seen with { Highest = next });
            var outcome = await dcs.WriteAsync(DcsRecord.Timelines, value, seen.Version, limit, CancellationToken.None);
            loop.Node.Apply(new TimelineAnswered(next, outcome, v.Settings.LoopWait, v.At));
            return outcome;
        });
    }

    /// <summary>Turns the scheduled request into an immediate one, unless it was changed or withdrawn.</summary>
    public void BeginScheduled(NodeView v) => NameCandidate(v, v.Cluster!.Failover.Candidate);

    /// <summary>Rewrites the request as an immediate one for this candidate, unless it has changed meanwhile.</summary>
    public void NameCandidate(NodeView v, NodeName candidate)
    {
        var request = v.Cluster!.Failover; // the decision was based on this snapshot
        var value = FailoverRecordWriter.Write(request.Leader, candidate, scheduledAt: null, request.AllowSlotLoss);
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
        loop.Node.Apply(new LeaseAsked(request));
        loop.Background.Run(AskAsync(v, request, ask, afterwards));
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

        // A successful renewal does not cancel fencing that is in progress. The lease can be used afterward.
        loop.Node.Report(new LeaseAnswered(request, answer, v.Settings.Timing, now));
        if (afterwards is not null)
        {
            await loop.Faults.RunAsync("the failover record", () => afterwards(answer));
        }
    }

    /// <summary>
    /// Clears the <c>/failover</c> request after this node has won the election. During a pause, a request that names
    /// this node as candidate is kept without its leader, so that the other members can see it.
    /// </summary>
    private async Task AfterAcquire(NodeView v, LeaseAnswer answer)
    {
        if (answer.Outcome != LeaseOutcome.Held || v.Cluster is not { Failover: { IsPresent: true } request })
        {
            return;
        }

        if (v.Settings.Pause && (!request.IsSwitchover || request.Leader == v.Self))
        {
            return; // the request is already in that form, or is addressed to this leader
        }

        // A switchover to another candidate is obsolete, because the leader that it named is gone.
        var keep = v.Settings.Pause && request.Candidate == v.Self;
        var value = FailoverRecordWriter.Write(
            NodeName.Nobody,
            keep ? request.Candidate : NodeName.Nobody,
            scheduledAt: null
        );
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
                await dcs.WriteAsync(DcsRecord.Status, status, expected: null, Budget(v), CancellationToken.None)
            );
        }
    }

    private async Task ReleaseAsync(NodeView v, Decision.ReleaseLease release)
    {
        await loop.Faults.RunAsync("the leader's final records", () => WriteFinalRecordsAsync(v, release));

        // Use a new deadline, because the final records may have used up the old one. Without the release, the
        // candidates would have to wait for the lease to expire.
        var outcome = await dcs.ReleaseAsync(Now + v.Settings.RetryTimeout, CancellationToken.None);
        EffectsLog.LeaseReleased(loop.Logger, release.FinalPosition, outcome);
        if (outcome == WriteOutcome.Unknown)
        {
            // Back off, because the same rule may fire again immediately.
            await Task.Delay(RecordPause, loop.Clock);
        }

        loop.Node.Report(
            new KeyReleased(
                IsKnown: outcome is WriteOutcome.Written or WriteOutcome.Refused,
                release.HoldBack,
                v.Settings.Ttl,
                Now
            )
        );
    }

    /// <summary>Starts a write whose result the next decision depends on.</summary>
    private void Record(string record, Func<Task<WriteOutcome>> write)
    {
        loop.Node.Apply(new LeaseAsked(StoreRequest.Recording));
        loop.Background.Run(RecordAsync(record, write));
    }

    private async Task RecordAsync(string record, Func<Task<WriteOutcome>> write)
    {
        // Do not wait for the fault barrier's backoff here: the lease is not renewed while this write is pending.
        var outcome = await loop.Faults.EvaluateAsync($"the {record} record", write, WriteOutcome.Unknown);
        LogRecord(record, outcome);
        if (outcome != WriteOutcome.Written)
        {
            // Back off, because the same rule will fire again immediately.
            await Task.Delay(RecordPause, loop.Clock);
        }

        loop.Node.Report(new RecordAnswered());
    }

    private void LogRecord(string record, WriteOutcome outcome)
    {
        if (outcome != WriteOutcome.Written)
        {
            EffectsLog.RecordNotWritten(loop.Logger, record, outcome);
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
                EffectsLog.LeaseHeld(loop.Logger, answer.GuaranteedFor, now - answer.SentAt);
                break;
            case LeaseOutcome.NotHeld:
                EffectsLog.LeaseNotHeld(loop.Logger, answer.Detail);
                break;
            case LeaseOutcome.Unknown:
                EffectsLog.LeaseUnknown(loop.Logger, answer.Detail);
                break;
        }
    }
}
