using HaAgent.Core.State.EarlyTakeover;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Failsafe;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Promotion;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Core.State.Sync;
using HaAgent.Core.State.WriteFaults;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Core.Node;

/// <summary>Applies events to the state. Each event is dispatched to the parts of the state that it affects.</summary>
public sealed partial record NodeState
{
    /// <summary>Returns the state after an event. This is a pure function.</summary>
    /// <exception cref="ArgumentException">The event type is unknown.</exception>
    public NodeState Apply(NodeEvent nodeEvent)
    {
        var state = DispatchEvent(nodeEvent);
        return state.Procedure?.Apply(nodeEvent, state) switch
        {
            { IsFinished: true } ended => state with { Procedure = null, LastProcedure = ended },
            var procedure => state with { Procedure = procedure },
        };
    }

    private NodeState DispatchEvent(NodeEvent nodeEvent) =>
        ApplyLoopEvent(nodeEvent)
        ?? ApplyLeadershipEvent(nodeEvent)
        ?? ApplyPeerEvent(nodeEvent)
        ?? ApplyServerEvent(nodeEvent)
        ?? ApplyHousekeepingEvent(nodeEvent)
        ?? throw new ArgumentException($"The event {nodeEvent.GetType().Name} has no handler.", nameof(nodeEvent));

    /// <summary>Applies the readings and the events of the HA loop itself; null for any other event.</summary>
    private NodeState? ApplyLoopEvent(NodeEvent nodeEvent) =>
        nodeEvent switch
        {
            Observed observed => ApplyReadings(observed.View),
            StandbysObserved observed => TrackWalSenders(observed.View).TrackStandbyProgress(observed.View),
            ServerAdopted adopted => ApplyStartupReading(adopted.View with { State = this }, adopted.Deadline),
            ServerReadAfterPause read => this with { ServerReadAt = read.StartedAt },
            LoopWoken woken => this with
            {
                Leadership = woken.IsRoutine ? Leadership : Leadership.WithEarlyRenewal(woken.At),
                IsShutdownRequested = IsShutdownRequested || woken.IsShutdownRequested,
                IsNameTaken = woken.IsNameTaken,
            },
            RecordLoaded loaded => this with { Data = DataEvidence.From(loaded.Record), HadNodeRecord = true },
            BootWaitStarted => this with { BootWait = new(RequestAtStart: null) },
            SlotsDropped dropped => this with { Data = Data.WithoutSlots(dropped.Names) },
            NewerFilesFound found => this with { NewerFiles = found.Files },
            ShutdownStarted => this with { IsShutdownRequested = true },
            ProcedureStarted started => this with
            {
                Procedure = started.Procedure,
                Server = started.Procedure.IsOperatorRequested
                    ? Server.WithOperatorProcedure(started.Procedure.ReplacesData)
                    : Server,
            },
            RestartScheduled scheduled => this with { ScheduledRestart = scheduled.Plan },
            _ => null,
        };

    /// <summary>
    /// Applies the requests for the leader lock and their results, which grant or revoke write authority; null for any
    /// other event.
    /// </summary>
    private NodeState? ApplyLeadershipEvent(NodeEvent nodeEvent) =>
        nodeEvent switch
        {
            LockAttemptStarted attempt => this with { Leadership = Leadership.WithOrigin(attempt.Origin) },
            LeaseRequestSent sent => this with { Leadership = Leadership.WithPendingRequest(sent.Request) },
            RecordWriteCompleted => this with { Leadership = Leadership.WithPendingRequest(DcsRequest.None) },
            LeaseRequestCompleted completed => ApplyLeaseResult(completed),
            TimelineReservationCompleted completed => this with
            {
                Promotion = Promotion.WithReservationResult(completed),
            },
            LockReleaseStarted => this with
            {
                Leadership = Leadership.WithReleaseStarted(),
                Promotion = Promotion.WithoutApproval(),
            },
            LockReleased { IsConfirmed: true } released => this with
            {
                Leadership = Leadership.WithReleaseEnded(released),
                Server = Server.WithoutStartAndCreationBackoff(),
                Promotion = Promotion.WithStep(PromotionStep.NotAttempted),
            },
            LockReleased released => this with
            {
                Leadership = Leadership.WithReleaseEnded(released),
                Housekeeping = Housekeeping.WithLeaseAbandoned(),
            },
            BootstrapClaimed => this with { Leadership = Leadership.WithBootstrapAuthority() },
            FirstLockRequested requested => this with
            {
                Leadership = Leadership.WithProvisionalAuthority(requested.WritableUntil),
            },
            TimingConfigured configured => this with
            {
                Leadership = Leadership.WithTiming(configured.Timing, configured.Terms, configured.At),
                Housekeeping =
                    Leadership.DcsTiming?.Ttl == configured.Timing.Ttl
                        ? Housekeeping
                        : Housekeeping.WithMemberKeyOutdated(),
            },
            _ => null,
        };

