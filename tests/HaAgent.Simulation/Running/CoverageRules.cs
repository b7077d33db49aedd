using System.Globalization;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Checkers;
using HaAgent.Simulation.Faults;

namespace HaAgent.Simulation.Running;

/// <summary>
/// Checks that a batch of histories exercised every fault and decision often enough. All numbers are per 1,000
/// histories.
/// </summary>
internal static class CoverageRules
{
    private const int PerDeed = 15;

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
        ("failsafe promises received", 100),
        ("write gates checked", 1500),
        ("DCS rollbacks under a healthy cluster", 8),
    ];

    /// <summary>Upper limits for exemptions, which could hide bugs if they were frequent.</summary>
    private static readonly (string CounterPrefix, int Maximum)[] Excuses =
    [
        (Convergence.OperatorNeeded, 40),
        (Convergence.ReinitNeeded, 120),
        (RecoveryOperator.Counted, 80),
        ("undetectable", 250),
    ];

    /// <summary>Writes the coverage report, in which "!!" marks each unmet requirement.</summary>
    /// <returns>True if all requirements are met.</returns>
    public static bool Check(Campaign campaign, TextWriter output)
    {
        output.WriteLine("coverage:");
        var isCovered = CheckMinimums(campaign, output);
        isCovered &= CheckDecisionsAreListed(campaign, output);
        isCovered &= CheckExemptionLimits(campaign, output);
        foreach (var (counter, count) in campaign.Coverage.Where(pair => !IsFaultOrCommonDecision(pair.Key)))
        {
            output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"     {counter, -44} {count, 8}"));
        }

        return isCovered;
    }

    private static bool CheckMinimums(Campaign campaign, TextWriter output)
    {
        var faults = FaultPlan.Kinds.Select(kind => ($"fault {kind.Name}", kind.Wanted));
        var decisions = Deeds
            .Common.Select(kind => Deed.Counted + kind)
            .Order(StringComparer.Ordinal)
            .Select(counter => (counter, PerDeed));
        var scale = campaign.Done / 1000.0;
        var areAllMet = true;
        foreach (var (counter, minimum) in Events.Concat(faults).Concat(decisions))
        {
            var count = campaign.Coverage.GetValueOrDefault(counter);
            var isMet = count >= Math.Floor(minimum * scale);
            areAllMet &= isMet;
            output.WriteLine($"{FormatCounter(isMet, counter, count, scale)}, at least {minimum})");
        }

        return areAllMet;
    }

    private static bool CheckDecisionsAreListed(Campaign campaign, TextWriter output)
    {
        var listed = Deeds.All.Select(kind => Deed.Counted + kind).ToHashSet();
        var unlisted = campaign
            .Coverage.Keys.Where(counter =>
                counter.StartsWith(Deed.Counted, StringComparison.Ordinal) && !listed.Contains(counter)
            )
            .ToList();
        foreach (var counter in unlisted)
        {
            output.WriteLine($"  !! {counter, -44} is missing in {nameof(Deeds)}");
        }

        return unlisted.Count == 0;
    }

    private static bool CheckExemptionLimits(Campaign campaign, TextWriter output)
    {
        var scale = campaign.Done / 1000.0;
        var areAllMet = true;
        foreach (var (prefix, maximum) in Excuses)
        {
            var count = campaign
                .Coverage.Where(pair => pair.Key.StartsWith(prefix, StringComparison.Ordinal))
                .Sum(pair => pair.Value);
            var isMet = count <= maximum * Math.Max(1, scale);
            areAllMet &= isMet;
            output.WriteLine($"{FormatCounter(isMet, prefix, count, scale)}, at most {maximum})");
        }

        return areAllMet;
    }

    private static string FormatCounter(bool isMet, string counter, long count, double scale) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"  {(isMet ? "  " : "!!")} {counter, -44} {count, 8} (per 1,000: {count / scale, 8:0}"
        );

    private static bool IsFaultOrCommonDecision(string counter) =>
        counter.StartsWith("fault ", StringComparison.Ordinal)
        || Deeds.Common.Any(kind => counter == Deed.Counted + kind);
}
