using System.Globalization;

namespace HaAgent.Bench;

/// <summary>
/// The result table. It has one row for each measurement of HaAgent, with the value of the other agent and the ratio if
/// another agent was measured.
/// </summary>
internal sealed class Comparison
{
    private readonly List<string[]> _rows;

    public Comparison(Contender ours, Contender? other)
    {
        _rows = [other is null ? ["", ours.Name] : ["", ours.Name, other.Name, "ratio"]];
        _rows.AddRange(
            ours.Figures.Select(figure =>
                (string[])[figure.What, Text(figure), .. other is null ? [] : Beside(figure, other.Figures)]
            )
        );
    }

    /// <summary>Formats the table with aligned columns, for a terminal.</summary>
    public string Plain()
    {
        var widths = _rows[0].Select((_, column) => _rows.Max(row => row[column].Length)).ToArray();
        return string.Join('\n', _rows.Select(row => string.Join("   ", row.Select(Pad)).TrimEnd()));

        string Pad(string cell, int column) => column == 0 ? cell.PadRight(widths[0]) : cell.PadLeft(widths[column]);
    }

    public string Markdown()
    {
        string[] alignment = [.. _rows[0].Select((_, column) => column == 0 ? "---" : "---:")];
        return string.Join(
            '\n',
            _rows.Take(1).Append(alignment).Concat(_rows.Skip(1)).Select(row => $"| {string.Join(" | ", row)} |")
        );
    }

    private static string[] Beside(Figure ours, IEnumerable<Figure> theirs) =>
        theirs.FirstOrDefault(figure => figure.What == ours.What) is { } same
            ? [Text(same), (ours.Value / same.Value).ToString("0.00", CultureInfo.InvariantCulture)]
            : ["", ""];

    private static string Text(Figure figure) => figure.Value.ToString(figure.Format, CultureInfo.InvariantCulture);
}
