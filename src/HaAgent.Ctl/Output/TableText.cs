using System.Globalization;
using System.Text;

namespace HaAgent.Ctl.Output;

/// <summary>Renders a table with ASCII borders in the format of <c>patronictl</c>.</summary>
internal static class TableText
{
    /// <summary>The ranges of Unicode code points that take two terminal columns.</summary>
    private static readonly (int First, int Last)[] WideRanges =
    [
        (0x1100, 0x115F),
        (0x2E80, 0x303E),
        (0x3041, 0xA4CF),
        (0xAC00, 0xD7A3),
        (0xF900, 0xFAFF),
        (0xFE30, 0xFE6F),
        (0xFF00, 0xFF60),
        (0xFFE0, 0xFFE6),
        (0x1F300, 0x1FAFF),
        (0x20000, 0x3FFFD),
    ];

    public static string Render(Column[] columns, IReadOnlyList<string[]> rows, string title)
    {
        var header = columns.Select(column => column.Title).ToArray();
        var widths = header
            .Select((text, at) => rows.Select(row => Width(row[at])).Append(Width(text)).Max())
            .ToArray();
        var rule = "+" + string.Concat(widths.Select(width => new string('-', width + 2) + "+"));
        var separate = rows.Any(row => row.Any(cell => cell.Contains('\n', StringComparison.Ordinal)));

        var table = new StringBuilder();
        Line(table, Titled(rule, title));
        Row(table, [.. columns.Select(column => column with { Painted = null })], widths, header);
        Line(table, rule);
        for (var at = 0; at < rows.Count; at++)
        {
            if (separate && at > 0)
            {
                Line(table, rule);
            }

            Row(table, columns, widths, rows[at]);
        }

        Line(table, rule);
        return table.ToString();
    }

    /// <summary>Returns the number of terminal columns that the text occupies.</summary>
    internal static int DisplayWidth(string text) => text.EnumerateRunes().Sum(GetRuneWidth);

    /// <summary>Returns 0 for combining marks, 2 for most East Asian characters and emoji, and 1 otherwise.</summary>
    private static int GetRuneWidth(Rune rune)
    {
        var category = Rune.GetUnicodeCategory(rune);
        if (category is UnicodeCategory.NonSpacingMark or UnicodeCategory.EnclosingMark or UnicodeCategory.Format)
        {
            return 0;
        }

        return WideRanges.Any(range => rune.Value >= range.First && rune.Value <= range.Last) ? 2 : 1;
    }

    private static int Width(string cell) => cell.Split('\n').Max(DisplayWidth);

    private static string Titled(string rule, string title)
    {
        var shown = title[..Math.Min(title.Length, rule.Length - 2)];
        return "+" + shown + rule[(1 + shown.Length)..];
    }

    private static void Row(StringBuilder table, Column[] columns, int[] widths, string[] cells)
    {
        var lines = cells.Select(cell => cell.Split('\n')).ToArray();
        for (var line = 0; line < lines.Max(cell => cell.Length); line++)
        {
            for (var at = 0; at < columns.Length; at++)
            {
                var text = line < lines[at].Length ? lines[at][line] : "";
                var padding = new string(' ', widths[at] - DisplayWidth(text));
                text = columns[at].Painted?.Invoke(text) ?? text;
                table.Append("| ").Append(columns[at].AlignRight ? padding + text : text + padding).Append(' ');
            }

            Line(table, "|");
        }
    }

    private static void Line(StringBuilder table, string text) => table.Append(text).Append('\n');
}