    /// <summary>
    /// Applies the result of an acquisition or a renewal. A lock that is or may be newly acquired begins with no
    /// promotion state.
    /// </summary>
    private NodeState ApplyLeaseResult(LeaseRequestCompleted completed)
    {
        // A renewal from before the rollback can succeed on a single server, whose snapshot has this node's key.
        var mustReclaim = Leadership.ReclaimUntil is not null && Dcs.Rollback is { HasLostMajority: true };
        if (mustReclaim && completed.Request == DcsRequest.Renewing)
        {
            return this with { Leadership = Leadership.WithPendingRequest(DcsRequest.None) };
        }

        if (completed.Result.Outcome != LeaseOutcome.Held)
        {
            // An acquisition with an unknown outcome can succeed, and is then confirmed by a renewal.
            var mayBeAcquired =
                completed.Request != DcsRequest.Renewing && completed.Result.Outcome == LeaseOutcome.Unknown;
            return this with
            {
                Leadership = Leadership.WithLeaseResult(completed),
                Promotion = mayBeAcquired ? PromotionState.None : Promotion,
                Dcs = completed.Request == DcsRequest.Acquiring ? Dcs.WithLockRefused(completed.At) : Dcs,
                // The rewrite of the member key shows when the DCS accepts writes again.
                Housekeeping = mayBeAcquired ? Housekeeping.WithMemberKeyOutdated() : Housekeeping,
            };
        }

        return this with
        {
            Leadership = Leadership.WithLeaseResult(completed),
            Failsafe = Leadership.HasConfirmedAuthority ? Failsafe : Failsafe.WithNewAuthority(),
            Server = Server.WithLockHeld(),
            Suspicion = Suspicion?.WithLockConfirmed(),

            // Unless this was a renewal, the lock is newly acquired. Reset the promotion state then, because another
            // leader may have used the reserved timeline ID in the meantime.
            Promotion = completed.Request == DcsRequest.Renewing ? Promotion : PromotionState.None,
        };
    }

    /// <summary>
    /// Applies the polls, probes and failsafe requests between the members; null for any other event.
    /// </summary>
    private NodeState? ApplyPeerEvent(NodeEvent nodeEvent) =>
        nodeEvent switch
        {
            FailsafeRequestSent sent => this with { Failsafe = Failsafe.WithRequestSent(sent.At) },
            FailsafeResponsesReceived responses when !Failsafe.IsWaitingFor(responses) => this,
            FailsafeResponsesReceived responses => WithFailsafeResponses(responses),
            SlotPositionsReceived slots => this with { Failsafe = Failsafe.Apply(slots) },
            PromiseGiven given => this with { Failsafe = Failsafe.WithPromise(given.Promise) },
            FailsafeListWriteStarted => this with { Failsafe = Failsafe.WithListWriteStarted() },
            FailsafeListWriteEnded ended => this with { Failsafe = Failsafe.WithListWritten(ended.Members) },
            HostsProbed round => this with { Suspicion = HostSuspicion.Update(Suspicion, round) },
            HostProbingStopped => this with { Suspicion = null },
            PeerPollStarted started => this with { Peers = Peers.WithPollStarted(started.At) },
            PeerServerPolled server => this with { Peers = Peers.WithServer(server) },
            PeerResponded response => this with { Peers = Peers.WithReading(response.Reading) },
            YieldedToCandidate yielded => this with { Dcs = Dcs.WithYield(yielded.At) },
            PeerPollEnded => this with { Peers = Peers.WithPollEnded() },
            _ => null,
        };

