using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>Restoring or wiping etcd under a healthy cluster causes no failover, and the keys are repaired.</summary>
public class DcsRepairTests : DataLossTest
{
    private const string WentBack = "the DCS went back";

    public enum Fault
    {
        Wipe,
        RestoreWithSameLeader,
        RestoreWithFormerLeader,
    }

    [Theory]
    [InlineData(Fault.Wipe)]
    [InlineData(Fault.RestoreWithSameLeader)]
    [InlineData(Fault.RestoreWithFormerLeader)]
    public async Task KeepsPrimaryAndRepairsKeys_WhenEtcdGoesBack(Fault fault)
    {
        var former = await StartAsync(TwoNodes);
        var primary = OtherThan(former);
        var snapshot = Path.Combine(Cluster.Folder, "etcd.snapshot");
        await using var writer = Cluster.StartWriter(Pace);
        await Cluster.Store.SaveSnapshotAsync(snapshot);
        await SwitchOverAsync(former, primary);
        if (fault == Fault.RestoreWithSameLeader)
        {
            await Cluster.Store.SaveSnapshotAsync(snapshot);
        }

        await SetWorkMemAsync(Cluster, "5MB");
        await AdvanceRevisionAsync(Cluster);
        await writer.WaitForRowsAsync(Rows, Patience);
        var keys = await ReadKeysAsync();
        var server = (primary.PostmasterPid(), await TimelineAsync(primary));

        await (fault == Fault.Wipe ? Cluster.Store.WipeAsync() : Cluster.Store.RestoreSnapshotAsync(snapshot));
        await Cluster.WaitForCyclesAsync(4, Patience);
        await Cluster.WaitForReplicasAsync(1, RecoveryTimeout);
        await writer.NextAcknowledgementAsync(Patience);

        var leader = await AssertLeaderHasAllRowsAsync(writer);
        Assert.Equal(primary.Name, leader.Name);
        Assert.Equal(server, (primary.PostmasterPid(), await TimelineAsync(primary)));
        await Eventually.HoldsAsync($"the DCS has {keys} again", Soon, async () => await ReadKeysAsync() == keys);
        Assert.NotEqual(0, (await Cluster.LeaderKeyAsync()).Lease);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        Assert.All(Cluster.Nodes, node => Assert.Equal(1, CountLogLines(node, WentBack)));
    }

    [Fact]
    public async Task ResumesAndReconfiguresStandbyCluster_WhenEtcdWasWipedDuringAPause()
    {
        var remote = await StartAsync(TwoNodes with { Scope = "east", Nodes = 1 });
        var west = await StartStandbyClusterAsync(remote);
        await using var witness = WriterWitness.Start([remote, .. west.Nodes]);
        await using var writer = Cluster.StartWriter(Pace);
        await RunCtlAsync(west, "pause", "--wait");
        await AdvanceRevisionAsync(west);
        var pids = west.Nodes.Select(node => node.PostmasterPid()).ToList();

        await west.Store.WipeAsync();
        await west.WaitForCyclesAsync(4, Patience);

        await writer.StopAsync();
        await TestCluster.WaitUntilCaughtUpAsync(remote, west.Nodes, Patience);
        await using var connection = await west.Nodes[0].ConnectAsync();
        var ledger = await writer.CompareAsync(connection);
        PrintFigures(ledger.Acknowledged, ledger.Lost.Count, witness);

        await RunCtlAsync(west, "resume", "--wait");
        await SetWorkMemAsync(west, "5MB");
        await WaitForStandbyLeaderAsync(west);
        Assert.NotNull(JsonNode.Parse((await west.ReadStoreAsync("config"))!.Value)!["standby_cluster"]);
        Assert.Equal(await ReadValueAsync("initialize"), (await west.ReadStoreAsync("initialize"))?.Value);
        Assert.Equal(pids, west.Nodes.Select(node => node.PostmasterPid()));
        Assert.Empty(await west.WritableAsync());
        Assert.Empty(witness.Violations());
        await AssertNothingLostAsync(writer, west.Nodes);
        Assert.All(west.Nodes, node => Assert.Equal(1, CountLogLines(node, WentBack)));
    }

    /// <summary>Gives the cluster a second timeline, and with it a <c>/history</c> key.</summary>
    private async Task SwitchOverAsync(AgentProcess from, AgentProcess to)
    {
        await RunCtlAsync(Cluster, "switchover", "--leader", from.Name, "--candidate", to.Name, "--force");
        await Cluster.WaitForLeaderAsync(to, Patience);
        await Cluster.WaitUntilStreamingAsync(from, Patience);
        await Eventually.YieldsAsync("/history is written", Patience, () => Cluster.ReadStoreAsync("history"));
    }

    /// <summary>Changes the dynamic configuration and waits until all nodes have applied it.</summary>
    private static async Task SetWorkMemAsync(TestCluster cluster, string value)
    {
        await RunCtlAsync(cluster, "edit-config", "--pg", $"work_mem={value}", "--force");
        foreach (var node in cluster.Nodes)
        {
            await Eventually.HoldsAsync($"{node.Name} has work_mem = {value}", Patience, async () =>
                await node.QueryAsync("SHOW work_mem") == value
            );
        }
    }

    /// <summary>
    /// Advances the revision of etcd, so that the few writes of a repair cannot reach it again after a rollback.
    /// </summary>
    private static async Task AdvanceRevisionAsync(TestCluster cluster)
    {
        for (var i = 0; i < 50; i++)
        {
            await cluster.Store.WriteAsync("/another-application", "value");
        }

        await cluster.WaitForCyclesAsync(2, Patience);
    }

    private async Task<TestCluster> StartStandbyClusterAsync(AgentProcess remote)
    {
        var source = remote.Configuration;
        var section = new JsonObject { ["host"] = source.Address, ["port"] = source.PostgresPort };
        var cluster = await PrepareAsync(
            TwoNodes with
            {
                Scope = "west",
                Names = ["x", "y"],
                MoreDcs = new() { ["standby_cluster"] = section },
            }
        );
        foreach (var node in cluster.Nodes)
        {
            node.Start();
        }

        await TestCluster.WaitUntilCaughtUpAsync(remote, cluster.Nodes, RecoveryTimeout);
        await WaitForStandbyLeaderAsync(cluster);
        return cluster;
    }

    private static Task WaitForStandbyLeaderAsync(TestCluster cluster) =>
        Eventually.HoldsAsync($"{cluster.Scope} has a standby leader", Patience, async () =>
            await cluster.ReadStoreAsync("leader") is { } key
            && await cluster[key.Value].Rest.CheckAsync("/standby-leader") == 200
        );

    private async Task<string?> ReadValueAsync(string key) => (await Cluster.ReadStoreAsync(key))?.Value;

    private async Task<Keys> ReadKeysAsync()
    {
        var config = JsonNode.Parse(await ReadValueAsync("config") ?? "{}")!;
        var history = JsonNode.Parse(await ReadValueAsync("history") ?? "[]")!.AsArray();
        return new Keys(
            await ReadValueAsync("leader"),
            await ReadValueAsync("initialize"),
            WorkMem: (string?)config["postgresql"]?["parameters"]?["work_mem"],
            SwitchPoints: string.Join(", ", history.Select(entry => $"timeline {entry![0]} until {entry[1]}"))
        );
    }

    /// <summary>
    /// The relevant contents of <c>/leader</c>, <c>/initialize</c>, <c>/config</c> and <c>/history</c>.
    /// </summary>
    private sealed record Keys(string? Leader, string? SystemId, string? WorkMem, string SwitchPoints);
}
