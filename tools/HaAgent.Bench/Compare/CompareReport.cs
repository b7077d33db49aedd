using HaAgent.Bench.Reporting;

namespace HaAgent.Bench.Compare;

/// <summary>The results of the plans that have ended so far.</summary>
/// <param name="notes">Sentences on how the results were measured.</param>
internal sealed class CompareReport(IReadOnlyList<string> notes)
{
    private static readonly string[] Header =
    [
        "Seed (HaAgent / Patroni)",
        "Seconds without writes",
        "Ends without writes",
        "Rows acknowledged",
        "Rows lost",
        "Seconds with two writers",
        "Steps not applied",
        "CPU",
        "Verdict",
    ];

    private readonly SortedList<int, PlanComparison> _results = [];
    private readonly SortedList<int, string> _failures = [];

    /// <summary>Whether every plan was measured, and HaAgent was safe in all of them.</summary>
    public bool HasPassed => _failures.Count == 0 && !DescribeAll(PlanVerdict.HaAgentUnsafe).Any();

    public void Add(PlanComparison result) => _results.Add(result.Plan.Seed, result);

    public void AddFailure(ComparePlan plan, string message) =>
        _failures.Add(plan.Seed, $"- Seed {plan.Seed}. {plan}\n  - {message.Split('\n')[0]}");

    public BenchmarkReport ToTable() =>
        new(
            [
                Header,
                .. _results.Values.Select(result => BuildRow($"{result.Plan.Seed}", [result], $"{result.Verdict}")),
                BuildTotal("Total", [.. _results.Values]),
                BuildTotal("Total with the same steps", [.. _results.Values.Where(result => result.HasSameSteps)]),
            ],
            notes
        );

    public string ToMarkdown() =>
        string.Join(
            '\n',
            "# HaAgent and Patroni under the same faults\n",
            ToTable().ToMarkdown(),
            FormatSection(
                "HaAgent had two writers or lost a synchronous commit",
                DescribeAll(PlanVerdict.HaAgentUnsafe)
            ),
            FormatSection("Patroni was back sooner without losing safety", DescribeAll(PlanVerdict.PatroniSooner)),
            FormatSection("The harness failed", _failures.Values),
            FormatSection("All measured plans", _results.Values.Select(Describe))
        );

    private static string FormatSection(string title, IEnumerable<string> items) =>
        $"## {title}\n\n{string.Join('\n', items.DefaultIfEmpty("None."))}\n";

    private static string Describe(PlanComparison result) =>
        string.Join(
            "\n  - ",
            [
                $"- [Seed {result.Plan.Seed}](seed-{result.Plan.Seed}). {result.Plan}",
                .. result.HaAgent.UnappliedSteps.Values.Select(message => $"HaAgent: {message}"),
                .. result.Patroni.UnappliedSteps.Values.Select(message => $"Patroni: {message}"),
            ]
        );

    private static string[] BuildTotal(string label, PlanComparison[] results) =>
        BuildRow(label, results, $"plans: {results.Length}");

    private static string[] BuildRow(string label, PlanComparison[] results, string verdict)
    {
        return
        [
            label,
            FormatBoth(runs => $"{runs.Sum(run => run.SecondsWithoutWrites):0.0}"),
            FormatBoth(runs => $"{runs.Count(run => run.EndsWithoutWrites)}"),
            FormatBoth(runs => $"{runs.Sum(run => run.AcknowledgedRows)}"),
            FormatBoth(runs => $"{runs.Sum(run => run.LostRows)}{(runs.Any(run => run.LostRows is null) ? "+?" : "")}"),
            FormatBoth(runs => $"{runs.Sum(run => run.SecondsWithTwoWriters):0.0}"),
            FormatBoth(runs => $"{runs.Sum(run => run.UnappliedSteps.Count)}"),
            $"{results.Average(result => (double?)result.CpuUtilization):0%}",
            verdict,
        ];

        string FormatBoth(Func<PlanMeasurement[], string> format) =>
            $"{format([.. results.Select(r => r.HaAgent)])} / {format([.. results.Select(r => r.Patroni)])}";
    }

    private IEnumerable<string> DescribeAll(PlanVerdict verdict) =>
        _results.Values.Where(result => result.Verdict == verdict).Select(Describe);
}
