using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.StandbyClusters;

/// <summary>
/// Tests a standby cluster in a second data center. At first, <c>east</c> is the primary cluster and <c>west</c> is its
/// standby cluster. Both share one etcd.
/// </summary>
[Collection(nameof(NonParallel))]
public class TwoDataCenterTests : ClusterTestBase
{
    /// <summary>Long enough for two consecutive base backups.</summary>
    private static readonly TimeSpan CreationTimeout = TimeSpan.FromMinutes(3);

    [Fact]
    public async Task KeepsRows_WhenClustersSwapRolesTwice()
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
        var west = await StartStandbyClusterAsync(leader);
        var clients = east.Nodes.Concat(west.Nodes).Select(node => node.ConnectionString).ToArray();
        await using var writer = WriterClient.Start(clients, WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        // The standby leader holds the leader lock, but is neither a primary nor an ordinary replica.
        var first = await WaitForStandbyLeaderAsync(west);
        Assert.Equal(
            (200, 503, 503),
            (
                await first.Rest.CheckHealthAsync("/leader"),
                await first.Rest.CheckHealthAsync("/primary"),
                await first.Rest.CheckHealthAsync("/replica")
            )
        );
        Assert.Equal("1", FindMetric("patroni_standby_leader", await first.Rest.GetAsync("/metrics")));
        await Eventually.HoldsAsync("haagentctl list shows the standby leader", ShortTimeout, async () =>
            (await west.Ctl.RunAsync(["list"])).Out.Contains("Standby Leader", StringComparison.Ordinal)
        );
        Assert.Equal(
            (await east.ReadDcsKeyAsync("initialize"))?.Value,
            (await west.ReadDcsKeyAsync("initialize"))?.Value
        );

        // A switchover within the standby cluster restarts no server.
        var startTimes = await Task.WhenAll(
            west.Nodes.Select(node => node.QueryAsync("SELECT pg_postmaster_start_time()"))
        );
        var switched = await west.Ctl.RunAsync(["switchover", "--force"]);
        Assert.True(switched.ExitCode == 0, switched.Out + switched.Err);
        var second = await WaitForStandbyLeaderAsync(west);
        Assert.NotEqual(first, second);
        Assert.Equal(
            startTimes,
            await Task.WhenAll(west.Nodes.Select(node => node.QueryAsync("SELECT pg_postmaster_start_time()")))
        );

        // Move the writes to the other data center and back.
        await SwapRolesAsync(east, west, second);
        await writer.WaitForCommitAsync(ShortTimeout);
        var third = await WaitForStandbyLeaderAsync(east);
        await InterruptStreamingAsync(third);
        await SwapRolesAsync(west, east, third);
        await writer.WaitForCommitAsync(ShortTimeout);

        TestArtifacts.RecordMeasurement(
            "longest write interruption while two clusters swap roles twice",
            writer.GetLongestInterruption().Duration,
            "none"
        );
        await AssertNoRowsLostAsync(writer, east.Nodes.Concat(west.Nodes));
        Assert.DoesNotContain(east.Nodes.Concat(west.Nodes), node =>
            File.ReadAllText(node.LogFile).Contains("pg_rewind from", StringComparison.Ordinal)
        );
        await AssertNoSplitBrainAsync();
    }

