using System.Globalization;
using HaAgent.Bench.Reporting;
using HaAgent.Testing.Cluster;

namespace HaAgent.Bench.Footprint;

/// <summary>Measures the throughput and latency of each leader's REST API with 32 concurrent clients.</summary>
internal static class RestBenchmark
{
    private const int Connections = 32;
    private const int Rounds = 3;
    private const int Seconds = 3;

    private static readonly string[] Paths = ["/patroni", "/cluster", "/metrics", "/primary"];

    /// <summary>
    /// Measures each endpoint three times with <c>wrk</c>, and adds the medians to each cluster's results.
    /// </summary>
    /// <returns>A note for each endpoint on which <c>wrk</c> reported errors.</returns>
    public static async Task<IReadOnlyList<string>> MeasureAsync(
        IReadOnlyList<BenchmarkCluster> clusters,
        CancellationToken cancellationToken
    )
    {
        var errorNotes = new List<string>();
        foreach (var path in Paths)
        {
            // Alternate between the clusters, so that a burst of other load on the machine affects all of them.
            var loads = new List<(BenchmarkCluster Cluster, HttpLoadResult Load)>();
            for (var run = 0; run < Rounds * clusters.Count; run++)
            {
                cancellationToken.ThrowIfCancellationRequested();
                var cluster = clusters[run % clusters.Count];
                var url = BenchmarkCluster.GetUrl(cluster.Leader, path);
                loads.Add((cluster, await HttpLoadResult.RunAsync(url, Connections, Seconds)));
            }

            foreach (var rounds in loads.GroupBy(load => load.Cluster, load => load.Load))
            {
                rounds.Key.Results.Add(
                    new BenchmarkResult(
                        $"GET {path}, requests per second",
                        Median.Compute(rounds.Select(load => ParseNumber(load.RequestsPerSecond))),
                        "#,0"
                    )
                );
                rounds.Key.Results.Add(
                    new BenchmarkResult(
                        $"GET {path}, median latency",
                        Median.Compute(rounds.Select(load => ParseMilliseconds(load.MedianLatency))),
                        "0.00 ms"
                    )
                );
                if (rounds.LastOrDefault(load => load.Errors.Length > 0) is { Errors: var errors })
                {
                    errorNotes.Add(
                        $"wrk reported errors for GET {path} on {rounds.Key.Name}. Last affected {Seconds} s round: {errors}."
                    );
                }
            }
        }

        return errorNotes;
    }

    /// <summary>Parses a duration as <c>wrk</c> prints it: <c>850.00us</c>, <c>1.23ms</c> or <c>1.02s</c>.</summary>
    private static double ParseMilliseconds(string time) =>
        time switch
        {
            [.. var number, 'u', 's'] => ParseNumber(number) / 1000,
            [.. var number, 'm', 's'] => ParseNumber(number),
            [.. var number, 's'] => ParseNumber(number) * 1000,
            _ => throw new FormatException($"Cannot parse the duration '{time}' in the output of wrk."),
        };

    private static double ParseNumber(string text) => double.Parse(text, CultureInfo.InvariantCulture);
}
