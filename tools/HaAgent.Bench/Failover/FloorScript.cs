using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.Bench.Failover;

/// <summary>Replaces the agents of a cluster with <c>floor.sh</c>.</summary>
internal sealed class FloorScript(TestCluster cluster)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);
    private static readonly string Script = File.ReadAllText(
        Path.Join(Checkout.RootDirectory, "tools/HaAgent.Bench/Failover/floor.sh")
    );

    public async Task TakeOverAsync()
    {
        var primary = await cluster.WaitForLeaderAsync(Timeout);
        foreach (var node in cluster.Nodes)
        {
            await node.KillHostAsync();
            await File.WriteAllTextAsync(Path.Join(node.RootDirectory, "port"), $"{node.Configuration.PostgresPort}");
        }

        await RunAsync("start", primary);
    }

    /// <summary>Lets any standby confirm a commit, so that a promotion needs no change of the setting.</summary>
    public async Task SetSynchronousAsync(bool isSynchronous)
    {
        foreach (var node in cluster.Nodes)
        {
            await node.QueryAsync(
                $"ALTER SYSTEM SET synchronous_standby_names = '{(isSynchronous ? "ANY 1 (*)" : "")}'"
            );
            await node.QueryAsync("SELECT pg_reload_conf()");
        }
    }

    /// <param name="nodes">The old primary, and optionally the new one.</param>
    public async Task RunAsync(string action, params TestNode[] nodes)
    {
        var configuration = nodes[0].Configuration;
        var result = await CommandRunner.RunAsync(
            "bash",
            ["-c", Script, "floor.sh", action, .. nodes.Union(cluster.Nodes).Select(node => node.RootDirectory)],
            Timeout,
            environment: new Dictionary<string, string?>
            {
                ["PATH"] = $"{configuration.BinDirectory}:/usr/bin:/bin",
                ["PGPASSWORD"] = configuration.ReplicationPassword,
            },
            unprivileged: true
        );
        result.EnsureSuccess();
    }
}
