using System.Collections.Immutable;
using System.Globalization;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Faults;

/// <summary>
/// The start times and kinds of the faults in a history (one seeded simulation run). Each fault chooses its target when
/// it is injected.
/// </summary>
internal sealed record FaultPlan(ImmutableArray<(TimeSpan At, FaultKind Kind)> Faults)
{
    private static readonly ImmutableArray<FaultKind> Ordinary =
    [
        .. ProcessFaults.All,
        .. NetworkFaults.All,
        .. PostgresFaults.All,
        .. EtcdFaults.All,
        .. OperatorFaults.All,
    ];

    public static readonly ImmutableArray<FaultKind> Kinds =
    [
        .. Ordinary,
        .. RollbackFaults.All,
        .. ServiceFaults.All,
        FailedReadings.Kind,
        .. EvidenceFaults.All,
        .. TakeoverFaults.All,
    ];

    /// <summary>Returns true if the seed's history includes rollback faults.</summary>
    public static bool HasRollbacks(ulong seed) => SimRandom.Create(seed, "has rollbacks").NextBool(0.25);

    /// <summary>Returns true if the seed's history includes service faults.</summary>
    public static bool HasServiceFaults(ulong seed) => SimRandom.Create(seed, "has service faults").NextBool(0.3);

    /// <summary>Returns true if the seed's history continues with maintenance and permanent faults.</summary>
    public static bool HasPermanentFaults(ulong seed) => SimRandom.Create(seed, "has permanent faults").NextBool(0.5);

    /// <summary>Returns true if the seed's history continues with an operation instead.</summary>
    public static bool HasOperation(ulong seed) =>
        !HasPermanentFaults(seed) && SimRandom.Create(seed, "has operation").NextBool(0.6);

    /// <summary>Returns true if the seed's history continues with clean stops and starts instead.</summary>
    public static bool HasCleanStops(ulong seed) => !HasPermanentFaults(seed) && !HasOperation(seed);

    public static FaultPlan FromSeed(ulong seed, TimeSpan from, TimeSpan to)
    {
        var plan = PlanOrdinaryFaults(seed, from, to);
        if (HasServiceFaults(seed))
        {
            plan = plan.WithFaults(ServiceFaults.All, SimRandom.Create(seed, "service faults"), from, to);
        }

        if (SimRandom.Create(seed, "has evidence faults").NextBool(0.12))
        {
            plan = plan.WithFaults(EvidenceFaults.All, SimRandom.Create(seed, "evidence faults"), from, to);
        }

        if (ClusterPlan.FromSeed(seed).CanTakeOverEarly && SimRandom.Create(seed, "has takeover faults").NextBool(0.5))
        {
            plan = plan.WithFaults(TakeoverFaults.All, SimRandom.Create(seed, "takeover faults"), from, to);
        }

        if (HasRollbacks(seed))
        {
            plan = plan.WithFaults(RollbackFaults.All, SimRandom.Create(seed, "rollbacks"), from, to);
        }

        return new([.. plan.Faults.Concat(FailedReadings.Plan(seed, from, to)).OrderBy(fault => fault.At)]);
    }

    /// <summary>
    /// Adds faults of the given kinds. Ordinary faults often prevent the situations that these kinds test, so half of
    /// the plans drop most or all of the ordinary faults.
    /// </summary>
    private FaultPlan WithFaults(ImmutableArray<FaultKind> kinds, SimRandom random, TimeSpan from, TimeSpan to)
    {
        var keptFraction = random.Pick([0, 0.25, 1, 1]);
        var faults = Faults.Where(_ => random.NextBool(keptFraction)).ToList();
        var count = keptFraction == 0 ? 1 + random.NextInt(3) : 2 + random.NextInt(4);
        for (var i = 0; i < count; i++)
        {
            faults.Add((random.Between(from, to), PickKind(kinds, random)));
        }

        return new([.. faults.OrderBy(fault => fault.At)]);
    }

    /// <summary>Plans 14 to 28 faults, which may overlap. One history in five gets only three faults.</summary>
    private static FaultPlan PlanOrdinaryFaults(ulong seed, TimeSpan from, TimeSpan to)
    {
        var random = SimRandom.Create(seed, "faults");
        var count = random.NextBool(0.2) ? 3 : 14 + random.NextInt(15);
        var faults = new List<(TimeSpan At, FaultKind Kind)>();
        for (var i = 0; i < count; i++)
        {
            var at = random.Between(from, to);

            // One fault in three closely follows another, while the cluster is still recovering.
            if (faults.Count > 0 && random.NextBool(0.33))
            {
                at = faults[random.NextInt(faults.Count)].At + random.Seconds(0, 5);
            }

            faults.Add((at < to ? at : to, PickKind(Ordinary, random)));
        }

        return new([.. faults.OrderBy(fault => fault.At)]);
    }

    public override string ToString() =>
        string.Join(
            "; ",
            Faults.Select(fault =>
                string.Create(CultureInfo.InvariantCulture, $"{fault.At.TotalSeconds:0.0} s {fault.Kind.Name}")
            )
        );

    private static FaultKind PickKind(ImmutableArray<FaultKind> kinds, SimRandom random) =>
        random.PickByName(kinds, kind => (kind.Name, kind.Weight));
}
