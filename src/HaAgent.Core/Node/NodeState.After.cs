using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <summary>The state transitions. Each event is dispatched to the parts of the state that it affects.</summary>
public sealed partial record NodeState
{
    /// <summary>Returns the state after an event. This is a pure function.</summary>
    /// <exception cref="ArgumentException">The event type is unknown.</exception>
    public NodeState After(NodeEvent happened)
    {
        var state = Changed(happened);
        return state.Operation?.After(happened, state) switch
        {
            { IsOver: true } ended => state with { Operation = null, EndedOperation = ended },
            var operation => state with { Operation = operation },
        };
    }

    private NodeState Changed(NodeEvent happened) =>
        ApplyLoopEvent(happened)
        ?? ApplyLeadershipEvent(happened)
        ?? ApplyPeerEvent(happened)
        ?? ApplyServerEvent(happened)
        ?? ApplyHousekeepingEvent(happened)
        ?? throw new ArgumentException($"The event {happened.GetType().Name} has no handler.", nameof(happened));

    private NodeState? ApplyLoopEvent(NodeEvent happened) =>
        happened switch
        {
            Observed observed => AfterReadings(observed.Seen with { State = this }),
            Adopted adopted => AfterAdoption(adopted.Seen with { State = this }, adopted.Deadline),
            Woken woken => this with
            {
                Leadership = Leadership.Woken(woken.At),
                ShutdownRequested = ShutdownRequested || woken.IsEndAsked,
                NameIsTaken = woken.IsNameTaken,
            },
            RecordLoaded loaded => this with { Data = DataEvidence.From(loaded.Record) },
            EndBegun => this with { ShutdownRequested = true },
            OperationBegan started => this with
            {
                Operation = started.Operation,
                Server = started.Operation.IsAskedFor ? Server.MayTryAgain() : Server,
            },
            RestartScheduled scheduled => this with { ScheduledRestart = scheduled.Plan },
            _ => null,
        };

    private NodeState? ApplyLeadershipEvent(NodeEvent happened) =>
        happened switch
        {
            LockSought attempt => this with { Leadership = Leadership.ObtainedBy(attempt.Origin) },
            LeaseAsked sent => this with { Leadership = Leadership.Asked(sent.Request) },
            RecordAnswered => this with { Leadership = Leadership.Asked(StoreRequest.None) },
            LeaseAnswered completed => AfterLeaseRequest(completed),
            TimelineAnswered completed => this with { Promotion = Promotion.NumberAnswered(completed) },
            KeyBeingReleased => this with
            {
                Leadership = Leadership.BeingReleased(),
                Promotion = Promotion.LeaseBeingReleased(),
            },
            KeyReleased { IsKnown: true } released => this with
            {
                Leadership = Leadership.Released(released),
                Server = Server.MayStartAgain(),
                Promotion = Promotion.Came(PromotionStep.Untried),
            },
            KeyReleased released => this with
            {
                Leadership = Leadership.Released(released),
                UpkeepDone = UpkeepDone.LeaseGivenUp(),
            },
            BootstrapClaimed => this with { Leadership = Leadership.Bootstraps() },
            FirstKeyAsked requested => this with { Leadership = Leadership.NotKnown(requested.WritableUntil) },
            TimingTold configured => this with
            {
                Leadership = Leadership.Retimed(configured.Timing, configured.At),
                UpkeepDone =
                    Leadership.StoreTiming?.Ttl == configured.Timing.Ttl ? UpkeepDone : UpkeepDone.LeaseChanges(),
            },
            _ => null,
        };

    private NodeState AfterLeaseRequest(LeaseAnswered completed)
    {
        if (completed.Answer.Outcome != LeaseOutcome.Held)
        {
            return this with { Leadership = Leadership.Answered(completed) };
        }

        return this with
        {
            Leadership = Leadership.Answered(completed),
            Failsafe = Leadership.IsUnbroken ? Failsafe : Failsafe.LeadsAnew(),
            Server = Server.Leads(),

            // A new lease voids the reserved timeline ID: another leader may have used it in the meantime.
            Promotion = completed.Request == StoreRequest.Renewing ? Promotion : PromotionState.None,
        };
    }

