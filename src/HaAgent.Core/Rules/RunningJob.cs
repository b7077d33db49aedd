using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>While a job runs: its permits, its cancellation, and otherwise patience.</summary>
internal static class RunningJob
{
    public static readonly ImmutableArray<Rule> Rules =
    [
        new("J20", v =>
            v.Job is { Permit: not null } job
                ? new AnswerPermit(
                    job.Id,
                    MayRepair(v, job),
                    new(
                        MayRepair(v, job) ? ReasonId.PermitGranted : ReasonId.PermitRefused,
                        new() { Node = v.RunningPrimary()?.Name ?? v.LeaderName() }
                    )
                )
                : null
        ),
        new("J40", v =>
            v.Job is { CancelRequested: false } job && WhyPointless(v, job) is { } why
                ? new CancelJob(job.Id, why)
                : null
        ),
        // An operator's hand put the key here. What is being repaired can lead nobody, and who has what it lacks would wait for it.
        new("J60", v =>
            v.HasKey() && v.HasLease() && v.Job is { Spec: JobSpec.Rewind or JobSpec.Discard or JobSpec.BaseBackup } job
                ? new ReleaseLease(default, v.Settings.Ttl, new(ReasonId.LeaderUnderRepair, new() { Text = job.Label }))
                : null
        ),
        new("J90", v =>
            v.Job is { } job
                ? new Wait(new(ReasonId.JobRunning, new() { Text = job.Label, Node = v.HasLease() ? v.Self : default }))
                : null
        ),
    ];

    private static Reason? WhyPointless(NodeView v, JobView job) =>
        job.Spec switch
        {
            { MayBeCut: true } when v.State.ShutdownRequested => new(ReasonId.EndCancelJob, new() { Text = job.Label }),

            // The key is not kept for an answer that nobody needs any more.
            JobSpec.PrePromote asked when Promotion.IsPointless(v, asked) => ReasonId.PrePromoteCalledOff,

            // The store had lost its data, and who has the cluster's is back: what is being made here would be a second writer beside it (S1).
            JobSpec.Bootstrap
            or JobSpec.BaseBackup
                when v.State.Operation is Bootstrap
                    && v.Cluster is { } cluster
                    && (v.LeaderIsAnother() || cluster.HasValidInitialize) => new(
                ReasonId.BootstrappedByAnother,
                new() { Node = v.LeaderName(), Text = cluster.Initialize }
            ),

            // Who might lead has no time for a leader that is gone.
            JobSpec.Compare or JobSpec.ReceiveRest when v.Unlocked() => new(
                ReasonId.ComparisonPointless,
                new() { Text = job.Label }
            ),
            JobSpec.CheckPromotion when v.Unlocked() => new(ReasonId.ComparisonPointless, new() { Text = job.Label }),
            _ => null,
        };

    /// <summary>Another node is the known, reachable, running primary of the same system identifier (S5).</summary>
    private static bool MayRepair(NodeView v, JobView job) =>
        v.Cluster is { } cluster
        && v.RunningPrimary() is { } primary
        && (job.Spec is JobSpec.Discard { Reason: DiscardReason.Requested } || !v.HasNewerHistory())
        && (
            v.Directory() is { } directory
                ? cluster.Initialize == directory.SystemIdentifier
                : IsAskedFor(v, job, cluster)
        )
        && (job.Spec is not JobSpec.Rewind { Leader.Name: var from } || from == primary.Name); // another may lead since it was begun

    /// <summary>What lies here is no database, and the operator has asked for one in its place.</summary>
    private static bool IsAskedFor(NodeView v, JobView job, ClusterState cluster) =>
        v.Postgres.Directory is DataDirectory.Foreign
        && job.Spec is JobSpec.Discard { SystemIdentifier: var wanted }
        && cluster.Initialize == wanted;
}
