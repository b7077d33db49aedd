using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// Two clusters share one etcd. At first, <c>east</c> is the primary cluster and <c>west</c> is its standby cluster.
/// </summary>
[Collection(nameof(Undisturbed))]
public class Standby_clusters : ClusterTest
{
    /// <summary>Long enough for two consecutive base backups.</summary>
    private static readonly TimeSpan Copies = TimeSpan.FromMinutes(3);

    [Fact]
    public async Task Follow_each_other_there_and_back_without_a_lost_row()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Scope = "east",
                Nodes = 2,
                Names = ["a", "b"],
            }
        );
        var east = Cluster;
        var west = await FollowerAsync(leader);
        var clients = east.Nodes.Concat(west.Nodes).Select(node => node.ConnectionString).ToArray();
        await using var writer = WriterClient.Start(clients, Pace);
        await writer.NextAcknowledgementAsync(Soon);

        // The standby leader holds the leader lock, but is neither a primary nor an ordinary replica.
        var first = await StandbyLeaderAsync(west);
        Assert.Equal(
            (200, 503, 503),
            (
                await first.Rest.CheckAsync("/leader"),
                await first.Rest.CheckAsync("/primary"),
                await first.Rest.CheckAsync("/replica")
            )
        );
        Assert.Equal("1", MetricOf("patroni_standby_leader", await first.Rest.GetAsync("/metrics")));
        await Eventually.HoldsAsync("haagentctl list shows the standby leader", Soon, async () =>
            (await west.Ctl.RunAsync(["list"])).Out.Contains("Standby Leader", StringComparison.Ordinal)
        );
        Assert.Equal(
            (await east.ReadStoreAsync("initialize"))?.Value,
            (await west.ReadStoreAsync("initialize"))?.Value
        );

        // A switchover within the standby cluster restarts no server.
        var started = await Task.WhenAll(
            west.Nodes.Select(node => node.QueryAsync("SELECT pg_postmaster_start_time()"))
        );
        var switched = await west.Ctl.RunAsync(["switchover", "--force"]);
        Assert.True(switched.ExitCode == 0, switched.Out + switched.Err);
        var second = await StandbyLeaderAsync(west);
        Assert.NotEqual(first, second);
        Assert.Equal(
            started,
            await Task.WhenAll(west.Nodes.Select(node => node.QueryAsync("SELECT pg_postmaster_start_time()")))
        );

        // Move the writes to the other data center and back.
        await HandOverAsync(east, west, second);
        await writer.NextAcknowledgementAsync(Soon);
        var third = await StandbyLeaderAsync(east);
        await LoseStreamAsync(third);
        await HandOverAsync(west, east, third);
        await writer.NextAcknowledgementAsync(Soon);

        Measured.Note(
            "longest write interruption while two clusters swap roles twice",
            writer.LongestInterruption().Length,
            "none"
        );
        await AssertNothingLostAsync(writer, east.Nodes.Concat(west.Nodes));
        Assert.DoesNotContain(east.Nodes.Concat(west.Nodes), node =>
            File.ReadAllText(node.LogFile).Contains("running pg_rewind", StringComparison.Ordinal)
        );
        await AssertOneWriterAtMostAsync();
    }

    /// <summary>
    /// An operator promotes the standby cluster while the primary cluster is still writable, as during a partition
    /// between the data centers.
    /// </summary>
    [Fact]
    public async Task Are_rewound_when_the_other_one_has_gone_on_without_them()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Scope = "east",
                Nodes = 2,
                Names = ["a", "b"],
                Witness = false,
            }
        );
        var west = await FollowerAsync(leader);
        await SucceedsAsync(west, "promote-cluster", "west", "--accept-data-loss");
        var primary = await west.WaitForLeaderAsync(Soon);
        await leader.QueryAsync("CREATE TABLE lost AS SELECT generate_series(1, 1000)");
        await primary.QueryAsync("CREATE TABLE kept AS SELECT generate_series(1, 1000)");

        await SucceedsAsync(
            Cluster,
            "demote-cluster",
            "east",
            "--host",
            primary.Configuration.Address,
            "--port",
            Port(primary)
        );

        foreach (var node in Cluster.Nodes)
        {
            await Eventually.HoldsAsync(
                $"{node.Name} has the other cluster's rows in place of its own",
                Patience,
                async () =>
                    await node.QueryAsync("SELECT to_regclass('kept') IS NOT NULL AND to_regclass('lost') IS NULL")
                    == "t"
            );
        }

        Assert.Equal([], await Cluster.WritableAsync());
    }

    /// <summary>
    /// With several hosts and a slot, the standby leader streams only from a writable host. After the demotion, no host
    /// is writable.
    /// </summary>
    [Fact]
    public async Task Fetch_the_last_rows_from_a_demoted_cluster_of_several_hosts()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Scope = "east",
                Nodes = 2,
                Witness = false,
                MoreDcs = new() { ["slots"] = new JsonObject { ["west"] = new JsonObject { ["type"] = "physical" } } },
            }
        );
        var hosts = Cluster.Nodes.OrderBy(node => node == leader).ToList();
        var west = await FollowerAsync(
            new JsonObject
            {
                ["host"] = string.Join(',', hosts.Select(node => node.Configuration.Address)),
                ["port"] = string.Join(',', hosts.Select(Port)),
                ["primary_slot_name"] = "west",
            }
        );
        var next = await StandbyLeaderAsync(west);
        await LoseStreamAsync(next);
        await leader.QueryAsync("CREATE TABLE last AS SELECT 'kept' AS what");

        await HandOverAsync(Cluster, west, next);

        Assert.Equal("kept", await next.QueryAsync("SELECT what FROM last"));
    }

    [Fact]
    public async Task Outlive_their_own_leader_and_then_the_other_data_centre()
    {
        var remote = await StartAsync(
            new ClusterOptions
            {
                Scope = "east",
                Nodes = 1,
                Witness = false,
            }
        );
        var west = await FollowerAsync(remote);
        var lost = await StandbyLeaderAsync(west);
        var left = west.Nodes.Single(node => node != lost);

        await west.LoseHostAndLeaseAsync(lost);
        await remote.QueryAsync("CREATE TABLE later AS SELECT 'kept' AS what");
        await TestCluster.WaitUntilCaughtUpAsync(remote, [left], Patience);
        await Eventually.HoldsAsync($"{left.Name} is the standby leader", Patience, async () =>
            await left.Rest.CheckAsync("/standby-leader") == 200
        );
        Assert.Equal([], await west.WritableAsync());

        await remote.LoseHostAsync();
        await SucceedsAsync(west, "promote-cluster", "west", "--accept-data-loss");
        await west.WaitForLeaderAsync(left, Soon);
        Assert.Equal("kept", await left.QueryAsync("SELECT what FROM later"));
        Assert.Contains("commits may be lost", left.LastLog(200), StringComparison.Ordinal);

        lost.Start();
        await west.WaitUntilStreamingAsync(lost, Patience);
    }

    private Task<TestCluster> FollowerAsync(AgentProcess remote) =>
        FollowerAsync(
            new JsonObject { ["host"] = remote.Configuration.Address, ["port"] = remote.Configuration.PostgresPort }
        );

    /// <summary>Bootstraps a standby cluster with two nodes, and waits until both stream.</summary>
    private async Task<TestCluster> FollowerAsync(JsonObject section)
    {
        var west = await PrepareAsync(
            new ClusterOptions
            {
                Scope = "west",
                Nodes = 2,
                Names = ["x", "y"],
                Store = Cluster.Store,
                MoreDcs = new() { ["standby_cluster"] = section },
            }
        );
        foreach (var node in west.Nodes)
        {
            node.Start();
        }

        var leader = await StandbyLeaderAsync(west);
        var other = west.Nodes.Single(node => node != leader);
        await Eventually.HoldsAsync($"{other.Name} streams from the standby leader", Copies, async () =>
            await other.Rest.CheckAsync("/replica?replication_state=streaming") == 200
            && await leader.QueryAsync("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'") == "1"
        );
        return west;
    }

    /// <summary>
    /// Moves the writes to another data center as an operator would: first <c>demote-cluster</c>, then
    /// <c>promote-cluster</c>.
    /// </summary>
    private static async Task HandOverAsync(TestCluster from, TestCluster to, AgentProcess standbyLeader)
    {
        await SucceedsAsync(
            from,
            "demote-cluster",
            from.Scope,
            "--host",
            standbyLeader.Configuration.Address,
            "--port",
            Port(standbyLeader)
        );
        Assert.Equal([], (await from.WritableAsync()).Concat(await to.WritableAsync()));
        await SucceedsAsync(to, "promote-cluster", to.Scope);
        await to.WaitForLeaderAsync(Soon);
        var follower = await StandbyLeaderAsync(from);
        await Eventually.HoldsAsync($"{follower.Name} streams from the other cluster", Patience, async () =>
            await follower.QueryAsync("SELECT status FROM pg_stat_wal_receiver") == "streaming"
        );
    }

    /// <summary>
    /// Terminates the WAL receiver twice. PostgreSQL reconnects immediately the first time, but then waits for
    /// <c>wal_retrieve_retry_interval</c> (5 s). The remote primary shuts down in that time, without sending its last
    /// WAL records.
    /// </summary>
    private static async Task LoseStreamAsync(AgentProcess node)
    {
        var lost = "";
        for (var times = 0; times < 2; times++)
        {
            lost = await Eventually.YieldsAsync($"{node.Name} streams again", Soon, async () =>
                await node.QueryAsync("SELECT pid FROM pg_stat_wal_receiver WHERE status = 'streaming'")
                    is { Length: > 0 } pid
                && pid != lost
                    ? pid
                    : null
            );
            LinuxProcesses.Send(int.Parse(lost, CultureInfo.InvariantCulture), Signal.Terminate);
        }
    }

    private static Task<AgentProcess> StandbyLeaderAsync(TestCluster cluster) =>
        Eventually.YieldsAsync($"{cluster.Scope} has a standby leader that streams", Copies, async () =>
        {
            foreach (var node in cluster.Nodes)
            {
                if (
                    await node.Rest.CheckAsync("/standby-leader") == 200
                    && await node.QueryAsync("SELECT status FROM pg_stat_wal_receiver") == "streaming"
                )
                {
                    return node;
                }
            }

            return null;
        });

    private static async Task SucceedsAsync(TestCluster cluster, params string[] command)
    {
        var result = await cluster.Ctl.RunAsync([.. command, "--force"]);
        Assert.True(result.ExitCode == 0, $"{string.Join(' ', command)}: {result.Out}{result.Err}\n{cluster.Report()}");
    }

    private static string Port(AgentProcess node) =>
        node.Configuration.PostgresPort.ToString(CultureInfo.InvariantCulture);

    private static string? MetricOf(string name, RestAnswer metrics) =>
        metrics
            .Body.Split('\n')
            .FirstOrDefault(line => line.StartsWith(name + "{", StringComparison.Ordinal))
            ?.Split(' ')[^1];
}
