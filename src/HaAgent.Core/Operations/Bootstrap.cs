using System.Collections.Immutable;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Operations;

/// <summary>
/// This node has won the right to create the cluster: from initdb to the first leader key. The first member of a standby cluster copies the remote primary instead.
/// </summary>
public sealed record Bootstrap : Operation
{
    public BootstrapStep Step { get; private init; }

    public override string Label => "bootstrap";

    public override bool CreatesCluster => true;

    public override PostgresRole? RoleToShow(NodeView v) =>
        Step != BootstrapStep.Making ? null
        : v.Sql() is { InRecovery: false } ? PostgresRole.Primary
        : PostgresRole.Uninitialized;

    internal override Operation? After(NodeEvent happened, NodeState state) =>
        happened switch
        {
            JobEnded { Job: JobSpec.Bootstrap, Result: JobResult.Done }
            or JobEnded { Job: JobSpec.BaseBackup, Result: JobResult.Started { Outcome: not StartOutcome.Failed } } =>
                this with
                {
                    Step = BootstrapStep.Recording,
                },
            JobEnded { Job: JobSpec.Bootstrap or JobSpec.BaseBackup } => Failed(),
            FirstKeyAsked => null, // from there on it is a leader like any other
            Observed { Seen: var v } when Step == BootstrapStep.Recording && (!v.Running() || HasAnotherCluster(v)) =>
                Failed(),
            _ => this,
        };

    /// <summary>Whoever leads or is named meanwhile has the cluster: what was made here must not be written over it.</summary>
    private static bool HasAnotherCluster(NodeView v) => v.LeaderIsAnother() || v.IsNamedOtherwise();

    private Bootstrap Failed() => this with { Step = BootstrapStep.Failed };

    /// <summary>Nothing else is decided while this is under way.</summary>
    internal static readonly ImmutableArray<Rule> Rules =
    [
        // At once: another may lead, and what is acknowledged here is thrown away.
        new("B10", v =>
            HasFailed(v) && v.Running()
                ? new StartJob(
                    new JobSpec.Stop("stopping after a failed bootstrap", AtOnce: true),
                    ReasonId.BootstrapFailed
                )
                : null
        ),
        new("B20", v =>
            HasFailed(v) && v.Postgres.Directory is not DataDirectory.Empty
                ? Begin.Repair(v, new JobSpec.Discard(DiscardReason.CreationFailed, null), ReasonId.BootstrapFailed)
                : null
        ),
        new("B30", v => HasFailed(v) && v.Cluster is { } cluster
                ? cluster.Initialize == ""
                    ? new DeleteInitialize(ReasonId.BootstrapFailed)
                    : new Exit(1, StopFirst: false, ReasonId.BootstrapFailed)
                : null),
        new("B40", v => v.State.Operation is not Bootstrap { Step: BootstrapStep.Making } ? null
            : v.Remote() is { } remote
                ? new StartJob(
                    new JobSpec.BaseBackup(remote.HasAddress ? remote : null, SourceLeads: true),
                    new(ReasonId.CloneFromRemote, new() { Node = remote.Name })
                )
            : new StartJob(new JobSpec.Bootstrap(SyncView.NamesToBeginWith(v)), ReasonId.WonInitialize)),
        new("B60", v => v.StoreIsSilent() ? new Wait(ReasonId.StoreSilent)
            : v.Sql() is not { } sql || sql.InRecovery != (v.Settings.Standby is not null) || v.Directory() is null
                ? new Wait(ReasonId.BootstrapStillStarting)
            : null),
        new("B70", v =>
            v.Cluster is { HasValidInitialize: false } cluster && v.Directory() is { SystemIdentifier: var made }
                ? new WriteInitialize(
                    made,
                    KeyExists: cluster.Initialize is not null,
                    new(ReasonId.RecordBootstrap, new() { Text = made })
                )
                : null
        ),
        new("B80", v =>
            v.Cluster is { Config: null } cluster
                ? new WriteConfig(cluster.ConfigVersion, ReasonId.RecordBootstrap)
                : null
        ),
        // From the first leader key on this is a primary like any other, and none is without a guard.
        new("B90", v =>
            v.Guard.MissingSince is not null ? new Wait(ReasonId.NoGuard) : new TakeLease(ReasonId.FirstLeader)
        ),
    ];

    private static bool HasFailed(NodeView v) => v.State.Operation is Bootstrap { Step: BootstrapStep.Failed };
}

/// <summary>How far the creation of a cluster has come.</summary>
public enum BootstrapStep
{
    /// <summary>The <c>initialize</c> key was won; the data directory is being made.</summary>
    Making,

    /// <summary>The server runs; the records are being written.</summary>
    Recording,

    /// <summary>It went wrong: give the key back, clear away what was made, end.</summary>
    Failed,
}
