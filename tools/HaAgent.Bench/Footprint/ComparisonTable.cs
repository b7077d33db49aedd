using System.Globalization;

namespace HaAgent.Bench.Footprint;

/// <summary>
/// Builds the result table, with one row for each measurement of HaAgent. If another agent was measured too, each row
/// also shows that agent's value and the ratio of the two.
/// </summary>
internal static class ComparisonTable
{
    public static IReadOnlyList<string[]> BuildRows(BenchmarkCluster haAgent, BenchmarkCluster? other) =>
        [
            other is null ? ["", haAgent.Name] : ["", haAgent.Name, other.Name, "ratio"],
            .. haAgent.Results.Select(result => BuildRow(result, other)),
        ];

    private static string[] BuildRow(BenchmarkResult result, BenchmarkCluster? other) =>
        [result.Label, FormatValue(result), .. other is null ? [] : FormatComparisonCells(result, other.Results)];

    private static string[] FormatComparisonCells(BenchmarkResult haAgent, IEnumerable<BenchmarkResult> otherResults) =>
        otherResults.FirstOrDefault(result => result.Label == haAgent.Label) is { } match
            ? [FormatValue(match), (haAgent.Value / match.Value).ToString("0.00", CultureInfo.InvariantCulture)]
            : ["", ""];

    private static string FormatValue(BenchmarkResult result) =>
        result.Value.ToString(result.Format, CultureInfo.InvariantCulture);
}
