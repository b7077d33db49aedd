using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <content>The one place in which events change what the node knows: it tells each part what happened.</content>
public sealed partial record NodeState
{
    /// <summary>What the node knows after something happened. Pure.</summary>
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
            LockSought sought => this with { Leadership = Leadership.ObtainedBy(sought.Origin) },
            EndBegun => this with { ShutdownRequested = true },

            LeaseAsked asked => this with { Leadership = Leadership.Asked(asked.Request) },
            RecordAnswered => this with { Leadership = Leadership.Asked(StoreRequest.None) },
            LeaseAnswered answered => answered.Answer.Outcome != LeaseOutcome.Held
                ? this with
                {
                    Leadership = Leadership.Answered(answered),
                }
                : this with
                {
                    Leadership = Leadership.Answered(answered),
                    Failsafe = Leadership.IsUnbroken ? Failsafe : Failsafe.LeadsAnew(),
                    Server = Server.Leads(),

                    // With a new lease: another may have led since the number was reserved, and used it without a word.
                    Promotion = answered.Request == StoreRequest.Renewing ? Promotion : PromotionState.None,
                },
            TimelineAnswered answered => this with { Promotion = Promotion.NumberAnswered(answered) },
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
            OperationBegan began => this with
            {
                Operation = began.Operation,
                Server = began.Operation.IsAskedFor ? Server.MayTryAgain() : Server,
            },
            BootstrapClaimed => this with { Leadership = Leadership.Bootstraps() },
            FirstKeyAsked asked => this with { Leadership = Leadership.NotKnown(asked.WritableUntil) },
            TimingTold told => this with
            {
                Leadership = Leadership.Retimed(told.Timing, told.At),
                UpkeepDone = Leadership.StoreTiming?.Ttl == told.Timing.Ttl ? UpkeepDone : UpkeepDone.LeaseChanges(),
            },

            ConsentAsked asked => this with { Failsafe = Failsafe.Asked(asked.At) },
            ConsentHeard heard when !Failsafe.Awaits(heard) => this,
            ConsentHeard heard => this with
            {
                Failsafe = Failsafe.Heard(heard),
                Leadership = heard.PromisedFor is { } time
                    ? Leadership.Agreed(LeaseTimes.From(heard.SentAt, time), heard.At)
                    : Leadership,
            },
            SlotsPassed slots => this with { Failsafe = Failsafe.Heard(slots) },
            PromiseGiven given => this with { Failsafe = Failsafe.Promises(given.Promise) },
            FailsafeBeingListed => this with { Failsafe = Failsafe.BeingListed() },
            FailsafeListed listed => this with { Failsafe = Failsafe.ListedAs(listed.Members) },

            PeersAsked asked => this with { Peers = Peers.Asked(asked.At) },
            PeerAnswered answered => this with { Peers = Peers.Answered(answered.Reading) },
            PeersHeard => this with { Peers = Peers.Ended() },

            JobEnded ended => AfterJob(ended),
            AboutToBecomeWritable { Job: var job } => this with
            {
                Server = Server.BecomesWritable(byPromotion: job is JobSpec.Promote),
                UpkeepDone = job is JobSpec.Promote ? UpkeepDone.CheckpointIs(CheckpointState.Due) : UpkeepDone,
            },
            FenceBegun begun => this with
            {
                Server = (
                    begun.TookTooLongToStart
                        ? Server.DidNotStart(
                            asPrimary: true,
                            "the start took longer than primary_start_timeout",
                            begun.At
                        )
                        : Server
                ).FenceBegun(),
            },
            FenceEnded ended => this with
            {
                Server = Server.FenceEnded(ended.InSilence),
                Lineage = Lineage.InDoubtUnlessKnown(),
                Leadership = Leadership.Fenced(ended.MayKeepLease, ended.At),
            },
            SyncStepBegan began => this with { Replication = Replication.Begins(began) },
            SyncStepEnded ended => this with { Replication = Replication.Ended(ended) },
            StandbysCounted counted => this with { UpkeepDone = UpkeepDone.CountedStandbys(counted.Shortfall) },
            ConfigurationBegun => this with { Server = Server.ConfigurationBegun() },
            ConfigurationApplied applied => this with { Server = Server.Configured(applied) },

            RestartScheduled scheduled => this with { ScheduledRestart = scheduled.Plan },

            MemberRecordWritten written => this with
            {
                UpkeepDone = UpkeepDone.WroteMember(
                    written.IsWritten && Leadership.StoreTiming == written.StoreTiming ? written.Json : null,
                    written.At
                ),
            },
            SessionKept kept => this with { UpkeepDone = UpkeepDone.KeptSession(kept.At) },
            StatusWritten written => this with { UpkeepDone = UpkeepDone.WroteStatus(written.At) },
            SlotsChanged changed => this with { UpkeepDone = UpkeepDone.ChangedSlots(changed.At) },
            SlotsCompared compared => this with { UpkeepDone = UpkeepDone.ComparedSlots(compared.ToCopy) },
            SlotsRefused refused => this with { UpkeepDone = UpkeepDone.Refused(refused.Names) },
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
            Announced announced => this with { UpkeepDone = UpkeepDone.Announced(announced.Role) },
            _ => throw new ArgumentException($"Nobody takes note of {happened.GetType().Name}.", nameof(happened)),
        };
}
