using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.Bench.Clients;

/// <summary>A client that writes through an HAProxy with the usual check settings.</summary>
internal static class HaProxyPath
{
    public const string Note =
        "HAProxy: both agents have the same configuration, with on-marked-down shutdown-sessions. HaAgent also pushes to a TCP admin socket. The switchovers are spread over the check interval.";

    private const string Checks = "inter 3s fall 3 rise 2 on-marked-down shutdown-sessions";

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(3);

    public static async Task<ClientResult?> MeasureAsync(ClientRun run)
    {
        await using var haproxy = new HaProxyInstance();
        var push = new JsonObject
        {
            ["sockets"] = new JsonArray(haproxy.AdminAddress),
            ["backends"] = new JsonObject { ["write"] = "/primary" },
        };
        var overrides = run.Agent.IsPatroni
            ? []
            : new JsonObject { ["haagent"] = new JsonObject { ["haproxy"] = push } };
        await using var cluster = await TestCluster.PrepareAsync(
            run.Agent.ClusterOptions with
            {
                LocalOverrides = overrides,
            }
        );
        await haproxy.StartAsync(
            haproxy.GlobalSection
                + HaProxyInstance.FormatListener("write", haproxy.WritePort, "/primary", Checks, cluster.Nodes)
        );
        await cluster.StartAgentsAsync(run.CancellationToken);
        await using var writer = WriterClient.Start(
            [cluster.GetHaProxyConnectionString(haproxy.WritePort)],
            ClientRun.WriteInterval
        );
        return await run.MeasureAsync(cluster, writer, async round =>
        {
            // A status such as "UP 2/3" would mean that the checks have not settled.
            await Eventually.HoldsAsync("HAProxy uses one server", ClientRun.WaitTimeout, async () =>
                (await haproxy.GetColumnAsync("write")).Values.Order(StringComparer.Ordinal).ToList()
                    is ["DOWN", "DOWN", "UP"]
            );
            await Task.Delay(CheckInterval * round / run.Rounds, run.CancellationToken);
        });
    }
}