    /// <summary>
    /// An operator promotes the standby cluster while the primary cluster is still writable, as during a partition
    /// between the data centers.
    /// </summary>
    [Fact]
    public async Task RewindsDemotedCluster_WhenOtherClusterWasPromotedFirst()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Scope = "east",
                Nodes = 2,
                Names = ["a", "b"],
                UseWitness = false,
            }
        );
        var west = await StartStandbyClusterAsync(leader);
        await RunCtlAsync(west, "promote-cluster", "west", "--accept-data-loss");
        var primary = await west.WaitForLeaderAsync(ShortTimeout);
        await leader.QueryAsync("CREATE TABLE lost AS SELECT generate_series(1, 1000)");
        await primary.QueryAsync("CREATE TABLE kept AS SELECT generate_series(1, 1000)");

        await RunCtlAsync(
            Cluster,
            "demote-cluster",
            "east",
            "--host",
            primary.Configuration.Address,
            "--port",
            FormatPort(primary)
        );

        // The leader releases its lock for the rewind. If that cancels the replica's comparison of the timelines, the
        // replica repeats it only after a minute.
        var timeout = LongTimeout + TimeSpan.FromMinutes(1);
        foreach (var node in Cluster.Nodes)
        {
            await Eventually.HoldsAsync(
                $"{node.Name} has the other cluster's rows in place of its own",
                timeout,
                async () =>
                    await node.QueryAsync("SELECT to_regclass('kept') IS NOT NULL AND to_regclass('lost') IS NULL")
                    == "t"
            );
        }

        Assert.Equal([], await Cluster.GetWritableNodesAsync());
    }

    /// <summary>
    /// If <c>standby_cluster</c> has several hosts and a slot, the standby leader streams only from a writable host.
    /// After the demotion no host is writable, but the standby leader must still fetch the last WAL.
    /// </summary>
    [Fact]
    public async Task FetchesLastRows_WhenDemotedClusterHasSeveralHosts()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Scope = "east",
                Nodes = 2,
                UseWitness = false,
                DcsOverrides = new()
                {
                    ["slots"] = new JsonObject { ["west"] = new JsonObject { ["type"] = "physical" } },
                },
            }
        );
        var hosts = Cluster.Nodes.OrderBy(node => node == leader).ToList();
        var west = await StartStandbyClusterAsync(
            new JsonObject
            {
                ["host"] = string.Join(',', hosts.Select(node => node.Configuration.Address)),
                ["port"] = string.Join(',', hosts.Select(FormatPort)),
                ["primary_slot_name"] = "west",
            }
        );
        var next = await WaitForStandbyLeaderAsync(west);
        await InterruptStreamingAsync(next);
        await leader.QueryAsync("CREATE TABLE last AS SELECT 'kept' AS what");

        await SwapRolesAsync(Cluster, west, next);

        Assert.Equal("kept", await next.QueryAsync("SELECT what FROM last"));
    }

    /// <summary>Follows "Switch over to the standby cluster" in docs/failures/standby-clusters.md.</summary>
    [Fact]
    public async Task KeepsRows_WhenPlannedSwitchIsUndoneCompletedAndReversed()
    {
        var slots = new JsonObject { ["link"] = new JsonObject { ["type"] = "physical" } };
        await StartAsync(
            new ClusterOptions
            {
                Scope = "east",
                Nodes = 2,
                UseWitness = false,
                DcsOverrides = new() { ["slots"] = slots },
            }
        );
        var east = Cluster;
        var west = await StartStandbyClusterAsync(
            new JsonObject
            {
                ["host"] = "127.0.0.1,127.0.0.1",
                ["port"] = string.Join(',', east.Nodes.Select(FormatPort)),
                ["primary_slot_name"] = "link",
            }
        );
        TestNode[] all = [.. east.Nodes, .. west.Nodes];
        await using var writer = WriterClient.StartOnEach(
            [.. all.Select(node => node.ConnectionString)],
            WriteInterval
        );
        await writer.WaitForCommitAsync(ShortTimeout);
        var refused = await west.Ctl.RunAsync(["promote-cluster", "--force"]);
        Assert.Contains("still accepts writes", refused.Err, StringComparison.Ordinal);

        // Go back after the demotion.
        await DemoteAndWaitForFinalLsnAsync(east, west);
        await RunCtlAsync(east, "promote-cluster");
        await RunCtlAsync(west, "edit-config", "-s", "slots.link=null");
        await writer.WaitForCommitAsync(ShortTimeout);

        await SwitchAsync(east, west);
        await SwitchAsync(west, east);

        await AssertNoRowsLostAsync(writer, all);

        async Task SwitchAsync(TestCluster from, TestCluster to)
        {
            await DemoteAndWaitForFinalLsnAsync(from, to);
            await RunCtlAsync(to, "promote-cluster");
            await writer.WaitForCommitAsync(ShortTimeout);
            await WaitForStandbyLeaderAsync(from);
            await RunCtlAsync(from, "edit-config", "-s", "slots.link=null");
            Assert.Empty(await from.GetWritableNodesAsync());
            await WaitUntilSlotHasMovedAsync(from, to);
        }
    }

    [Fact]
    public async Task SurvivesLossOfStandbyLeaderAndThenOfPrimaryCluster()
    {
        var remote = await StartAsync(
            new ClusterOptions
            {
                Scope = "east",
                Nodes = 1,
                UseWitness = false,
            }
        );
        var west = await StartStandbyClusterAsync(remote);
        var lost = await WaitForStandbyLeaderAsync(west);
        var survivor = west.Nodes.Single(node => node != lost);

        await west.KillHostAndRevokeLeaseAsync(lost);
        await remote.QueryAsync("CREATE TABLE later AS SELECT 'kept' AS what");
        await TestCluster.WaitUntilCaughtUpAsync(remote, [survivor], LongTimeout);
        await Eventually.HoldsAsync($"{survivor.Name} is the standby leader", LongTimeout, async () =>
            await survivor.Rest.CheckHealthAsync("/standby-leader") == 200
        );
        Assert.Equal([], await west.GetWritableNodesAsync());

        await remote.KillHostAsync();
        await RunCtlAsync(west, "promote-cluster", "west", "--accept-data-loss");
        await west.WaitForLeaderAsync(survivor, ShortTimeout);
        Assert.Equal("kept", await survivor.QueryAsync("SELECT what FROM later"));
        survivor.AssertLogged(LogId.JobFailed, "commits may be lost");

        lost.Start();
        await west.WaitUntilStreamingAsync(lost, LongTimeout);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task StaysReadOnly_WhenDcsIsRestoredFromBeforeTheDemotion(bool hasSavedConfiguration)
    {
        var demoted = await StartAsync(
            new ClusterOptions
            {
                Scope = "east",
                Nodes = 1,
                LoopWaitSeconds = 2,
                UseWitness = false,
            }
        );
        var source = new JsonObject { ["host"] = demoted.Configuration.Address, ["port"] = FormatPort(demoted) };
        var west = await PrepareAsync(
            new ClusterOptions
            {
                Scope = "west",
                Nodes = 1,
                Names = ["x"],
                DcsOverrides = new() { ["standby_cluster"] = source },
            }
        );
        west["x"].Start();
        var snapshot = Path.Combine(Cluster.RootDirectory, "dcs.snapshot");
        await Cluster.Dcs.SaveSnapshotAsync(snapshot);
        await SwapRolesAsync(Cluster, west, await WaitForStandbyLeaderAsync(west));
        await demoted.KillHostAsync();
        if (!hasSavedConfiguration)
        {
            File.Delete(Path.Combine(demoted.DataDirectory, "patroni.dynamic.json"));
        }

        await Cluster.Dcs.RestoreSnapshotAsync(snapshot);
        demoted.Start();

        if (!hasSavedConfiguration)
        {
            await WaitForListedProblemAsync(demoted, "refusing to become primary: this was a standby cluster");
            await RunCtlAsync(
                Cluster,
                "edit-config",
                "-s",
                $"standby_cluster={{host: 127.0.0.1, port: {FormatPort(west["x"])}}}"
            );
        }

        await Eventually.HoldsAsync("east is a standby cluster again", LongTimeout, async () =>
            (await Cluster.ReadDcsKeyAsync("config"))!.Value.Contains("standby_cluster", StringComparison.Ordinal)
        );
        await west["x"].QueryAsync("CREATE TABLE later ()");
        await TestCluster.WaitUntilCaughtUpAsync(west["x"], [await WaitForStandbyLeaderAsync(Cluster)], LongTimeout);
        demoted.AssertNotDecided("R20"); // the promotion
    }

    private Task<TestCluster> StartStandbyClusterAsync(TestNode remote) =>
        StartStandbyClusterAsync(
            new JsonObject { ["host"] = remote.Configuration.Address, ["port"] = remote.Configuration.PostgresPort }
        );

    /// <summary>Bootstraps a standby cluster with two nodes, and waits until both stream.</summary>
    private async Task<TestCluster> StartStandbyClusterAsync(JsonObject section)
    {
        var west = await PrepareAsync(
            new ClusterOptions
            {
                Scope = "west",
                Nodes = 2,
                Names = ["x", "y"],
                SharedDcs = Cluster.Dcs,
                DcsOverrides = new() { ["standby_cluster"] = section },
            }
        );
        foreach (var node in west.Nodes)
        {
            node.Start();
        }

        var leader = await WaitForStandbyLeaderAsync(west);
        var other = west.Nodes.Single(node => node != leader);
        await Eventually.HoldsAsync($"{other.Name} streams from the standby leader", CreationTimeout, async () =>
            await other.Rest.CheckHealthAsync("/replica?replication_state=streaming") == 200
            && await leader.QueryAsync("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'") == "1"
        );
        return west;
    }

    private static Task<TimeSpan> WaitUntilSlotHasMovedAsync(TestCluster from, TestCluster to) =>
        Eventually.HoldsAsync($"only {to.Scope} has the slot, and it is in use", LongTimeout, async () =>
        {
            const string Query = "SELECT active FROM pg_replication_slots WHERE slot_name = 'link'";
            var oldSlots = await Task.WhenAll(from.Nodes.Select(node => node.QueryAsync(Query)));
            var newSlots = await Task.WhenAll(to.Nodes.Select(node => node.QueryAsync(Query)));
            return oldSlots.All(string.IsNullOrEmpty) && newSlots.Contains("t");
        });

    private static async Task DemoteAndWaitForFinalLsnAsync(TestCluster from, TestCluster to)
    {
        await RunCtlAsync(to, "edit-config", "-s", "slots.link.type=physical");

        // The members differ in their ports, and --port takes only one. The manual's hosts differ in their addresses.
        var target = await WaitForStandbyLeaderAsync(to);
        await RunCtlAsync(
            from,
            "demote-cluster",
            "--host",
            target.Configuration.Address,
            "--port",
            FormatPort(target),
            "--primary-slot-name",
            "link"
        );
        await Eventually.HoldsAsync("all members have replayed the same LSN", LongTimeout, async () =>
        {
            var members = from.Nodes.Concat(to.Nodes);
            var lsns = await Task.WhenAll(members.Select(node => node.QueryAsync("SELECT pg_last_wal_replay_lsn()")));
            return lsns.All(lsn => !string.IsNullOrEmpty(lsn) && lsn == lsns[0]);
        });
    }

    /// <summary>
    /// Moves the writes to another data center as an operator would: first <c>demote-cluster</c>, then
    /// <c>promote-cluster</c>.
    /// </summary>
    private static async Task SwapRolesAsync(TestCluster from, TestCluster to, TestNode standbyLeader)
    {
        await RunCtlAsync(
            from,
            "demote-cluster",
            from.Scope,
            "--host",
            standbyLeader.Configuration.Address,
            "--port",
            FormatPort(standbyLeader)
        );
        Assert.Equal([], (await from.GetWritableNodesAsync()).Concat(await to.GetWritableNodesAsync()));
        await RunCtlAsync(to, "promote-cluster", to.Scope);
        await to.WaitForLeaderAsync(ShortTimeout);
        var follower = await WaitForStandbyLeaderAsync(from);
        await Eventually.HoldsAsync($"{follower.Name} streams from the other cluster", LongTimeout, async () =>
            await follower.QueryAsync("SELECT status FROM pg_stat_wal_receiver") == "streaming"
        );
    }

    /// <summary>
    /// Terminates the WAL receiver twice. PostgreSQL reconnects immediately the first time, but the second time it
    /// waits for <c>wal_retrieve_retry_interval</c> (5 s). If the remote primary shuts down during that wait, it does
    /// not send its last WAL records.
    /// </summary>
    private static async Task InterruptStreamingAsync(TestNode node)
    {
        var receiverPid = "";
        for (var attempt = 0; attempt < 2; attempt++)
        {
            receiverPid = await Eventually.FindAsync($"{node.Name} streams again", ShortTimeout, async () =>
                await node.QueryAsync("SELECT pid FROM pg_stat_wal_receiver WHERE status = 'streaming'")
                    is { Length: > 0 } pid
                && pid != receiverPid
                    ? pid
                    : null
            );
            LinuxProcesses.Send(int.Parse(receiverPid, CultureInfo.InvariantCulture), Signal.Terminate);
        }
    }

    private static Task<TestNode> WaitForStandbyLeaderAsync(TestCluster cluster) =>
        Eventually.FindAsync($"{cluster.Scope} has a standby leader that streams", CreationTimeout, async () =>
        {
            foreach (var node in cluster.Nodes)
            {
                if (
                    await node.Rest.CheckHealthAsync("/standby-leader") == 200
                    && await node.QueryAsync("SELECT status FROM pg_stat_wal_receiver") == "streaming"
                )
                {
                    return node;
                }
            }

            return null;
        });

    private static async Task RunCtlAsync(TestCluster cluster, params string[] command)
    {
        var result = await cluster.Ctl.RunAsync([.. command, "--force"]);
        Assert.True(
            result.ExitCode == 0,
            $"{string.Join(' ', command)}: {result.Out}{result.Err}\n{cluster.FormatLogs()}"
        );
    }

    private static string FormatPort(TestNode node) =>
        node.Configuration.PostgresPort.ToString(CultureInfo.InvariantCulture);

    private static string? FindMetric(string name, AgentResponse metrics) =>
        metrics
            .Body.Split('\n')
            .FirstOrDefault(line => line.StartsWith(name + "{", StringComparison.Ordinal))
            ?.Split(' ')[^1];
}
