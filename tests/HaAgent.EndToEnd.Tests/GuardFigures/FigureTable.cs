using System.Globalization;

namespace HaAgent.EndToEnd.Tests.GuardFigures;

/// <summary>
/// Writes the results of the soak tests line by line, to standard output and to <c>figures.txt</c> in the log
/// directory.
/// </summary>
internal static class FigureTable
{
    /// <summary>Adds a line with the minimum, median, 99th percentile and maximum of some durations.</summary>
    /// <param name="what">The label, at most 60 characters long.</param>
    /// <param name="limit">The guaranteed limit, as text.</param>
    public static void Distribution(string what, IReadOnlyCollection<TimeSpan> values, string limit) =>
        Add(what, values.Count, values.Count == 0 ? "none" : Text(values), limit);

    public static void Count(string what, int rounds, int value, string limit) =>
        Add(what, rounds, value.ToString(CultureInfo.InvariantCulture), limit);

    public static void Add(string what, int rounds, string value, string limit)
    {
        var line = $"{what, -66} {rounds, 4}  {value} ({limit})";
        Console.WriteLine(line);
        Measured.Append("figures.txt", line);
    }

    private static string Text(IReadOnlyCollection<TimeSpan> values)
    {
        var sorted = values.Order().ToArray();
        return string.Create(
            CultureInfo.InvariantCulture,
            $"min {Seconds(sorted[0])}  p50 {Seconds(Rank(sorted, 0.50))}  p99 {Seconds(Rank(sorted, 0.99))}  max {Seconds(sorted[^1])} s"
        );
    }

    /// <summary>Returns a percentile by the nearest-rank method.</summary>
    private static TimeSpan Rank(TimeSpan[] sorted, double part) => sorted[(int)Math.Ceiling(part * sorted.Length) - 1];

    private static string Seconds(TimeSpan value) => value.TotalSeconds.ToString("0.000", CultureInfo.InvariantCulture);
}
