using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// After etcd is wiped, a stale node becomes the leader. Only the node with the newer history has all rows.
/// </summary>
public class NewerHistoryTests : DataLossTest
{
    private const string Newer = "newer than the leader";

    /// <param name="timeline">
    /// The timeline of the newer node. The stale node is promoted from timeline 1, so it may use the number 2 again.
    /// </param>
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public async Task KeepsDataUntilReinit_WhenItIsNewerThanTheLeader(int timeline)
    {
        var repairs = new JsonObject
        {
            ["use_pg_rewind"] = true,
            ["remove_data_directory_on_diverged_timelines"] = true,
        };
        var stale = await StartAsync(TwoNodes with { MoreDcs = new() { ["postgresql"] = repairs } });
        var newer = OtherThan(stale);
        await Cluster.LoseHostAndLeaseAsync(stale);
        await Cluster.WaitForLeaderAsync(newer, Patience);
        if (timeline == 3)
        {
            await Cluster.LoseHostAndLeaseAsync(newer);
            newer.Start();
            await Cluster.WaitForLeaderAsync(newer, Patience);
        }

        Assert.Equal(timeline, await TimelineAsync(newer));
        await using var writer = Cluster.StartWriter(Pace);
        await writer.WaitForRowsAsync(Rows, Patience);
        await writer.StopAsync();
        Assert.Equal(0, await newer.StopAsync(Patience));
        await Cluster.Store.WipeAsync();
        await StartAsLeaderAsync(stale);

        newer.Start();
        await Eventually.HoldsAsync($"{newer.Name} is reported or follows the leader", RecoveryTimeout, async () =>
            (await Cluster.StreamingAsync()).Contains(newer.Name)
            || (await ListAsync()).Contains(Newer, StringComparison.Ordinal)
        );
        var wasWritable = await BecomesWritableAsync(newer);

        var lost = writer.Acknowledged.Select(row => row.Id).Except(await ReadRowsFromDiskAsync(newer)).Count();
        PrintFigures(writer.Acknowledged.Count, lost, Cluster.Witness!);
        Assert.True(lost == 0, $"{newer.Name} has lost {lost} of {writer.Acknowledged.Count} rows.");
        Assert.False(wasWritable, $"{newer.Name} was writable beside the leader.");
        Assert.Contains(Newer, await ListAsync(), StringComparison.Ordinal);

        await RunCtlAsync(Cluster, "reinit", Cluster.Scope, newer.Name, "--force");
        await Cluster.WaitUntilStreamingAsync(newer, RecoveryTimeout);
        await TestCluster.WaitUntilCaughtUpAsync(stale, [newer], Patience);
        Assert.Equal("0", await newer.QueryAsync($"SELECT count(*) FROM {WriterClient.Table}"));
        await Eventually.HoldsAsync("list no longer reports the node", Soon, async () =>
            !(await ListAsync()).Contains(Newer, StringComparison.Ordinal)
        );
    }

    /// <summary>
    /// Starts a node while all others are down, and forces a failover to it if it does not become the leader.
    /// </summary>
    private async Task StartAsLeaderAsync(AgentProcess node)
    {
        node.Start();
        await WaitUntilAcceptingConnectionsAsync(node);
        if (!await BecomesWritableAsync(node))
        {
            await RunCtlAsync(Cluster, "failover", "--candidate", node.Name, "--force");
        }

        await Cluster.WaitForLeaderAsync(node, Patience);
        TestContext.Current.TestOutputHelper?.WriteLine($"{node.Name} leads on timeline {await TimelineAsync(node)}");
    }

    private async Task<string> ListAsync() => (await Cluster.Ctl.RunAsync(["list"])).OrThrow().Out;

    /// <summary>Reads the rows from a copy of the data directory, because the agent may keep the server down.</summary>
    private static async Task<IReadOnlyList<long>> ReadRowsFromDiskAsync(AgentProcess node)
    {
        using var copy = await DiskSnapshot.TakeAsync(node);
        File.Delete(Path.Combine(copy.DataDirectory, "standby.signal"));
        File.Delete(Path.Combine(copy.DataDirectory, "postmaster.pid"));
        var rows = Path.Combine(copy.DataDirectory, "rows");
        var result = await Command.RunAsync(
            Path.Combine(node.Configuration.BinFolder, "postgres"),
            ["--single", "-F", "-D", copy.DataDirectory, "-c", "exit_on_error=on", "postgres"],
            Patience,
            input: $"COPY {WriterClient.Table} TO '{rows}'\n",
            unprivileged: true
        );
        result.OrThrow();
        return [.. File.ReadLines(rows).Select(line => long.Parse(line, CultureInfo.InvariantCulture))];
    }
}
