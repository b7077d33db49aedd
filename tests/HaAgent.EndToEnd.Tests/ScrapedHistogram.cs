using System.Globalization;
using System.Text.RegularExpressions;

namespace HaAgent.EndToEnd.Tests;

/// <summary>A Prometheus histogram of durations in seconds, parsed from <c>/metrics</c>.</summary>
/// <param name="Buckets">The upper bound and the cumulative count of each bucket. The last bound is infinity.</param>
internal sealed partial record ScrapedHistogram(IReadOnlyList<(double UpTo, long Count)> Buckets)
{
    public long Count => Buckets[^1].Count;

    public static ScrapedHistogram Read(string metrics, string name)
    {
        var buckets = Line()
            .Matches(metrics)
            .Where(line => line.Groups["name"].Value == name)
            .Select(line => (Bound(line.Groups["le"].Value), Number(line.Groups["count"].Value)))
            .ToList();
        return buckets.Count > 0
            ? new ScrapedHistogram(buckets)
            : throw new InvalidOperationException($"There is no histogram {name} in:\n{metrics}");
    }

    /// <summary>
    /// Returns the number of observations above <paramref name="seconds"/>, which must be the bound of a bucket.
    /// </summary>
    public long Above(double seconds) => Count - Buckets.Single(bucket => bucket.UpTo == seconds).Count;

    /// <summary>Formats the non-cumulative count of each bucket that is not empty.</summary>
    public override string ToString()
    {
        var below = (UpTo: 0.0, Count: 0L);
        var classes = new List<string>();
        foreach (var bucket in Buckets)
        {
            if (bucket.Count > below.Count)
            {
                classes.Add(
                    double.IsInfinity(bucket.UpTo)
                        ? string.Create(
                            CultureInfo.InvariantCulture,
                            $"{bucket.Count - below.Count} above {below.UpTo} s"
                        )
                        : string.Create(
                            CultureInfo.InvariantCulture,
                            $"{bucket.Count - below.Count} up to {bucket.UpTo * 1000:0.#} ms"
                        )
                );
            }

            below = bucket;
        }

        return $"{Count} in total: {string.Join(", ", classes)}";
    }

    private static double Bound(string le) =>
        le == "+Inf" ? double.PositiveInfinity : double.Parse(le, CultureInfo.InvariantCulture);

    private static long Number(string count) => long.Parse(count, CultureInfo.InvariantCulture);

    [GeneratedRegex("""^(?<name>\w+)_bucket\{.*le="(?<le>[^"]+)"\} (?<count>\d+)$""", RegexOptions.Multiline)]
    private static partial Regex Line();
}
