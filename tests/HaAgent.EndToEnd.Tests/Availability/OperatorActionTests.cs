using System.Diagnostics;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Availability;

/// <summary>Tests that ordinary operator actions do not leave a healthy cluster without a leader.</summary>
public class OperatorActionTests : DataLossTestBase
{
    private static readonly ClusterOptions Pair = new() { Nodes = 2 };

    private static readonly ClusterOptions StrictPair = Pair with
    {
        DcsOverrides = new() { ["synchronous_mode"] = true, ["synchronous_mode_strict"] = true },
    };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ElectsLeader_WhenAllDirectoriesWereCopiedAfterCleanStop(bool leaderStopsFirst)
    {
        var leader = await StartAsync(StrictPair);
        await WaitForSynchronousStandbyAsync(leader);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForRowsAsync(Rows, LongTimeout);
        await StopAgentsAsync(Cluster.Nodes.OrderByDescending(node => node == leader == leaderStopsFirst));
        foreach (var node in Cluster.Nodes)
        {
            using var copy = await NodeDiskSnapshot.TakeAsync(node);
            await copy.RevertDataDirectoryAsync();
        }

        StartAgents(Cluster);

        await MeasureAsync("start to first commit", () => writer.WaitForCommitAsync(LongTimeout));
        await AssertLeaderHasAllRowsAsync(writer);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task EveryMemberCanLead_AfterBootstrapFromOlderBackup(bool agentsKeepRunning)
    {
        using var directory = TempDirectory.Create("restore");
        using var backup = await NodeDiskSnapshot.TakeAsync(await StartAsync(Pair with { UseWitness = false }));
        await SwitchOverAsync();
        await SwitchOverAsync();
        await Cluster.WaitForReplicasAsync(1, LongTimeout);
        await Cluster.WaitForCyclesAsync(2, LongTimeout);
        await StopAgentsAsync(Cluster.Nodes);
        ConfigureBootstrapFrom(backup, directory.GetFilePath("restore"));
        if (agentsKeepRunning)
        {
            StartAgents(Cluster);
            await Cluster.WaitForReplicasAsync(1, LongTimeout);
            await RunCtlAsync(Cluster, "pause", "--wait");
            await Task.WhenAll(Cluster.Nodes.Select(node => node.RunPgCtlAsync("stop")));
        }

        await RemoveClusterAsync(agentsKeepRunning);
        StartAgents(Cluster);

        await MeasureAsync("removal to writable leader", () => Cluster.WaitForLeaderAsync(RecoveryTimeout));
        await Cluster.WaitForReplicasAsync(1, LongTimeout);
        await SwitchOverAsync();
        await SwitchOverAsync();
        Assert.All(Cluster.Nodes, node => node.AssertNotDecided("F25"));
    }

    [Fact]
    public async Task DetectsNoRollback_WhenDirectoryStartsUnderNewScope()
    {
        var primary = await StartAsync(Pair);
        var node = GetOtherNode(primary);
        await node.StopAsync(LongTimeout);
        node.WriteConfiguration(node.Configuration with { Scope = "west", DcsOverrides = StandbyOf(primary) });

        node.Start();

        await MeasureAsync("start to standby leader", () => WaitForStandbyLeaderAsync(node));
        node.AssertNotLogged(LogId.DcsRolledBack);
    }

    [Theory]
    [InlineData("off", 3)]
    [InlineData("on", 2)]
    [InlineData("quorum", 3)]
    public async Task SwitchesBack_ImmediatelyAfterSwitchover(string mode, int nodes)
    {
        var leader = await StartAsync(
            new()
            {
                Nodes = nodes,
                DcsOverrides = new() { ["synchronous_mode"] = mode },
            }
        );
        await WaitForSyncStandbysAsync(mode == "off" ? 0 : nodes - 1);
        var candidate = Cluster.Nodes.First(node => node != leader);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForRowsAsync(Rows, LongTimeout);

        for (var round = 0; round < 4; round++)
        {
            var request = new JsonObject { ["leader"] = leader.Name, ["candidate"] = candidate.Name };
            var response = await leader.Rest.PostAsync("/switchover", request);
            Assert.Equal($"Successfully switched over to \"{candidate.Name}\"", response.Body);
            (leader, candidate) = (candidate, leader);
        }

        // A former primary that has handed over all of its WAL confirms commits without a second connection.
        Assert.All(Cluster.Nodes, node => Assert.Equal(0, CountLogLines(node, "application_name=unverified")));
        await writer.WaitForCommitAsync(LongTimeout);
        Print("longest write gap", writer.GetLongestInterruption().Duration);
        await AssertLeaderHasAllRowsAsync(writer);
    }

    [Theory]
    [InlineData(TestDcsKind.Etcd, "")]
    [InlineData(TestDcsKind.Consul, "unknown")]
    public async Task ElectsLeader_WhenLeaderKeyIsOrphaned(TestDcsKind dcs, string value)
    {
        await StartAsync(Pair with { Dcs = dcs });
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForRowsAsync(Rows, LongTimeout);

        // Consul keeps the session of a key that is overwritten, so the lock must be free first.
        await StopAgentsAsync(dcs == TestDcsKind.Consul ? Cluster.Nodes : []);
        await Cluster.Dcs.WriteAsync($"/service/{Cluster.Scope}/leader", value);
        StartAgents(Cluster);

        await Eventually.HoldsAsync("a member holds the lock again", LongTimeout, async () =>
            await Cluster.ReadDcsKeyAsync("leader") is { Lease: not null }
        );
        await writer.WaitForCommitAsync(LongTimeout);
        Print("write gap", writer.GetLongestInterruption().Duration);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task ResumesStandbyCluster_WhenDcsWasWipedAndAgentsRestarted()
    {
        var remote = await StartAsync(new() { Nodes = 1 });
        var west = await PrepareAsync(
            Pair with
            {
                Scope = "west",
                Names = ["x", "y"],
                DcsOverrides = StandbyOf(remote),
            }
        );
        StartAgents(west);
        await TestCluster.WaitUntilCaughtUpAsync(remote, west.Nodes, RecoveryTimeout);
        await RunCtlAsync(west, "pause", "--wait");
        await west.WaitForCyclesAsync(2, LongTimeout);
        await StopAgentsAsync(west.Nodes);
        await west.Dcs.WipeAsync();

        StartAgents(west);

        await MeasureAsync("start to standby leader", async () =>
        {
            await Eventually.FindAsync("a member has registered", LongTimeout, () => west.ReadDcsKeyAsync("members/x"));
            await RunCtlAsync(west, "resume");
            await WaitForStandbyLeaderAsync(west.Nodes);
        });
        Assert.Empty(await west.GetWritableNodesAsync());
    }

    private static JsonObject StandbyOf(TestNode remote) =>
        new()
        {
            ["standby_cluster"] = new JsonObject
            {
                ["host"] = remote.Configuration.Address,
                ["port"] = remote.Configuration.PostgresPort,
            },
        };

    private static void StartAgents(TestCluster cluster)
    {
        foreach (var node in cluster.Nodes.Where(node => !node.IsRunning))
        {
            node.Start();
        }
    }

    private static async Task StopAgentsAsync(IEnumerable<TestNode> nodes)
    {
        foreach (var node in nodes)
        {
            Assert.Equal(0, await node.StopAsync(LongTimeout));
        }
    }

    private static Task WaitForStandbyLeaderAsync(params IReadOnlyList<TestNode> nodes) =>
        Eventually.HoldsAsync("there is a standby leader", LongTimeout, async () =>
            (await Task.WhenAll(nodes.Select(node => node.Rest.CheckHealthAsync("/standby-leader")))).Contains(200)
        );

    private static async Task MeasureAsync(string label, Func<Task> action)
    {
        var start = Stopwatch.GetTimestamp();
        await action();
        Print(label, Stopwatch.GetElapsedTime(start));
    }

    private static void Print(string label, TimeSpan duration) =>
        TestContext.Current.TestOutputHelper?.WriteLine(
            FormattableString.Invariant($"{label}: {duration.TotalSeconds:0.0} s")
        );

    private async Task SwitchOverAsync()
    {
        var successor = GetOtherNode(await Cluster.WaitForLeaderAsync(LongTimeout));
        var result = await Cluster.Ctl.RunAsync(["switchover", "--force"]);
        Assert.True(result.Out.Contains("Successfully switched over", StringComparison.Ordinal), result.ToString());
        await Cluster.WaitForLeaderAsync(successor, LongTimeout);
    }

    private void ConfigureBootstrapFrom(NodeDiskSnapshot backup, string script)
    {
        File.Delete(Path.Combine(backup.DataDirectory, "postmaster.pid"));
        File.WriteAllText(script, "cp -a \"$1\"/. \"$2\"");
        ServiceUser.TakeOwnership(script);
        foreach (var node in Cluster.Nodes)
        {
            string[] command = ["sh", script, backup.DataDirectory, node.DataDirectory];
            var method = new JsonObject
            {
                ["command"] = string.Join(' ', command.Select(ShellText.Quote)),
                ["recovery_conf"] = new JsonObject { ["restore_command"] = "false" },
            };
            var bootstrap = new JsonObject { ["method"] = "restore", ["restore"] = method };
            node.WriteConfiguration(node.Configuration with { LocalOverrides = new() { ["bootstrap"] = bootstrap } });
        }
    }

    /// <summary>Deletes the data directories and the keys, but not the node records.</summary>
    private async Task RemoveClusterAsync(bool isPaused)
    {
        await Eventually.HoldsAsync("the lock is free", LongTimeout, async () =>
            await Cluster.ReadDcsKeyAsync("leader") is null
        );
        foreach (var node in Cluster.Nodes)
        {
            Directory.Delete(node.DataDirectory, recursive: true);
        }

        if (isPaused)
        {
            await RunCtlAsync(Cluster, "resume", "--wait");
        }

        (await Cluster.Ctl.RunAsync(["remove", Cluster.Scope], $"{Cluster.Scope}\nYes I am aware\n")).EnsureSuccess();
    }
}
