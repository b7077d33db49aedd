using System.Globalization;

namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>
/// Writes the results of the soak tests line by line, to standard output and to <c>figures.txt</c> in the log
/// directory.
/// </summary>
internal static class SoakReport
{
    /// <summary>Adds a line with the minimum, median, 99th percentile and maximum of some durations.</summary>
    /// <param name="label">The label, at most 60 characters long.</param>
    /// <param name="limit">The guaranteed limit, as text.</param>
    public static void AddDistribution(string label, IReadOnlyCollection<TimeSpan> values, string limit) =>
        Add(label, values.Count, values.Count == 0 ? "none" : FormatDistribution(values), limit);

    public static void AddCount(string label, int rounds, int value, string limit) =>
        Add(label, rounds, value.ToString(CultureInfo.InvariantCulture), limit);

    public static void Add(string label, int rounds, string value, string limit)
    {
        var line = $"{label, -66} {rounds, 4}  {value} ({limit})";
        Console.WriteLine(line);
        TestArtifacts.AppendLine("figures.txt", line);
    }

    private static string FormatDistribution(IReadOnlyCollection<TimeSpan> values)
    {
        var sorted = values.Order().ToArray();
        return string.Create(
            CultureInfo.InvariantCulture,
            $"min {FormatSeconds(sorted[0])}  p50 {FormatSeconds(GetPercentile(sorted, 0.50))}  p99 {FormatSeconds(GetPercentile(sorted, 0.99))}  max {FormatSeconds(sorted[^1])} s"
        );
    }

    /// <summary>Returns a percentile by the nearest-rank method.</summary>
    private static TimeSpan GetPercentile(TimeSpan[] sorted, double fraction) =>
        sorted[(int)Math.Ceiling(fraction * sorted.Length) - 1];

    private static string FormatSeconds(TimeSpan value) =>
        value.TotalSeconds.ToString("0.000", CultureInfo.InvariantCulture);
}
