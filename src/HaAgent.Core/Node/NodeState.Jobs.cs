using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Node;

/// <summary>Updates the state when a job ends.</summary>
public sealed partial record NodeState
{
    private NodeState AfterJob(JobEnded ended) =>
        ended.Job switch
        {
            JobSpec.BaseBackup => AfterBaseBackup(ended),
            JobSpec.StartPrimary => AfterStart(asPrimary: true, ended.Result, ended.At),
            JobSpec.StartReplica => AfterStart(asPrimary: false, ended.Result, ended.At),
            JobSpec.PrePromote or JobSpec.ReceiveRemainingWal or JobSpec.CheckPromotion or JobSpec.Promote =>
                AfterPromotionJob(ended),
            JobSpec.CheckDivergence or JobSpec.Rewind or JobSpec.Discard => AfterRepairJob(ended),
            JobSpec.StopForHandover stop when ended.Result is JobResult.ShutDown => this with
            {
                Server = Server.Stopped(),
                AttemptedRequest = stop.Request,
                Divergence = Divergence.WithCheckDue(),
                Peers = Peers.WithoutReadings(),
            },
            JobSpec.StopForHandover stop => this with { Server = Server.Stopped(), AttemptedRequest = stop.Request },

            // Clear the list even after a failure. The next query of the leader's slots shows which are still missing.
            JobSpec.CopySlots => this with
            {
                Server = ended.Result is JobResult.Done ? Server.Stopped() : Server.Stopped().RepairFailed(ended.At),
                Housekeeping = Housekeeping.WithSlotsToCopy([]),
            },

            // This server will follow the remote primary, whose history may differ, so check for divergence.
            JobSpec.StopForDemotion => this with { Server = Server.Stopped(), Divergence = Divergence.WithCheckDue() },
            JobSpec.Stop or JobSpec.StopForRestart => this with { Server = Server.Stopped() },
            _ => this,
        };

    private NodeState AfterBaseBackup(JobEnded ended) =>
        ended.Result switch
        {
            JobResult.Started { Outcome: not StartOutcome.Failed } => this with
            {
                Divergence = Divergence.AfterReplicaCreated(),
                Server = Server.AfterReplicaCreated(),
            },

            // A failed bootstrap is cleaned up immediately, without a backoff.
            _ when Operation is { CreatesCluster: true } => this,
            JobResult.Started failed => AfterStartFailure(asPrimary: false, failed.Detail, ended.At)
                .AfterRepairFailure(ended.At),
            JobResult.Failed => this with
            {
                Server = Server.ReplicaCreationFailed(
                    ended.At,
                    Dcs.LastWithLeader?.LeaderName ?? NodeName.None,
                    ended.Duration,
                    ended.Settings.LoopWait
                ),
            },
            _ => AfterRepairFailure(ended.At), // The job was canceled.
        };

    private NodeState AfterPromotionJob(JobEnded ended) =>
        (ended.Job, ended.Result) switch
        {
            (JobSpec.PrePromote, JobResult.Done) => this with
            {
                Promotion = Promotion.WithStep(PromotionStep.Approved),
            },
            (JobSpec.PrePromote, JobResult.Canceled) => this with
            {
                Promotion = Promotion.WithStep(PromotionStep.Canceled),
            },
            (JobSpec.PrePromote, _) => this with { Promotion = Promotion.WithStep(PromotionStep.Refused) },

            // These two jobs may have pointed the server at another host, so its configuration must be applied again.
            (JobSpec.ReceiveRemainingWal, var result) => this with
            {
                FormerRemote = result is JobResult.Canceled ? FormerRemote : null,
                Server = Server.ConfigurationStarted(),
            },
            (JobSpec.CheckPromotion, _) => this with { Server = Server.ConfigurationStarted() },

            (JobSpec.Promote, not JobResult.Done) => this with
            {
                Server = Server.PromotionFailed(),
                Promotion = Promotion.WithStep(PromotionStep.Failed),
                Housekeeping = Housekeeping.WithCheckpoint(CheckpointState.NotNeeded),
            },
            _ => this,
        };