    private NodeState? ApplyPeerEvent(NodeEvent happened) =>
        happened switch
        {
            ConsentAsked sent => this with { Failsafe = Failsafe.Asked(sent.At) },
            ConsentHeard responses when !Failsafe.Awaits(responses) => this,
            ConsentHeard responses => this with
            {
                Failsafe = Failsafe.Heard(responses),
                Leadership = responses.PromisedFor is { } duration
                    ? Leadership.Agreed(LeaseTimes.From(responses.SentAt, duration), responses.At)
                    : Leadership,
            },
            SlotsPassed slots => this with { Failsafe = Failsafe.Heard(slots) },
            PromiseGiven given => this with { Failsafe = Failsafe.Promises(given.Promise) },
            FailsafeBeingListed => this with { Failsafe = Failsafe.BeingListed() },
            FailsafeListed listed => this with { Failsafe = Failsafe.ListedAs(listed.Members) },
            PeersAsked started => this with { Peers = Peers.Asked(started.At) },
            PeerAnswered response => this with { Peers = Peers.Answered(response.Reading) },
            PeersHeard => this with { Peers = Peers.Ended() },
            _ => null,
        };

    private NodeState? ApplyServerEvent(NodeEvent happened) =>
        happened switch
        {
            JobEnded ended => AfterJob(ended),
            AboutToBecomeWritable { Job: var job } => this with
            {
                Server = Server.BecomesWritable(byPromotion: job is JobSpec.Promote),
                UpkeepDone = job is JobSpec.Promote ? UpkeepDone.CheckpointIs(CheckpointState.Due) : UpkeepDone,
            },
            FenceBegun { TookTooLongToStart: true } started => this with
            {
                Server = Server
                    .DidNotStart(asPrimary: true, "the start took longer than primary_start_timeout", started.At)
                    .FenceBegun(),
            },
            FenceBegun => this with { Server = Server.FenceBegun() },
            FenceEnded ended => this with
            {
                Server = Server.FenceEnded(ended.InSilence),
                Lineage = Lineage.InDoubtUnlessKnown(),
                Leadership = Leadership.Fenced(ended.MayKeepLease, ended.At),
            },
            SyncStepBegan started => this with { Replication = Replication.Begins(started) },
            SyncStepEnded ended => this with { Replication = Replication.Ended(ended) },
            ConfigurationBegun => this with { Server = Server.ConfigurationBegun() },
            ConfigurationApplied applied => this with { Server = Server.Configured(applied) },
            _ => null,
        };

    private NodeState? ApplyHousekeepingEvent(NodeEvent happened) =>
        happened switch
        {
            MemberRecordWritten written => AfterMemberKeyWrite(written),
            SessionKept renewed => this with { UpkeepDone = UpkeepDone.KeptSession(renewed.At) },
            StatusWritten written => this with { UpkeepDone = UpkeepDone.WroteStatus(written.At) },
            StandbysCounted counted => this with { UpkeepDone = UpkeepDone.CountedStandbys(counted.Shortfall) },
            SlotsChanged changed => this with { UpkeepDone = UpkeepDone.ChangedSlots(changed.At) },
            SlotsCompared compared => this with { UpkeepDone = UpkeepDone.ComparedSlots(compared.ToCopy) },
            SlotsRefused failed => this with { UpkeepDone = UpkeepDone.Refused(failed.Names) },
            SlotCopiesVerified verified => this with { UpkeepDone = UpkeepDone.Verified(verified) },
            SlotsMeasured measured => this with { UpkeepDone = UpkeepDone.MeasuredSlots(measured.TooLarge) },
            SlotsRetained retained => this with { UpkeepDone = UpkeepDone.Retains(retained.Slots) },
            CheckpointBegun => this with { UpkeepDone = UpkeepDone.CheckpointIs(CheckpointState.Running) },
            CheckpointEnded ended when UpkeepDone.Checkpoint == CheckpointState.Running => this with
            {
                UpkeepDone = UpkeepDone.CheckpointIs(ended.IsDone ? CheckpointState.NotNeeded : CheckpointState.Due),
            },
            CheckpointEnded => this,
            ConnectionsOpened opened => this with { UpkeepDone = UpkeepDone.WarmedUp(opened.Request) },
            Announced reported => this with { UpkeepDone = UpkeepDone.Announced(reported.Role) },
            _ => null,
        };

    private NodeState AfterMemberKeyWrite(MemberRecordWritten written)
    {
        var isCurrent = written.IsWritten && Leadership.StoreTiming == written.StoreTiming;
        return this with { UpkeepDone = UpkeepDone.WroteMember(isCurrent ? written.Json : null, written.At) };
    }
}
