using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Operations;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Faults;

namespace HaAgent.Simulation.Running;

/// <summary>Runs a random operation under random faults. It must end, and without a fault it must succeed.</summary>
/// <param name="inject">Starts a fault, which ends by itself.</param>
internal sealed class OperationPhase(FaultContext context, Action<FaultKind> inject)
{
    private const int MaxResumes = 3;
    private const string ToolHangs = "the tool hangs";

    private static readonly OperationKind[] Kinds =
    [
        OperationKind.Restore,
        OperationKind.Restore,
        OperationKind.Upgrade,
        OperationKind.Upgrade,
        OperationKind.Rollout,
        OperationKind.Backup,
    ];

    private static readonly string[] FaultNames =
    [
        "host lost",
        "agent killed",
        "agent killed at an await",
        "agent frozen",
        "postgres killed",
        "cut from etcd",
        "cut between two servers",
        "server isolated",
        ToolHangs,
    ];

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(15);

    private SimCluster Cluster => context.Cluster;

    private ClusterOperation? Operation => Cluster.Operations.Last ?? Cluster.Operations.Backups.Last;

    /// <summary>Acts as the operator while the caller enumerates the waits.</summary>
    public IEnumerable<PhaseWait> Run()
    {
        var request = new OperationRequest(context.Random.Pick(Kinds), DrainSeconds: 1)
        {
            Target = new(Lsn: Cluster.Postgres.LastCommit?.Lsn.Value),
            SkipInspection = true,
        };
        Cluster.Nodes.ToList().ForEach(node => node.OutdatedPid = node.Server.Instance!.Pid);
        context.World.Count($"operation on {Cluster.Plan.Backend}");
        yield return PhaseWait.For(TimeSpan.FromSeconds(2));
        if (request.Kind == OperationKind.Rollout && !CanSwitchOver())
        {
            Write(cluster => Start(cluster, request));
            yield return new(
                IsRefused,
                TimeSpan.FromSeconds(30),
                "the checks refuse a rollout that cannot switch over"
            );
            yield return PhaseWait.For(TimeSpan.FromSeconds(2));
            request = request with { KeepLeader = true };
        }

        yield return Request(cluster => Start(cluster, request));

        var faultCount = context.Random.Pick([0, 1, 1, 2]);
        for (var i = 0; i < faultCount; i++)
        {
            yield return PhaseWait.For(context.Random.Seconds(0, 12));
            var name = context.Random.Pick(FaultNames);
            if (name == ToolHangs)
            {
                context.World.Count(ToolHangs);
                (Cluster.Find(Operation!.Current?.Member ?? "") ?? Cluster.Nodes[0]).Cutovers.HangsNext = true;
                continue;
            }

            inject(FaultPlan.Kinds.Single(kind => kind.Name == name));
        }

        yield return WaitForEnd();
        if (faultCount == 0)
        {
            yield return new(
                () => Operation!.State == OperationState.Succeeded,
                TimeSpan.Zero,
                "the operation succeeds without a fault"
            );
        }

        for (var resumes = 0; resumes < MaxResumes && Operation!.CanContinue; resumes++)
        {
            yield return PhaseWait.For(TimeSpan.FromMinutes(1));
            yield return Request(cluster => OperationTransitions.Continue(cluster.Operations.Last!));
            yield return WaitForEnd();
        }

        // A rollout stops at the first failure, and leaves the decision to the operator.
        context.World.Count($"operation: {Operation!.State}");
        yield return new(() => !Operation.IsUnfinished, TimeSpan.Zero, "the operation is complete");
    }

    /// <summary>A switchover needs a synchronous standby, which the sites may rule out for this leader.</summary>
    private bool CanSwitchOver() =>
        Cluster.LeaderNode is not { } leader
        || Cluster.ReadDcs().Sync.Leader.IsNone
        || Cluster.Nodes.Any(node => node != leader && Cluster.Plan.MayBeSynchronous(node.Name, leader.Name));

    private PhaseWait WaitForEnd() => new(() => !Operation!.IsRunning, Timeout, "the operation ends");

    private bool IsRefused() => Operation is { State: OperationState.Failed, Current.Action: StepAction.CheckRestart };

    private ClusterOperation Start(ClusterState cluster, OperationRequest request) =>
        OperationTransitions.Start(cluster, request, Cluster.Nodes[0].Agent!.UtcNow);

    private PhaseWait Request(Func<ClusterState, ClusterOperation> change)
    {
        Write(change);
        return new(() => Operation is { IsRunning: true }, TimeSpan.FromSeconds(30), "the operation starts");
    }

    private void Write(Func<ClusterState, ClusterOperation> change)
    {
        foreach (var node in Cluster.Nodes)
        {
            node.Agent?.WriteOperation(change); // The compare-and-set lets one of the writes succeed.
        }
    }
}