    private NodeState AfterRepairJob(JobEnded ended) =>
        (ended.Job, ended.Result) switch
        {
            (JobSpec.CheckDivergence check, JobResult.DivergenceChecked result) => AfterComparison(
                check.Leader.Name,
                result.Facts,
                ended.At
            ),
            (JobSpec.Rewind, JobResult.Rewound result) => AfterRewind(ended.Settings, result.Outcome, ended.At),
            (JobSpec.Discard discard, JobResult.Done) => this with
            {
                Divergence = Divergence.AfterDirectoryRemoved(),
                Server = Server.WithoutRepairBackoff(),
                HasAbandonedBootstrap = discard.Reason == DiscardReason.CreationFailed,
                AbandonedInitializeVersion = DcsVersion.Absent,
            },
            _ => AfterRepairFailure(ended.At),
        };

    private NodeState AfterRepairFailure(Instant at) => this with { Server = Server.RepairFailed(at) };

    private NodeState AfterStart(bool asPrimary, JobResult result, Instant at) =>
        result switch
        {
            JobResult.Started { Outcome: StartOutcome.Running or StartOutcome.StillStarting } => this with
            {
                Server = Server.Started(asPrimary, at),
                Divergence = asPrimary ? Divergence.WithoutDivergence() : Divergence,
                Replication = Replication.Started(),
            },
            JobResult.Started { Outcome: StartOutcome.DeadlinePassed } => this,
            JobResult.Started failed => AfterStartFailure(asPrimary, failed.Detail, at),
            JobResult.Failed failed => AfterStartFailure(asPrimary, failed.Detail, at),
            _ => this,
        };

    private NodeState AfterStartFailure(bool asPrimary, string detail, Instant at) =>
        this with
        {
            Server = Server.AfterStartFailed(asPrimary, detail, at),
        };

    private NodeState AfterComparison(NodeName leader, DivergenceFacts facts, Instant at)
    {
        var hasTimelineCollision = DivergenceDetector.HasTimelineCollision(facts, Divergence.LastPrimaryTimeline);
        if (!hasTimelineCollision && DivergenceDetector.HasDiverged(facts) is null)
        {
            return AfterRepairFailure(at);
        }

        var checkedLeader = new CheckedLeader(
            leader,
            facts.LeaderTimeline,
            Dcs.LastWithLeader?.LeaderMember?.Timeline ?? default
        );
        return this with
        {
            Divergence = Divergence.AfterCheck(
                checkedLeader,
                hasTimelineCollision ? null : DivergenceDetector.HasDiverged(facts)
            ),
            Server = Server.WithoutRepairBackoff(),
            Data = GetDataAfterComparison(facts, hasTimelineCollision),
        };
    }

    private NodeState AfterRewind(HaSettings settings, RewindOutcome outcome, Instant at) =>
        outcome switch
        {
            RewindOutcome.Done => this with
            {
                Divergence = Divergence.AfterRewind(isChanged: true),
                Server = Server.WithoutRepairBackoff(),
                Data = Data.Rewound(),
            },

            // The divergence check and pg_rewind disagree, so run the check again.
            RewindOutcome.NotNeeded when Divergence.State == RewindState.Needed => AfterRepairFailure(at) with
            {
                Divergence = Divergence.WithCheckDue(),
            },
            RewindOutcome.NotNeeded => this with
            {
                Divergence = Divergence.AfterRewind(isChanged: false),
                Server = Server.WithoutRepairBackoff(),
            },
            RewindOutcome.NotStarted => AfterRepairFailure(at),
            _ => this with
            {
                Divergence = Divergence.AfterRepairFailed(),
                Server =
                    settings.RemoveDataDirectoryOnRewindFailure || settings.RemoveDataDirectoryOnDivergedTimelines
                        ? Server.WithoutRepairBackoff()
                        : Server.RepairFailed(at),
            },
        };
}
