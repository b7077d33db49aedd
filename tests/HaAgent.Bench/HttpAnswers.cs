using System.Globalization;
using HaAgent.Testing;

namespace HaAgent.Bench;

/// <summary>How fast the leaders' REST APIs answer 32 clients that ask as fast as they can.</summary>
internal static class HttpAnswers
{
    private const int Connections = 32;
    private const int Rounds = 3;
    private const int Seconds = 3;

    private static readonly string[] Paths = ["/patroni", "/cluster", "/metrics", "/primary"];

    /// <summary>Notes each contender's figures: of three rounds the middle one.</summary>
    /// <returns>What went wrong, in whole sentences.</returns>
    public static async Task<IReadOnlyList<string>> MeasureAsync(
        IReadOnlyList<Contender> contenders,
        CancellationToken stop
    )
    {
        var troubles = new List<string>();
        foreach (var path in Paths)
        {
            // They take turns, so that a noisy moment of the machine meets all of them.
            var loads = new List<(Contender Of, HttpLoad Load)>();
            for (var turn = 0; turn < Rounds * contenders.Count; turn++)
            {
                stop.ThrowIfCancellationRequested();
                var contender = contenders[turn % contenders.Count];
                loads.Add((contender, await HttpLoad.RunAsync(contender.Url(path), Connections, Seconds)));
            }

            foreach (var rounds in loads.GroupBy(load => load.Of, load => load.Load))
            {
                rounds.Key.Figures.Add(
                    new($"GET {path}, answers a second", Median.Of(rounds.Select(load => Number(load.Rate))), "#,0")
                );
                rounds.Key.Figures.Add(
                    new($"GET {path}, median", Median.Of(rounds.Select(load => Milliseconds(load.Median))), "0.00 ms")
                );
                if (rounds.LastOrDefault(load => load.Errors.Length > 0) is { Errors: var errors })
                {
                    troubles.Add(
                        $"wrk had trouble with GET {path} of {rounds.Key.Name}, the last time in {Seconds} s: {errors}."
                    );
                }
            }
        }

        return troubles;
    }

    /// <summary>wrk writes <c>850.00us</c>, <c>1.23ms</c> or <c>1.02s</c>.</summary>
    private static double Milliseconds(string time) =>
        time switch
        {
            [.. var number, 'u', 's'] => Number(number) / 1000,
            [.. var number, 'm', 's'] => Number(number),
            [.. var number, 's'] => Number(number) * 1000,
            _ => throw new FormatException($"wrk says '{time}': no time in seconds or less."),
        };

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);
}
