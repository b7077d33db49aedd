using System.Globalization;
using HaAgent.Testing;

namespace HaAgent.Bench;

/// <summary>Measures the throughput and latency of each leader's REST API with 32 concurrent clients.</summary>
internal static class HttpAnswers
{
    private const int Connections = 32;
    private const int Rounds = 3;
    private const int Seconds = 3;

    private static readonly string[] Paths = ["/patroni", "/cluster", "/metrics", "/primary"];

    /// <summary>Adds the median of three rounds to the results of each cluster.</summary>
    /// <returns>A note for each endpoint on which <c>wrk</c> reported errors.</returns>
    public static async Task<IReadOnlyList<string>> MeasureAsync(
        IReadOnlyList<Contender> contenders,
        CancellationToken stop
    )
    {
        var troubles = new List<string>();
        foreach (var path in Paths)
        {
            // Alternate between the clusters, so that a burst of other load on the machine affects all of them.
            var loads = new List<(Contender Cluster, HttpLoad Load)>();
            for (var turn = 0; turn < Rounds * contenders.Count; turn++)
            {
                stop.ThrowIfCancellationRequested();
                var contender = contenders[turn % contenders.Count];
                loads.Add((contender, await HttpLoad.RunAsync(contender.Url(path), Connections, Seconds)));
            }

            foreach (var rounds in loads.GroupBy(load => load.Cluster, load => load.Load))
            {
                rounds.Key.Figures.Add(
                    new Figure(
                        $"GET {path}, requests per second",
                        Median.Of(rounds.Select(load => Number(load.Rate))),
                        "#,0"
                    )
                );
                rounds.Key.Figures.Add(
                    new Figure(
                        $"GET {path}, median latency",
                        Median.Of(rounds.Select(load => Milliseconds(load.Median))),
                        "0.00 ms"
                    )
                );
                if (rounds.LastOrDefault(load => load.Errors.Length > 0) is { Errors: var errors })
                {
                    troubles.Add(
                        $"wrk reported errors for GET {path} on {rounds.Key.Name}. Last affected {Seconds} s round: {errors}."
                    );
                }
            }
        }

        return troubles;
    }

    /// <summary>Parses a duration as <c>wrk</c> prints it: <c>850.00us</c>, <c>1.23ms</c> or <c>1.02s</c>.</summary>
    private static double Milliseconds(string time) =>
        time switch
        {
            [.. var number, 'u', 's'] => Number(number) / 1000,
            [.. var number, 'm', 's'] => Number(number),
            [.. var number, 's'] => Number(number) * 1000,
            _ => throw new FormatException($"Cannot parse the duration '{time}' in the output of wrk."),
        };

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);
}
