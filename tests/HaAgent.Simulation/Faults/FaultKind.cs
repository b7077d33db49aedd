using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Etcd;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Faults;

/// <summary>A type of fault that the simulator can inject.</summary>
/// <param name="Name">The name in fault plans and coverage reports.</param>
/// <param name="Weight">The probability of this fault, relative to the other kinds.</param>
/// <param name="Begin">
/// Injects the fault. Returns null if it does not apply to the current state of the cluster.
/// </param>
internal sealed record FaultKind(string Name, int Weight, Func<FaultScene, FaultInAction?> Begin)
{
    /// <summary>
    /// The minimum number of hits in 1,000 histories. It is well below the observed number, because every change to the
    /// code changes the histories.
    /// </summary>
    public int Wanted { get; init; } = 105;

    /// <summary>
    /// True if the fault only rolls back the DCS, which must not stop the primary of a healthy cluster.
    /// </summary>
    public bool RollsBackDcs { get; init; }
}

/// <summary>Gives a fault access to the cluster and to the random stream that selects its targets.</summary>
internal sealed class FaultScene(
    SimCluster cluster,
    Chance chance,
    Checkers.Exceptions exceptions,
    Action<string> mattered
)
{
    public SimCluster Cluster { get; } = cluster;
    public Chance Chance { get; } = chance;
    public Checkers.Exceptions Exceptions { get; } = exceptions;
    public SimWorld World => Cluster.World;
    public required Backups Backups { get; init; }

    /// <summary>Injects another fault immediately, unless the fault phase has ended.</summary>
    public required Action<FaultKind> FollowUp { get; init; }
    public SimEtcd Etcd => Cluster.Etcd;
    public SimNetwork Network => Cluster.World.Network;

    /// <summary>Records for the coverage report that the fault occurred when it could do harm.</summary>
    public void Matters(string kind) => mattered(kind);

    /// <summary>Returns the leader with a probability of 75%, and otherwise a random node.</summary>
    public SimNode SomeNode() =>
        Cluster.LeaderNode is { } leader && Chance.Happens(0.75) ? leader : Chance.OneOf(Cluster.Nodes);

    public SimNode? OtherThan(SimNode node)
    {
        var others = Cluster.Nodes.Where(other => other != node).ToArray();
        return others.Length == 0 ? null : Chance.OneOf(others);
    }

    /// <summary>Returns a random duration that exceeds the lease TTL with a probability of 75%.</summary>
    public TimeSpan BeyondLease() =>
        Chance.Happens(0.75)
            ? Chance.Seconds(Cluster.Plan.Ttl, Cluster.Plan.Ttl + 15)
            : Chance.Seconds(0.5, Cluster.Plan.Ttl);

    public bool IsLeader(SimNode node) => Cluster.Leader == node.Name;
}

/// <summary>A fault that has been injected.</summary>
/// <param name="What">A description of the target, for the log.</param>
/// <param name="Lasts">The duration, or zero for an instantaneous fault.</param>
/// <param name="End">Undoes the fault. It must be harmless if the fault was already undone.</param>
internal sealed record FaultInAction(string What, TimeSpan Lasts, Action? End = null);
