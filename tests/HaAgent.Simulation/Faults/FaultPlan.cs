using System.Collections.Immutable;
using System.Globalization;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Faults;

/// <summary>
/// The start times and kinds of the faults in a history. Each fault chooses its target when it is injected.
/// </summary>
internal sealed record FaultPlan(ImmutableArray<(TimeSpan At, FaultKind Kind)> Faults)
{
    private static readonly ImmutableArray<FaultKind> Ordinary =
    [
        .. ProcessFaults.All,
        .. NetworkFaults.All,
        .. ServerFaults.All,
        .. EtcdFaults.All,
        .. OperatorFaults.All,
    ];

    public static readonly ImmutableArray<FaultKind> Kinds = [.. Ordinary, .. RollbackFaults.All];

    /// <summary>
    /// Returns true for seeds 7, 11, 15 and so on. <c>eng/mutants.txt</c> uses these seeds only for mutants that need a
    /// rollback.
    /// </summary>
    public static bool HasRollbacks(ulong seed) => seed > 3 && seed % 4 == 3;

    public static FaultPlan Of(ulong seed, TimeSpan from, TimeSpan to)
    {
        var plan = OfOrdinaryFaults(seed, from, to);
        return HasRollbacks(seed) ? plan.WithRollbacks(Chance.Of(seed, "rollbacks"), from, to) : plan;
    }

    /// <summary>
    /// Adds rollback faults. Other faults often suspend the invariants that a rollback tests, so half of the plans keep
    /// few or none of them.
    /// </summary>
    private FaultPlan WithRollbacks(Chance chance, TimeSpan from, TimeSpan to)
    {
        var share = chance.OneOf([0, 0.25, 1, 1]);
        var faults = Faults.Where(_ => chance.Happens(share)).ToList();
        var count = share == 0 ? 1 + chance.Below(3) : 2 + chance.Below(4);
        for (var i = 0; i < count; i++)
        {
            faults.Add((chance.Between(from, to), Draw(RollbackFaults.All, chance)));
        }

        return new([.. faults.OrderBy(fault => fault.At)]);
    }

    /// <summary>Plans three faults in one history out of five, and otherwise many overlapping faults.</summary>
    private static FaultPlan OfOrdinaryFaults(ulong seed, TimeSpan from, TimeSpan to)
    {
        var chance = Chance.Of(seed, "faults");
        var count = chance.Happens(0.2) ? 3 : 14 + chance.Below(15);
        var faults = new List<(TimeSpan At, FaultKind Kind)>();
        for (var i = 0; i < count; i++)
        {
            var at = chance.Between(from, to);

            // One fault in three closely follows another, while the cluster is still recovering.
            if (faults.Count > 0 && chance.Happens(0.33))
            {
                at = faults[chance.Below(faults.Count)].At + chance.Seconds(0, 5);
            }

            faults.Add((at < to ? at : to, Draw(Ordinary, chance)));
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

    private static FaultKind Draw(ImmutableArray<FaultKind> kinds, Chance chance)
    {
        var ticket = chance.Below(kinds.Sum(kind => kind.Weight));
        foreach (var kind in kinds)
        {
            if ((ticket -= kind.Weight) < 0)
            {
                return kind;
            }
        }

        throw new InvalidOperationException("The random value exceeds the sum of the weights.");
    }
}
