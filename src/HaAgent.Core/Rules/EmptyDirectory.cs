using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>No data directory yet: create the cluster, copy a member, or wait for somebody to create it.</summary>
internal static class EmptyDirectory
{
    public static readonly ImmutableArray<Rule> Rules =
    [
        new("E10", v => v.Paused() ? new Wait(ReasonId.DirectoryEmptyInPause) : null),
        // What this agent began to make is gone, and nobody else says that it is making one: the claim is its own, and void.
        new("E15", v =>
            v.Unlocked()
            && v.State.DiscardedUnfinished
            && v.Cluster is { Initialize: "" } cluster
            && !cluster.Members.Any(member => member.Name != v.Self && MayBeBootstrapping(member))
                ? new DeleteInitialize(ReasonId.ClaimVoid)
                : null
        ),
        new("E18", v => v.Cluster is { Leader: null, Initialize: null } ? LockReclaim.AwaitPrimary(v) : null),
        // The claim is tied to the own member key, so that a lost reply still shows whose it is: first that key is there.
        new("E20", v => v.Cluster is { Leader: null, Initialize: null } cluster
            && v.Settings.MayBootstrap
            && WhyNotLead.Barred(v) is null
            && v.Promised() is null
            && !IsKnownToExist(v)
                ? cluster.Find(v.Self) is null
                    ? new Wait(ReasonId.MayBootstrap)
                    : new CreateInitialize(ReasonId.MayBootstrap)
                : null),
        new("E40", v =>
            NewCopy.NextAt(v) is { } next && v.At < next ? new Wait(ReasonId.RepairBackOff, next) : NewCopy.Make(v)
        ),
        new("E50", NewCopy.MakeWithoutLeader),
        new("E90", _ => new Wait(ReasonId.WaitingForLeader)),
    ];

    /// <summary>It makes the cluster, starts it for the first time, or creates its users.</summary>
    private static bool MayBeBootstrapping(Member member) =>
        StatesOfBootstrap.Any(state => member.State == Wire.StateText(state));

    private static readonly ImmutableArray<PostgresState> StatesOfBootstrap =
    [
        PostgresState.InitializingNewCluster,
        PostgresState.CreatingReplica,
        PostgresState.RunningCustomBootstrap,
        PostgresState.Starting,
        PostgresState.StartingAfterCustomBootstrap,
        PostgresState.Running,
    ];

    /// <summary>
    /// A store that forgot the cluster is no store without one: who has seen its name, or sees a member that runs, creates no second one.
    /// </summary>
    private static bool IsKnownToExist(NodeView v) =>
        v.State.Store.HasJoined
        || v.Cluster?.Members.Any(member =>
            member.Name != v.Self && (member.IsRunning || member.State == Wire.StateText(PostgresState.Diverged))
        ) == true;
}
