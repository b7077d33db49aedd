using System.Globalization;
using System.Text.RegularExpressions;

namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>A Prometheus histogram of durations in seconds, parsed from <c>/metrics</c>.</summary>
/// <param name="Buckets">The upper bound and the cumulative count of each bucket. The last bound is infinity.</param>
internal sealed partial record ScrapedHistogram(IReadOnlyList<(double UpTo, long Count)> Buckets)
{
    public long Count => Buckets[^1].Count;

    public static ScrapedHistogram Parse(string metrics, string name)
    {
        var buckets = BucketLine()
            .Matches(metrics)
            .Where(line => line.Groups["name"].Value == name)
            .Select(line => (ParseBound(line.Groups["le"].Value), ParseCount(line.Groups["count"].Value)))
            .ToList();
        return buckets.Count > 0
            ? new ScrapedHistogram(buckets)
            : throw new InvalidOperationException($"There is no histogram {name} in:\n{metrics}");
    }

    /// <summary>
    /// Returns the number of observations above <paramref name="seconds"/>. That value must be the upper bound of a
    /// bucket.
    /// </summary>
    public long CountAbove(double seconds) => Count - Buckets.Single(bucket => bucket.UpTo == seconds).Count;

    /// <summary>Formats the non-cumulative count of each bucket that is not empty.</summary>
    public override string ToString()
    {
        var previous = (UpTo: 0.0, Count: 0L);
        var parts = new List<string>();
        foreach (var bucket in Buckets)
        {
            if (bucket.Count > previous.Count)
            {
                parts.Add(
                    double.IsInfinity(bucket.UpTo)
                        ? string.Create(
                            CultureInfo.InvariantCulture,
                            $"{bucket.Count - previous.Count} above {previous.UpTo} s"
                        )
                        : string.Create(
                            CultureInfo.InvariantCulture,
                            $"{bucket.Count - previous.Count} up to {bucket.UpTo * 1000:0.#} ms"
                        )
                );
            }

            previous = bucket;
        }

        return $"{Count} in total: {string.Join(", ", parts)}";
    }

    private static double ParseBound(string le) =>
        le == "+Inf" ? double.PositiveInfinity : double.Parse(le, CultureInfo.InvariantCulture);

    private static long ParseCount(string count) => long.Parse(count, CultureInfo.InvariantCulture);

    [GeneratedRegex("""^(?<name>\w+)_bucket\{.*le="(?<le>[^"]+)"\} (?<count>\d+)$""", RegexOptions.Multiline)]
    private static partial Regex BucketLine();
}
