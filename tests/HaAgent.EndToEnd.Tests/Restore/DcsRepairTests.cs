using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Restore;

/// <summary>
/// Tests that restoring or wiping etcd under a healthy cluster causes no failover, and that the agents repair the keys.
/// </summary>
public class DcsRepairTests : DataLossTestBase
{
    public enum DcsFault
    {
        Wipe,
        RestoreWithSameLeader,
        RestoreWithFormerLeader,
    }

    [Theory]
    [InlineData(DcsFault.Wipe)]
    [InlineData(DcsFault.RestoreWithSameLeader)]
    [InlineData(DcsFault.RestoreWithFormerLeader)]
    public async Task KeepsPrimaryAndRepairsKeys_WhenDcsIsWipedOrRestored(DcsFault fault)
    {
        var former = await StartAsync(TwoNodes);
        var primary = GetOtherNode(former);
        var snapshot = Path.Combine(Cluster.RootDirectory, "dcs.snapshot");
        await using var writer = Cluster.StartWriter(WriteInterval);
        await Cluster.Dcs.SaveSnapshotAsync(snapshot);
        await SwitchOverAsync(former, primary);
        if (fault == DcsFault.RestoreWithSameLeader)
        {
            await Cluster.Dcs.SaveSnapshotAsync(snapshot);
        }

        await SetWorkMemAsync(Cluster, "5MB");
        await AdvanceRevisionAsync(Cluster);
        await writer.WaitForRowsAsync(Rows, LongTimeout);
        var keys = await ReadKeysAsync();
        var server = (primary.FindPostmasterPid(), await GetTimelineAsync(primary));

        await (fault == DcsFault.Wipe ? Cluster.Dcs.WipeAsync() : Cluster.Dcs.RestoreSnapshotAsync(snapshot));
        await Cluster.WaitForCyclesAsync(4, LongTimeout);
        await Cluster.WaitForReplicasAsync(1, RecoveryTimeout);
        await writer.WaitForCommitAsync(LongTimeout);

        var leader = await AssertLeaderHasAllRowsAsync(writer);
        Assert.Equal(primary.Name, leader.Name);
        Assert.Equal(server, (primary.FindPostmasterPid(), await GetTimelineAsync(primary)));
        await Eventually.HoldsAsync($"the DCS has {keys} again", ShortTimeout, async () =>
            await ReadKeysAsync() == keys
        );
        Assert.NotNull((await Cluster.ReadLeaderKeyAsync()).Lease);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        Assert.All(Cluster.Nodes, node => Assert.Equal(1, node.CountLogged(LogId.DcsRolledBack)));
    }

    [Fact]
    public async Task KeepsStandbyClusterManageable_WhenDcsIsWipedDuringPause()
    {
        var remote = await StartAsync(TwoNodes with { Scope = "east", Nodes = 1 });
        var west = await StartStandbyClusterAsync(remote);
        await using var witness = WriterWitness.Start([remote, .. west.Nodes]);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await RunCtlAsync(west, "pause", "--wait");
        await AdvanceRevisionAsync(west);
        var pids = west.Nodes.Select(node => node.FindPostmasterPid()).ToList();

        await west.Dcs.WipeAsync();
        await west.WaitForCyclesAsync(4, LongTimeout);

        await writer.StopAsync();
        await TestCluster.WaitUntilCaughtUpAsync(remote, west.Nodes, LongTimeout);
        await using var connection = await west.Nodes[0].ConnectAsync();
        var comparison = await writer.CompareAsync(connection);
        RecordResult(comparison.AcknowledgedCount, comparison.LostIds.Count, witness);

        await RunCtlAsync(west, "resume", "--wait");
        await SetWorkMemAsync(west, "5MB");
        await WaitForStandbyLeaderAsync(west);
        Assert.NotNull(JsonNode.Parse((await west.ReadDcsKeyAsync("config"))!.Value)!["standby_cluster"]);
        Assert.Equal(await ReadValueAsync("initialize"), (await west.ReadDcsKeyAsync("initialize"))?.Value);
        Assert.Equal(pids, west.Nodes.Select(node => node.FindPostmasterPid()));
        Assert.Empty(await west.GetWritableNodesAsync());
        Assert.Empty(witness.GetViolations());
        await AssertNoRowsLostAsync(writer, west.Nodes);
        Assert.All(west.Nodes, node => Assert.Equal(1, node.CountLogged(LogId.DcsRolledBack)));
    }

    /// <summary>Switches over, which gives the cluster a second timeline and therefore a <c>/history</c> key.</summary>
    private async Task SwitchOverAsync(TestNode from, TestNode to)
    {
        await RunCtlAsync(Cluster, "switchover", "--leader", from.Name, "--candidate", to.Name, "--force");
        await Cluster.WaitForLeaderAsync(to, LongTimeout);
        await Cluster.WaitUntilStreamingAsync(from, LongTimeout);
        await Eventually.FindAsync("/history is written", LongTimeout, () => Cluster.ReadDcsKeyAsync("history"));
    }

    /// <summary>Changes the dynamic configuration and waits until all nodes have applied it.</summary>
    private static async Task SetWorkMemAsync(TestCluster cluster, string value)
    {
        await RunCtlAsync(cluster, "edit-config", "--pg", $"work_mem={value}", "--force");
        foreach (var node in cluster.Nodes)
        {
            await Eventually.HoldsAsync($"{node.Name} has work_mem = {value}", LongTimeout, async () =>
                await node.QueryAsync("SHOW work_mem") == value
            );
        }
    }

    /// <summary>
    /// Advances the revision of etcd far enough that, after a restore or wipe, the agents' few writes cannot reach that
    /// revision again and so hide the rollback.
    /// </summary>
    private static async Task AdvanceRevisionAsync(TestCluster cluster)
    {
        for (var i = 0; i < 50; i++)
        {
            await cluster.Dcs.WriteAsync("/another-application", "value");
        }

        await cluster.WaitForCyclesAsync(2, LongTimeout);
    }

    private async Task<TestCluster> StartStandbyClusterAsync(TestNode remote)
    {
        var source = remote.Configuration;
        var section = new JsonObject { ["host"] = source.Address, ["port"] = source.PostgresPort };
        var cluster = await PrepareAsync(
            TwoNodes with
            {
                Scope = "west",
                Names = ["x", "y"],
                DcsOverrides = new() { ["standby_cluster"] = section },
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
        Eventually.HoldsAsync($"{cluster.Scope} has a standby leader", LongTimeout, async () =>
            await cluster.ReadDcsKeyAsync("leader") is { } key
            && await cluster[key.Value].Rest.CheckHealthAsync("/standby-leader") == 200
        );

    private async Task<string?> ReadValueAsync(string key) => (await Cluster.ReadDcsKeyAsync(key))?.Value;

    private async Task<ClusterKeys> ReadKeysAsync()
    {
        var config = JsonNode.Parse(await ReadValueAsync("config") ?? "{}")!;
        var history = JsonNode.Parse(await ReadValueAsync("history") ?? "[]")!.AsArray();
        return new ClusterKeys(
            await ReadValueAsync("leader"),
            await ReadValueAsync("initialize"),
            WorkMem: (string?)config["postgresql"]?["parameters"]?["work_mem"],
            SwitchPoints: string.Join(", ", history.Select(entry => $"timeline {entry![0]} until {entry[1]}"))
        );
    }

    /// <summary>
    /// The relevant contents of <c>/leader</c>, <c>/initialize</c>, <c>/config</c> and <c>/history</c>.
    /// </summary>
    private sealed record ClusterKeys(string? Leader, string? SystemId, string? WorkMem, string SwitchPoints);
}
