using System.Globalization;

namespace HaAgent.Bench;

/// <summary>
/// The result table, with one row for each measurement of HaAgent. If another agent was measured too, each row also
/// shows that agent's value and the ratio of the two.
/// </summary>
internal sealed class ComparisonTable
{
    private readonly List<string[]> _rows;

    public ComparisonTable(BenchmarkCluster haAgent, BenchmarkCluster? other)
    {
        _rows = [other is null ? ["", haAgent.Name] : ["", haAgent.Name, other.Name, "ratio"]];
        _rows.AddRange(
            haAgent.Results.Select(result =>
                (string[])
                    [
                        result.Label,
                        FormatValue(result),
                        .. other is null ? [] : FormatComparisonCells(result, other.Results),
                    ]
            )
        );
    }

    /// <summary>Formats the table with aligned columns, for a terminal.</summary>
    public string ToPlainText()
    {
        var widths = _rows[0].Select((_, column) => _rows.Max(row => row[column].Length)).ToArray();
        return string.Join('\n', _rows.Select(row => string.Join("   ", row.Select(Pad)).TrimEnd()));

        string Pad(string cell, int column) => column == 0 ? cell.PadRight(widths[0]) : cell.PadLeft(widths[column]);
    }

    public string ToMarkdown()
    {
        string[] alignment = [.. _rows[0].Select((_, column) => column == 0 ? "---" : "---:")];
        return string.Join(
            '\n',
            _rows.Take(1).Append(alignment).Concat(_rows.Skip(1)).Select(row => $"| {string.Join(" | ", row)} |")
        );
    }

    private static string[] FormatComparisonCells(BenchmarkResult haAgent, IEnumerable<BenchmarkResult> otherResults) =>
        otherResults.FirstOrDefault(result => result.Label == haAgent.Label) is { } match
            ? [FormatValue(match), (haAgent.Value / match.Value).ToString("0.00", CultureInfo.InvariantCulture)]
            : ["", ""];

    private static string FormatValue(BenchmarkResult result) =>
        result.Value.ToString(result.Format, CultureInfo.InvariantCulture);
}
