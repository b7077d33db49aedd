using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Node;

/// <content>How the end of a job changes what is known.</content>
public sealed partial record NodeState
{
    private NodeState AfterJob(JobEnded ended) =>
        (ended.Job, ended.Result) switch
        {
            (JobSpec.BaseBackup, JobResult.Started { Outcome: not StartOutcome.Failed }) => this with
            {
                Lineage = Lineage.Copied(),
                Server = Server.StartedOnCopy(),
            },
            (JobSpec.BaseBackup, _) when Operation is { CreatesCluster: true } => this, // what it has left is removed at once
            (JobSpec.BaseBackup, JobResult.Started failed) => DidNotStart(asPrimary: false, failed.Detail, ended.At)
                .RepairFailed(ended.At),
            (JobSpec.BaseBackup, JobResult.Failed) => this with
            {
                Server = Server.CopyFailed(
                    ended.At,
                    Store.LastLed?.LeaderName ?? NodeName.Nobody,
                    ended.Took,
                    ended.Settings.LoopWait
                ),
            },
            (JobSpec.BaseBackup, _) => RepairFailed(ended.At), // called off
            (JobSpec.StartPrimary or JobSpec.StartReplica, _) => AfterStart(
                ended.Job is JobSpec.StartPrimary,
                ended.Result,
                ended.At
            ),
            (JobSpec.PrePromote, JobResult.Done) => this with { Promotion = Promotion.Came(PromotionStep.Agreed) },
            (JobSpec.PrePromote, JobResult.Cancelled) => this with
            {
                Promotion = Promotion.Came(PromotionStep.CalledOff),
            },
            (JobSpec.PrePromote, _) => this with { Promotion = Promotion.Came(PromotionStep.Refused) },
            (JobSpec.ReceiveRest, var result) => this with
            {
                FormerRemote = result is JobResult.Cancelled ? FormerRemote : null,
                Server = Server.ConfigurationBegun(), // the job may have told it to stream from another host
            },
            (JobSpec.CheckPromotion, _) => this with { Server = Server.ConfigurationBegun() }, // undoes a redirection
            (JobSpec.Promote, JobResult.Done) => this,
            (JobSpec.Promote, _) => this with
            {
                Server = Server.PromotionFailed(),
                Promotion = Promotion.Came(PromotionStep.Failed),
                UpkeepDone = UpkeepDone.CheckpointIs(CheckpointState.NotNeeded),
            },
            (JobSpec.StopForHandOver stop, JobResult.Down) => this with
            {
                Server = Server.Stopped(),
                RequestTried = stop.Request,
                Lineage = Lineage.InDoubt(),
                Peers = Peers.Anew(),
            },
            (JobSpec.StopForHandOver stop, _) => this with { Server = Server.Stopped(), RequestTried = stop.Request },
            (JobSpec.CopySlots, JobResult.Done) => this with
            {
                Server = Server.Stopped(),
                UpkeepDone = UpkeepDone.ComparedSlots([]),
            }, // the next comparison shows what came of it
            (JobSpec.CopySlots, _) => this with
            {
                Server = Server.Stopped().RepairFailed(ended.At),
                UpkeepDone = UpkeepDone.ComparedSlots([]),
            },
            (JobSpec.StopForDemotion, _) => this with { Server = Server.Stopped(), Lineage = Lineage.InDoubt() }, // the remote primary may have gone on without this one
            (JobSpec.Stop or JobSpec.StopForRestart, _) => this with { Server = Server.Stopped() },
            (JobSpec.Compare compare, JobResult.Compared compared) => AfterComparison(
                compare.Leader.Name,
                compared.Facts,
                ended.At
            ),
            (JobSpec.Compare, _) => RepairFailed(ended.At),
            (JobSpec.Rewind, JobResult.Rewound rewound) => AfterRewind(ended.Settings, rewound.Outcome, ended.At),
            (JobSpec.Rewind, _) => RepairFailed(ended.At),
            (JobSpec.Discard discard, JobResult.Done) => this with
            {
                Lineage = Lineage.Removed(),
                Server = Server.MayRepair(),
                DiscardedUnfinished = discard.Reason == DiscardReason.CreationFailed,
                VoidClaim = DcsVersion.Absent,
            },
            (JobSpec.Discard, _) => RepairFailed(ended.At),
            _ => this,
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

            // Two words against each other: look again.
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
