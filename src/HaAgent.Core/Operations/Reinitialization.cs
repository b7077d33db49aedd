using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Operations;

/// <summary>An operator has this node's copy made anew: stop, remove what is here, copy the leader or another replica.</summary>
/// <param name="FromLeader">From nobody else.</param>
public sealed record Reinitialization(bool FromLeader) : Operation
{
    public override string Label => JobSpec.Reinitialize;

    public override bool IsAskedFor => true;

    public override bool IsAboutToStop => true;

    public override bool ReplacesData => true;

    /// <summary>From the start: the leader removes a member in this state from <c>/sync</c>.</summary>
    public override PostgresState? StateToShow(NodeView v) => PostgresState.CreatingReplica;

    /// <summary>May it begin?</summary>
    /// <param name="force">What can be made again, or was asked for before, makes room.</param>
    internal static Verdict Judge(NodeView v, bool force) =>
        v.LeaderName().IsNobody ? new Verdict.Refused(503, "Cluster has no leader, can not reinitialize")
        : v.HasKey() || v.HasLease() ? new Verdict.Refused(503, "I am the leader, can not reinitialize")
        : v.MayBeWritable()
            ? new Verdict.Refused(503, "PostgreSQL may run as primary here, can not reinitialize: stop it first")
        : v.Remote() is { HasAddress: false }
            ? new Verdict.Refused(
                503,
                "standby_cluster has no host that could say it has this data, can not reinitialize: set standby_cluster.host"
            )
        : v.IsForeignCluster()
            ? new Verdict.Refused(
                503,
                "The data directory belongs to another cluster, can not reinitialize: move it away first"
            )
        : force && v.Job is { CancelRequested: false, Spec.MayBeCut: true } ? new Verdict.CancelJobFirst()
        : Requests.WhyBusy(v, force) ?? new Verdict.Admitted();

    internal static readonly ImmutableArray<Rule> Rules =
    [
        new("O45", v => SyncRelease.Until(v) is { } until ? new Wait(ReasonId.AwaitsSyncRelease, until) : null),
        // Nothing is touched before another node is the running primary; and that node itself is asked before anything is removed (S5).
        new("O50", v =>
            IsPossible(v) && v.Running() && !v.MayBeWritable() && v.RunningPrimary() is not null
                ? new StartJob(
                    new JobSpec.Stop(JobSpec.Reinitialize, AtOnce: true),
                    new(ReasonId.ReinitBegins, new() { Node = v.LeaderName() })
                )
                : null
        ),
        new("O60", v =>
            IsPossible(v) && HasSomethingToRemove(v) && v.RunningPrimary() is { } primary
                ? Begin.Repair(
                    v,
                    new JobSpec.Discard(DiscardReason.Requested, primary, v.Cluster?.Initialize ?? ""),
                    new(ReasonId.ReinitDiscards, new() { Node = primary.Name })
                )
                : null
        ),
        new("O65", v =>
            IsPossible(v) && HasSomethingToRemove(v)
                ? new Wait(new(ReasonId.ReinitAwaitsLeader, new() { Node = v.LeaderName() }))
                : null
        ),
        new("O70", v =>
            IsPossible(v)
            && v.Postgres.Directory is DataDirectory.Empty
            && !v.Running()
            && v.State.Operation is Reinitialization asked
                ? NewCopy.Make(v, asked.FromLeader, asked: true)
                : null
        ),
    ];

    private static bool IsPossible(NodeView v) => v.LeaderIsAnother() && !v.Guard.Fired;

    private static bool HasSomethingToRemove(NodeView v) =>
        !v.Running() && v.Postgres.Directory is DataDirectory.Initialized or DataDirectory.Foreign;

    internal override Operation? After(NodeEvent happened, NodeState state) =>
        happened switch
        {
            Observed { Seen: var seen } => IsDropped(seen with { State = state }) ? null : this,
            JobEnded { Job: JobSpec.BaseBackup, Result: JobResult.Started } => null, // it was made; that it starts is a matter of its own
            JobEnded
            {
                Job: JobSpec.Discard { Reason: DiscardReason.Requested } or JobSpec.Stop { Why: JobSpec.Reinitialize },
                Result: not JobResult.Done
            } => null,
            _ => this,
        };

    /// <summary>Before anything was removed, this server may be the one that is needed.</summary>
    private static bool IsDropped(NodeView v) =>
        v.HasKey() || v.HasLease() || (v.Job is null && v.Unlocked() && v.Directory() is not null);
}
