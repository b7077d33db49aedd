using HaAgent.Testing.Cluster;
using Npgsql;

namespace HaAgent.Bench.Footprint;

/// <summary>Measures the CPU time of the agents of one cluster while a load balancer checks them.</summary>
internal static class ClientLoad
{
    private const int SecondsBetweenChecks = 3;

    private static readonly string[] CheckedPaths = ["/primary", "/replica"];

    /// <summary>The load, for the notes below the result table.</summary>
    public static string Description =>
        $"Health checks request {string.Join(" and ", CheckedPaths)} from each node every {SecondsBetweenChecks} s, each on a new connection. Writes are one commit per second.";

    /// <summary>Generates the load, and adds the CPU times to the cluster's results.</summary>
    /// <param name="withWrites">Whether a client also commits once per second.</param>
    public static async Task MeasureAsync(
        BenchmarkCluster cluster,
        bool withWrites,
        TimeSpan duration,
        CancellationToken cancellationToken
    )
    {
        using var http = new HttpClient { DefaultRequestHeaders = { ConnectionClose = true } };
        await using var connection = await cluster.Leader.ConnectAsync();
        await using var commit = new NpgsqlCommand("SELECT pg_logical_emit_message(true, 'bench', '')", connection);
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        var before = cluster.Nodes.ToDictionary(node => node, ReadCpuTime);
        for (var second = 0; second < duration.TotalSeconds; second++)
        {
            if (second % SecondsBetweenChecks == 0)
            {
                await CheckHealthAsync(http, cluster, cancellationToken);
            }

            if (withWrites)
            {
                await commit.ExecuteNonQueryAsync(cancellationToken);
            }

            await timer.WaitForNextTickAsync(cancellationToken);
        }

        var used = cluster.Nodes.ToDictionary(
            node => node,
            node => (ReadCpuTime(node) - before[node]) / duration.TotalMinutes
        );
        var label = $"CPU time per minute with health checks{(withWrites ? " and writes" : "")}";
        cluster.Results.AddRange([
            new BenchmarkResult($"{label}, leader", used[cluster.Leader], "0 ms"),
            new BenchmarkResult($"{label}, all three nodes", used.Values.Sum(), "0 ms"),
        ]);
    }

    /// <summary>Returns the CPU time of a node's agent and guard in milliseconds.</summary>
    private static double ReadCpuTime(TestNode node) =>
        BenchmarkCluster.GetAgentPids(node).Sum(pid => ProcessUsage.Read(pid).CpuTime.TotalMilliseconds);

    private static async Task CheckHealthAsync(
        HttpClient http,
        BenchmarkCluster cluster,
        CancellationToken cancellationToken
    )
    {
        foreach (var url in cluster.Nodes.SelectMany(_ => CheckedPaths, BenchmarkCluster.GetUrl))
        {
            using var response = await http.GetAsync(url, cancellationToken);
        }
    }
}
