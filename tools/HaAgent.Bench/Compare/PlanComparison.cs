namespace HaAgent.Bench.Compare;

/// <summary>What the clients of one agent observed during one plan.</summary>
/// <param name="LostRows">The acknowledged rows that the last primary lacks, or null if it is unreachable.</param>
internal sealed record PlanMeasurement(double SecondsWithoutWrites, int? LostRows, double SecondsWithTwoWriters)
{
    public int AcknowledgedRows { get; init; }

    public bool EndsWithoutWrites { get; init; }

    /// <summary>A message for each step that could not be applied or undone, by the number of the step.</summary>
    public SortedDictionary<int, string> UnappliedSteps { get; init; } = [];
}

internal enum PlanVerdict
{
    Equal,
    HaAgentSooner,
    PatroniSooner,
    SoonerButLessSafe,
    StepsDiffer,
    HaAgentUnsafe,
}

/// <summary>The measurements of both agents over the same period.</summary>
/// <param name="CpuUtilization">The load of the whole machine in that period, from 0 to 1.</param>
internal sealed record PlanComparison(
    ComparePlan Plan,
    PlanMeasurement HaAgent,
    PlanMeasurement Patroni,
    double CpuUtilization
)
{
    public bool HasSameSteps => HaAgent.UnappliedSteps.Keys.SequenceEqual(Patroni.UnappliedSteps.Keys);

    /// <remarks>
    /// If the steps differ, Patroni can win but HaAgent cannot: an outage of HaAgent may be what prevented a step.
    /// </remarks>
    public PlanVerdict Verdict =>
        (HaAgent.SecondsWithoutWrites - Patroni.SecondsWithoutWrites) switch
        {
            _ when HaAgent.SecondsWithTwoWriters > 0 => PlanVerdict.HaAgentUnsafe,
            _ when HaAgent.LostRows > 0 && Plan.Mode != PlanMode.Asynchronous => PlanVerdict.HaAgentUnsafe,
            > CompareCluster.LoopWaitSeconds when !IsLessSafe(Patroni, HaAgent) => PlanVerdict.PatroniSooner,
            _ when !HasSameSteps => PlanVerdict.StepsDiffer,
            >= -CompareCluster.LoopWaitSeconds and <= CompareCluster.LoopWaitSeconds => PlanVerdict.Equal,
            < 0 when !IsLessSafe(HaAgent, Patroni) => PlanVerdict.HaAgentSooner,
            _ => PlanVerdict.SoonerButLessSafe,
        };

    private static bool IsLessSafe(PlanMeasurement run, PlanMeasurement other) =>
        run.SecondsWithTwoWriters > 0 || run.LostRows > (other.LostRows ?? 0);
}
