using System.Collections.Immutable;
using System.Globalization;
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

    public static readonly ImmutableArray<FaultKind> Kinds = [.. Ordinary, .. RollbackFaults.All, .. ServiceFaults.All];

    /// <summary>
    /// Returns true if the seed's history includes rollback faults: seeds 7, 11, 15 and so on. <c>eng/mutants.txt</c>
    /// uses these seeds only for mutants that need a rollback.
    /// </summary>
    public static bool HasRollbacks(ulong seed) => seed > 3 && seed % 4 == 3;

    /// <summary>Returns true if the seed's history includes service faults: seeds 5, 9, 13 and so on.</summary>
    public static bool HasServiceFaults(ulong seed) => seed > 1 && seed % 4 == 1 && !ServiceFaults.All.IsEmpty;

    /// <summary>Returns true if the seed's history continues with maintenance and permanent faults.</summary>
    public static bool HasPermanentFaults(ulong seed) => seed % 2 == 0;

    public static FaultPlan FromSeed(ulong seed, TimeSpan from, TimeSpan to)
    {
        var plan = PlanOrdinaryFaults(seed, from, to);
        if (HasRollbacks(seed))
        {
            return plan.WithFaults(RollbackFaults.All, SimRandom.Create(seed, "rollbacks"), from, to);
        }

        return HasServiceFaults(seed)
            ? plan.WithFaults(ServiceFaults.All, SimRandom.Create(seed, "service faults"), from, to)
            : plan;
    }

    /// <summary>
    /// Adds faults of the given kinds. Ordinary faults often suspend the invariants that these kinds test, so half of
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

    private static FaultKind PickKind(ImmutableArray<FaultKind> kinds, SimRandom random)
    {
        var remainingWeight = random.NextInt(kinds.Sum(kind => kind.Weight));
        foreach (var kind in kinds)
        {
            if ((remainingWeight -= kind.Weight) < 0)
            {
                return kind;
            }
        }

        throw new InvalidOperationException("The random value exceeds the sum of the weights.");
    }
}
