using System.Text.Json.Nodes;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.Bench.Failover;

/// <summary>A large database with many dirty buffers and connections.</summary>
internal sealed class LargeWorkload : Workload
{
    public static readonly LargeWorkload Instance = new();

    /// <summary>Changes one of the six rows of each page. A sequential scan would reuse a few buffers.</summary>
    private const string DirtyFourGigabytes = """
        SET enable_seqscan = off; SET enable_hashjoin = off; SET enable_mergejoin = off;
        UPDATE pgbench_accounts SET abalance = 1 FROM generate_series(1, 6 * 524288, 6) id WHERE aid = id
        """;

    private const string DescribeSize = """
        SELECT format('%s of data, %s of dirty buffers, %s connections', pg_size_pretty(pg_database_size('postgres')),
            (SELECT pg_size_pretty(8192 * count(*)) FROM pg_buffercache WHERE isdirty),
            (SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pgbench'))
        """;

    public override string Description =>
        "Large: 10 GB of pgbench tables with a fill factor of 10, an update that dirties 4 GB of buffers, and 500 clients that together run 200 transactions a second.";

    protected override string[] PgbenchOptions => ["--client=500", "--rate=200"];

    public override JsonObject BuildParameters() =>
        new()
        {
            ["shared_buffers"] = "4500MB",
            ["max_connections"] = 600,
            ["max_wal_size"] = "3GB",
            ["checkpoint_timeout"] = "1h",
            ["bgwriter_lru_maxpages"] = 0,
        };

    public override async Task CreateDataAsync(TestNode primary, IEnumerable<TestNode> replicas)
    {
        await primary.QueryAsync("CREATE EXTENSION pg_buffercache");
        await RunAsync(primary, "pgbench", "--initialize", "--quiet", "--scale=78", "--fillfactor=10");
    }

    public override async Task<ChildProcess> StartAsync(TestNode primary, CancellationToken cancellationToken)
    {
        await primary.QueryAsync(DirtyFourGigabytes, StepTimeout);
        var pgbench = await base.StartAsync(primary, cancellationToken);
        Console.WriteLine($"  {await primary.QueryAsync(DescribeSize, StepTimeout)}");
        return pgbench;
    }
}
