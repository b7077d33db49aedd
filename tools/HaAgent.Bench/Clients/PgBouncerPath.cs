using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.PgBouncer;

namespace HaAgent.Bench.Clients;

/// <summary>pgbench clients that connect to a PgBouncer on each node.</summary>
internal static class PgBouncerPath
{
    public const string Note =
        "PgBouncer: each node has a pooler with transaction pooling and two pgbench clients (TPC-B-like, with 10 ms between transactions). A client reconnects after an error. With Patroni, before_stop pauses all poolers, and a callback on the new primary rewrites, reloads and resumes them.";

    public static async Task<ClientResult?> MeasureAsync(ClientRun run)
    {
        await using var cluster = await TestCluster.PrepareAsync(run.Agent.ClusterOptions);
        var poolers = await PgBouncerServer.StartForEachNodeAsync(cluster);
        try
        {
            foreach (var node in cluster.Nodes.Where(_ => run.Agent.IsPatroni))
            {
                AddHooks(node, poolers);
            }

            await cluster.StartAgentsAsync(run.CancellationToken);
            return await SwitchOverAsync(run, cluster, poolers);
        }
        finally
        {
            foreach (var pooler in poolers)
            {
                await pooler.DisposeAsync();
            }
        }
    }

    private static void AddHooks(TestNode node, PgBouncerServer[] poolers)
    {
        var psql = Path.Join(node.Configuration.BinDirectory, "psql");
        var script = Path.Join(node.RootDirectory, "before_stop.sh");
        var pause = SendToAll($"-c 'PAUSE {PgBouncerServer.Database}'");
        File.WriteAllText(script, $"[ -e {node.DataDirectory}/standby.signal ] || {{ {pause}; }}\n");
        ServiceUser.TakeOwnership(script);
        node.WriteConfiguration(node.Configuration.WithSetting("postgresql.before_stop", $"/bin/sh {script}"));

        // Patroni runs the callback before the promotion has ended.
        var query =
            $"{psql} -XAt -h {node.Configuration.RunDirectory} -p {node.Configuration.PostgresPort} -U postgres";
        var awaitPromotion = $"until {query} -c 'SELECT pg_is_in_recovery()' | grep -q f; do sleep 0.01; done";
        var files = string.Join(' ', poolers.Select(pooler => pooler.DatabasesFile));
        var resume = SendToAll($"-c RELOAD -c 'RESUME {PgBouncerServer.Database}'");
        ClientRun.AddCallback(
            node,
            $"sed -i 's/port=[0-9]*/port={node.Configuration.PostgresPort}/' {files}; {awaitPromotion}; {resume}"
        );

        string SendToAll(string commands) =>
            string.Concat(
                from pooler in poolers
                let directory = Path.GetDirectoryName(pooler.SocketPath)
                select $"{psql} -Xq -h {directory} -p {pooler.Port} {commands} pgbouncer pgbouncer & "
            ) + "wait";
    }

    private static async Task<ClientResult> SwitchOverAsync(
        ClientRun run,
        TestCluster cluster,
        PgBouncerServer[] poolers
    )
    {
        var leader = await cluster.WaitForLeaderAsync(ClientRun.WaitTimeout, cancellationToken: run.CancellationToken);
        await Task.WhenAll(poolers.Select(pooler => pooler.WaitUntilServingAsync(leader, ClientRun.WaitTimeout)));
        var ports = poolers.Concat(poolers).Select(pooler => pooler.Port);
        await using var pgbench = await PgbenchClients.StartAsync(leader, ports, PgBouncerServer.Database);
        var starts = new List<DateTimeOffset>();
        for (var round = 0; round < run.Rounds; round++)
        {
            starts.Add(TimeProvider.System.GetUtcNow());
            leader = await cluster.SwitchOverAsync(ClientRun.WaitTimeout, run.CancellationToken);
            await pgbench.WaitForCommitsAsync(leader).WaitAsync(run.CancellationToken);
            Console.WriteLine($"  round {round + 1}: the primary is {leader.Name}");
        }

        var result = await pgbench.StopAsync();
        var gaps = starts.Zip([.. starts.Skip(1), DateTimeOffset.MaxValue], result.GetLongestWait);
        return new ClientResult(
            [.. gaps.Select(gap => gap.TotalSeconds)],
            result.FailedCount,
            result.Errors.Count(error => error.Contains("read-only transaction", StringComparison.Ordinal))
        );
    }
}
