using System.Globalization;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Checkers;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Faults;

namespace HaAgent.Simulation.Running;

/// <summary>
/// Checks that a batch of histories (seeded simulation runs) exercised every fault and decision often enough. All
/// limits are per 1,000 histories.
/// </summary>
internal static class CoverageRequirements
{
    private const int MinPerDecisionKind = 15;

    /// <summary>A history that ends without a member that may lead does not test invariant L2.</summary>
    private const int MaxWithoutCandidate = 200;

    private static readonly (string Counter, int Minimum)[] Events =
    [
        ("leader changes", 1500),
        ("leader changes by expiry", 200),
        ("two candidates raced within 50 ms", 100),
        ("promotion outlived the ttl", 50),
        ("elections checked", 500),
        ("refused writes checked", 1000),
        ("short ttl in effect", 50),
        ("commit waited for a standby", 100_000),
        ("logical slot copied", 300),
        ("subscriber continued on another primary", 100),
        ("synchronous elections checked", 100),
        (EarlyTakeoverChecker.Counter, 10),
        ("failsafe promises received", 100),
        ("write gates checked", 1500),
        ("DCS rollbacks under a healthy cluster", 8),
        (WriteRecoveryChecker.Resumed, 200),
        (PermanentFaultPhase.SuccessorHit, 40),
        (PermanentFaultPhase.DuringDcsOutage, 40),
        (CleanStopChecker.AsynchronousRisk, 40),
        (CleanStopChecker.SynchronousRisk, 40),
        (CleanStopPhase.HostShutdown, 300),
        (AvailabilityChecker.Protected, 50_000),
        .. PermanentFaults.All.Select(fault => (fault.CoverageCounter, 15)),
        .. MaintenancePhase.Procedures.Select(procedure => (procedure.Name, 15)),
        .. Enum.GetValues<SimBackend>().Select(backend => ($"operation on {backend}", 8)),
    ];

    /// <summary>Writes the coverage report, in which "!!" marks each unmet requirement.</summary>
    /// <returns>True if all requirements are met.</returns>
    public static bool Check(HistoryBatch batch, TextWriter output)
    {
        output.WriteLine("coverage:");
        var isCovered = CheckMinimums(batch, output);
        isCovered &= CheckDecisionsAreListed(batch, output);
        isCovered &= CheckHistoriesWithoutCandidate(batch, output);
        foreach (var (counter, count) in batch.Coverage.Where(pair => !IsListedElsewhere(pair.Key)))
        {
            output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"     {counter, -44} {count, 8}"));
        }

        return isCovered;
    }

    private static bool CheckMinimums(HistoryBatch batch, TextWriter output)
    {
        var faults = FaultPlan.Kinds.Select(kind => ($"fault {kind.Name}", kind.MinHits));
        var decisions = DecisionCatalog
            .Common.Select(kind => DecisionKind.CoveragePrefix + kind)
            .Order(StringComparer.Ordinal)
            .Select(counter => (counter, MinPerDecisionKind));
        var scale = batch.CompletedCount / 1000.0;
        var areAllMet = true;
        foreach (var (counter, minimum) in Events.Concat(faults).Concat(decisions))
        {
            var count = batch.Coverage.GetValueOrDefault(counter);
            var isMet = count >= Math.Floor(minimum * scale);
            areAllMet &= isMet;
            output.WriteLine($"{FormatCounter(isMet, counter, count, scale)}, at least {minimum})");
        }

        return areAllMet;
    }

    private static bool CheckDecisionsAreListed(HistoryBatch batch, TextWriter output)
    {
        var listed = DecisionCatalog.All.Select(kind => DecisionKind.CoveragePrefix + kind).ToHashSet();
        var unlisted = batch
            .Coverage.Keys.Where(counter =>
                counter.StartsWith(DecisionKind.CoveragePrefix, StringComparison.Ordinal) && !listed.Contains(counter)
            )
            .ToList();
        foreach (var counter in unlisted)
        {
            output.WriteLine($"  !! {counter, -44} is missing in {nameof(DecisionCatalog)}");
        }

        return unlisted.Count == 0;
    }

    private static bool CheckHistoriesWithoutCandidate(HistoryBatch batch, TextWriter output)
    {
        var scale = batch.CompletedCount / 1000.0;
        const string Counter = WriteRecoveryChecker.NoCandidate;
        var count = batch.Coverage.GetValueOrDefault(Counter);
        var isMet = count <= MaxWithoutCandidate * Math.Max(1, scale);
        output.WriteLine($"{FormatCounter(isMet, Counter, count, scale)}, at most {MaxWithoutCandidate})");
        return isMet;
    }

    private static string FormatCounter(bool isMet, string counter, long count, double scale) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"  {(isMet ? "  " : "!!")} {counter, -44} {count, 8} (per 1,000: {count / scale, 8:0}"
        );

    private static bool IsListedElsewhere(string counter) =>
        counter.StartsWith("fault ", StringComparison.Ordinal)
        || counter.StartsWith(Excuse.CounterPrefix, StringComparison.Ordinal)
        || DecisionCatalog.Common.Any(kind => counter == DecisionKind.CoveragePrefix + kind);
}
