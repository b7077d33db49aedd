using System.Globalization;
using HaAgent.Testing.Processes;

namespace HaAgent.Testing;

/// <summary>A run of <c>wrk</c>, an HTTP load generator.</summary>
/// <param name="Rate">Answers a second, as printed.</param>
/// <param name="Median">The time within which half of the answers came, as printed.</param>
/// <param name="Within">The time within which 99 of 100 answers came, as printed.</param>
/// <param name="Errors">Its lines about connections that failed or timed out, and about answers other than 2xx and 3xx; empty when
/// there were none.</param>
public sealed record HttpLoad(string Rate, string Median, string Within, string Errors)
{
    public static async Task<HttpLoad> RunAsync(string url, int connections = 8, int seconds = 4)
    {
        var (clients, length) = (
            connections.ToString(CultureInfo.InvariantCulture),
            seconds.ToString(CultureInfo.InvariantCulture)
        );
        var result = (
            await Command.RunAsync(
                InstalledPrograms.Wrk,
                ["--threads", "1", "--connections", clients, "--duration", $"{length}s", "--latency", url],
                TimeSpan.FromSeconds(60)
            )
        ).OrThrow();
        var lines = result.Out.Split('\n').Select(line => line.Trim()).ToArray();
        return new HttpLoad(Of("Requests/sec:"), Of("50%"), Of("99%"), string.Join("; ", lines.Where(IsTrouble)));

        string Of(string title) =>
            lines.Single(line => line.StartsWith(title, StringComparison.Ordinal))[title.Length..].Trim();

        static bool IsTrouble(string line) =>
            line.StartsWith("Socket errors:", StringComparison.Ordinal)
            || line.StartsWith("Non-2xx or 3xx responses:", StringComparison.Ordinal);
    }
}