    /// <summary>
    /// Applies the results of actions on the local server, such as jobs and fencing; null for any other event.
    /// </summary>
    private NodeState? ApplyServerEvent(NodeEvent nodeEvent) =>
        nodeEvent switch
        {
            JobEnded ended => ApplyJobResult(ended).EndPromotionInterruption(),
            RecoveryActivitySampled sample => this with { PromotionProgress = PromotionProgress.WithActivity(sample) },
            PromotionStalled => ApplyPromotionStall(),
            AboutToBecomeWritable { Job: var job } => this with
            {
                Server = Server.WithPrimaryRole(byPromotion: job is JobSpec.Promote),
                WriteHealth = WriteHealth.WithoutStepDown(),
                Housekeeping = job is JobSpec.Promote ? Housekeeping.WithCheckpoint(CheckpointState.Due) : Housekeeping,
            },
            FenceStarted { StartFailure: { } failure } started => this with
            {
                Server = Server.WithStartFailed(failure, started.At).WithFenceStarted(),
            },
            FenceStarted => this with { Server = Server.WithFenceStarted() },
            FenceEnded ended => this with
            {
                Server = Server.WithFenceEnded(ended.DuringDcsOutage),
                Divergence = Divergence.WithCheckDueUnlessDiverged(),
                Leadership = Leadership.WithFenceEnded(ended.MayKeepLease, ended.At),
            },
            WritesProbed probed => this with { WriteHealth = WriteHealth.WithResult(probed.Result) },
            StepDownStarted started => this with { WriteHealth = WriteHealth.WithStepDown(started.At) },
            HungServerFenced fenced => this with
            {
                WriteHealth = WriteHealth.WithHangFenced(fenced),
                PromotionProgress = PromotionProgress.WithInterruption(),
            },
            HungServerKilled killed => this with
            {
                WriteHealth = WriteHealth.WithKill(killed.At),
                Server = Server.WithServerStopped(),
            },
            SyncStepStarted started => this with { Replication = Replication.WithStepStarted(started) },
            SyncStepEnded ended => this with { Replication = Replication.WithStepEnded(ended) },
            ConfigurationApplyStarted => this with { Server = Server.WithConfigurationPossiblyStale() },
            ConfigurationApplied applied => this with { Server = Server.WithConfigurationResult(applied) },
            _ => null,
        };

    /// <summary>Applies the result of a housekeeping task; null for any other event.</summary>
    /// <remarks>A write of the member key also shows whether the DCS accepts writes.</remarks>
    private NodeState? ApplyHousekeepingEvent(NodeEvent nodeEvent)
    {
        var dcs = nodeEvent is MemberRecordWritten write ? Dcs.WithMemberWrite(write.IsWritten, write.At) : Dcs;
        return Housekeeping.Apply(nodeEvent, Leadership.DcsTiming) is { } next
            ? this with
            {
                Housekeeping = next,
                Dcs = dcs,
            }
            : null;
    }

    /// <summary>Extends write authority if all members have promised not to become leader.</summary>
    /// <remarks>
    /// The promises count from when the request was sent, so that a slow response cannot extend them.
    /// </remarks>
    private NodeState WithFailsafeResponses(FailsafeResponsesReceived responses)
    {
        var leadership = responses.PromisedFor is { } duration
            ? Leadership.WithFailsafeAuthority(LeaseTimes.From(responses.SentAt, duration), responses.At)
            : Leadership;
        var isFencingPostponed = leadership.Authority != Leadership.Authority;
        return this with { Failsafe = Failsafe.WithResponses(responses, isFencingPostponed), Leadership = leadership };
    }
}
