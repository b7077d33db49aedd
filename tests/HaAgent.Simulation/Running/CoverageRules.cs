using System.Globalization;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Faults;

namespace HaAgent.Simulation.Running;

/// <summary>What a campaign must have seen, per 1,000 histories. What is not covered is not proven.</summary>
internal static class CoverageRules
{
    private const int PerDeed = 15;

    private static readonly (string What, int AtLeast)[] Events =
    [
        ("leader changes", 1500),
        ("leader changes by expiry", 200),
        ("two candidates raced within 50 ms", 100),
        ("promotion outlived the ttl", 50),
        ("races judged", 500),
        ("refusals judged", 1000),
        ("short times in force", 50),
        ("commit waited for a standby", 100_000),
        ("logical slot copied", 300),
        ("subscriber went on with another primary", 100),
        ("elections by synchronous standbys judged", 100),
        ("members agreed to a primary", 100),
        ("gates judged", 1500),
        ("DCS rollbacks under a healthy cluster", 8),
    ];

    /// <summary>Histories that may end with an operator's task: were there more, the checkers would excuse what they are there to find.</summary>
    private static readonly (string Excuse, int AtMost)[] Excuses =
    [
        ("the operator is needed", 40),
        ("replica needs a new copy", 120),
        (RecoveryOperator.Counted, 80),
        ("blind spot", 250),
    ];

    /// <returns>False when something was seen too rarely.</returns>
    public static bool Check(Campaign campaign, TextWriter to)
    {
        var scale = campaign.Done / 1000.0;
        var ok = true;
        void Demand(string what, int atLeast)
        {
            var seen = campaign.Coverage.GetValueOrDefault(what);
            var enough = seen >= Math.Floor(atLeast * scale);
            ok &= enough;
            to.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"  {(enough ? "  " : "!!")} {what, -44} {seen, 8} (per 1,000: {seen / scale, 8:0}, wanted {atLeast})"
                )
            );
        }

        to.WriteLine("coverage:");
        foreach (var (what, atLeast) in Events)
        {
            Demand(what, atLeast);
        }

        foreach (var kind in FaultPlan.Kinds)
        {
            Demand($"fault {kind.Name}", kind.Wanted);
        }

        foreach (var deed in Deeds.Common.Select(deed => deed.ToString()).Order(StringComparer.Ordinal))
        {
            Demand(Deed.Counted + deed, PerDeed);
        }

        var known = Deeds.All.Select(deed => Deed.Counted + deed).ToHashSet();
        foreach (
            var what in campaign.Coverage.Keys.Where(what =>
                what.StartsWith(Deed.Counted, StringComparison.Ordinal) && !known.Contains(what)
            )
        )
        {
            ok = false;
            to.WriteLine($"  !! {what, -44} is missing in {nameof(Deeds)}");
        }

        foreach (var (excuse, atMost) in Excuses)
        {
            var seen = campaign
                .Coverage.Where(pair => pair.Key.StartsWith(excuse, StringComparison.Ordinal))
                .Sum(pair => pair.Value);
            var few = seen <= atMost * Math.Max(1, scale);
            ok &= few;
            to.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"  {(few ? "  " : "!!")} {excuse, -44} {seen, 8} (per 1,000: {seen / scale, 8:0}, at most {atMost})"
                )
            );
        }

        foreach (var (what, seen) in campaign.Coverage)
        {
            if (!Demanded(what))
            {
                to.WriteLine(string.Create(CultureInfo.InvariantCulture, $"     {what, -44} {seen, 8}"));
            }
        }

        return ok;
    }

    private static bool Demanded(string what) =>
        what.StartsWith("fault ", StringComparison.Ordinal) || Deeds.Common.Any(deed => what == Deed.Counted + deed);
}
