using System.Collections.Immutable;

namespace HaAgent.Simulation.Faults;

/// <summary>
/// Faults after which the cluster accepts no writes unless an agent intervenes, although the leader's agent is healthy.
/// They occur only in the simulation runs that <see cref="FaultPlan.HasServiceFaults"/> selects.
/// </summary>
internal static class ServiceFaults
{
    public static readonly ImmutableArray<FaultKind> All =
    [
        new("fast profile selected", 3, OperatorFaults.SelectFastProfile) { MinHits = 20 },
        new(CrashUnderLoad.Name, 6, CrashUnderLoad.Inject) { MinHits = 70 },
        ArchiveOutage.Kind,
        ForeignTimeline.Kind,
        StallFaults.HungPromotion,
        StallFaults.FrozenWalSender,
        WalDamage.Kind,
        WriteFaults.LongHang,
        WriteFaults.NoSpace,
    ];
}
