using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Node;

/// <summary>The state transitions at the end of a job.</summary>
public sealed partial record NodeState
{
    private NodeState AfterJob(JobEnded ended) =>
        ended.Job switch
        {
            JobSpec.BaseBackup => AfterBaseBackup(ended),
            JobSpec.StartPrimary => AfterStart(asPrimary: true, ended.Result, ended.At),
            JobSpec.StartReplica => AfterStart(asPrimary: false, ended.Result, ended.At),
            JobSpec.PrePromote or JobSpec.ReceiveRest or JobSpec.CheckPromotion or JobSpec.Promote => AfterPromotionJob(
                ended
            ),
            JobSpec.Compare or JobSpec.Rewind or JobSpec.Discard => AfterRepairJob(ended),
            JobSpec.StopForHandOver stop when ended.Result is JobResult.Down => this with
            {
                Server = Server.Stopped(),
                RequestTried = stop.Request,
                Lineage = Lineage.InDoubt(),
                Peers = Peers.Anew(),
            },
            JobSpec.StopForHandOver stop => this with { Server = Server.Stopped(), RequestTried = stop.Request },

            // The next comparison of slots shows whether any are still missing.
            JobSpec.CopySlots => this with
            {
                Server = ended.Result is JobResult.Done ? Server.Stopped() : Server.Stopped().RepairFailed(ended.At),
                UpkeepDone = UpkeepDone.ComparedSlots([]),
            },

            // The remote primary may have diverged from this server.
            JobSpec.StopForDemotion => this with { Server = Server.Stopped(), Lineage = Lineage.InDoubt() },
            JobSpec.Stop or JobSpec.StopForRestart => this with { Server = Server.Stopped() },
            _ => this,
        };

    private NodeState AfterBaseBackup(JobEnded ended) =>
        ended.Result switch
        {
            JobResult.Started { Outcome: not StartOutcome.Failed } => this with
            {
                Lineage = Lineage.Copied(),
                Server = Server.StartedOnCopy(),
            },

            // A failed bootstrap is cleaned up immediately, without a backoff.
            _ when Operation is { CreatesCluster: true } => this,
            JobResult.Started failed => DidNotStart(asPrimary: false, failed.Detail, ended.At).RepairFailed(ended.At),
            JobResult.Failed => this with
            {
                Server = Server.CopyFailed(
                    ended.At,
                    Store.LastLed?.LeaderName ?? NodeName.Nobody,
                    ended.Took,
                    ended.Settings.LoopWait
                ),
            },
            _ => RepairFailed(ended.At), // The job was canceled.
        };

    private NodeState AfterPromotionJob(JobEnded ended) =>
        (ended.Job, ended.Result) switch
        {
            (JobSpec.PrePromote, JobResult.Done) => this with { Promotion = Promotion.Came(PromotionStep.Agreed) },
            (JobSpec.PrePromote, JobResult.Cancelled) => this with
            {
                Promotion = Promotion.Came(PromotionStep.CalledOff),
            },
            (JobSpec.PrePromote, _) => this with { Promotion = Promotion.Came(PromotionStep.Refused) },

            // These two jobs may have pointed the server at another host, so its configuration must be applied again.
            (JobSpec.ReceiveRest, var result) => this with
            {
                FormerRemote = result is JobResult.Cancelled ? FormerRemote : null,
                Server = Server.ConfigurationBegun(),
            },
            (JobSpec.CheckPromotion, _) => this with { Server = Server.ConfigurationBegun() },

            (JobSpec.Promote, not JobResult.Done) => this with
            {
                Server = Server.PromotionFailed(),
                Promotion = Promotion.Came(PromotionStep.Failed),
                UpkeepDone = UpkeepDone.CheckpointIs(CheckpointState.NotNeeded),
            },
            _ => this,
        };

    private NodeState AfterRepairJob(JobEnded ended) =>
        (ended.Job, ended.Result) switch
        {
            (JobSpec.Compare check, JobResult.Compared result) => AfterComparison(
                check.Leader.Name,
                result.Facts,
                ended.At
            ),
            (JobSpec.Rewind, JobResult.Rewound result) => AfterRewind(ended.Settings, result.Outcome, ended.At),
            (JobSpec.Discard discard, JobResult.Done) => this with
            {
                Lineage = Lineage.Removed(),
                Server = Server.MayRepair(),
                DiscardedUnfinished = discard.Reason == DiscardReason.CreationFailed,
                VoidClaim = DcsVersion.Absent,
            },
            _ => RepairFailed(ended.At),
        };

    private NodeState RepairFailed(Instant at) => this with { Server = Server.RepairFailed(at) };

    private NodeState AfterStart(bool asPrimary, JobResult result, Instant at) =>
        result switch
        {
            JobResult.Started { Outcome: StartOutcome.Running or StartOutcome.StillStarting } => this with
            {
                Server = Server.Started(asPrimary, at),
                Lineage = asPrimary ? Lineage.Settled() : Lineage,
                Replication = Replication.Started(),
            },
            JobResult.Started { Outcome: StartOutcome.TooLate } => this,
            JobResult.Started failed => DidNotStart(asPrimary, failed.Detail, at),
            JobResult.Failed failed => DidNotStart(asPrimary, failed.Detail, at),
            _ => this,
        };

    private NodeState DidNotStart(bool asPrimary, string detail, Instant at) =>
        this with
        {
            Server = Server.DidNotStart(asPrimary, detail, at),
        };

    private NodeState AfterComparison(NodeName leader, DivergenceFacts facts, Instant at)
    {
        var isTwin = Divergence.IsForkOfOneNumber(facts, Lineage.WroteOn);
        if (!isTwin && Divergence.Judge(facts) is null)
        {
            return RepairFailed(at);
        }

        var judged = new Comparison(leader, facts.LeaderTimeline, Store.LastLed?.LeaderMember?.Timeline ?? default);
        return this with
        {
            Lineage = Lineage.Compared(judged, isTwin ? null : Divergence.Judge(facts)),
            Server = Server.MayRepair(),
            Data = DataAfterComparison(facts, isTwin),
        };
    }

    private NodeState AfterRewind(HaSettings settings, RewindOutcome outcome, Instant at) =>
        outcome switch
        {
            RewindOutcome.Done => this with
            {
                Lineage = Lineage.Rewound(isChanged: true),
                Server = Server.MayRepair(),
                Data = Data.Rewound(),
            },

            // The divergence check and pg_rewind disagree, so run the check again.
            RewindOutcome.NotNeeded when Lineage.State == RewindState.Needed => RepairFailed(at) with
            {
                Lineage = Lineage.InDoubt(),
            },
            RewindOutcome.NotNeeded => this with
            {
                Lineage = Lineage.Rewound(isChanged: false),
                Server = Server.MayRepair(),
            },
            RewindOutcome.NotBegun => RepairFailed(at),
            _ => this with
            {
                Lineage = Lineage.Broken(),
                Server =
                    settings.RemoveDataDirectoryOnRewindFailure || settings.RemoveDataDirectoryOnDivergedTimelines
                        ? Server.MayRepair()
                        : Server.RepairFailed(at),
            },
        };
}
