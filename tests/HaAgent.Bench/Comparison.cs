using System.Globalization;

namespace HaAgent.Bench;

/// <summary>The table: a line for each figure of ours, and beside it what the other contender has of the same, if there is one.</summary>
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

    /// <summary>Aligned, for a terminal.</summary>
    public string Plain()
    {
        var widths = _rows[0].Select((_, column) => _rows.Max(row => row[column].Length)).ToArray();
        return string.Join(
            '\n',
            _rows.Select(row =>
                string.Join(
                        "   ",
                        row.Select(
                            (cell, column) => column == 0 ? cell.PadRight(widths[0]) : cell.PadLeft(widths[column])
                        )
                    )
                    .TrimEnd()
            )
        );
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
