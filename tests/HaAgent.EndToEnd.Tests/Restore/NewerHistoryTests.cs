using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Restore;

/// <summary>
/// Tests what happens when a stale node becomes the leader after etcd is wiped. Only the other node, which has the
/// newer timeline history, has all rows, so its data must not be rewound or removed automatically.
/// </summary>
public class NewerHistoryTests : DataLossTestBase
{
    private const string NewerHistoryMessage = "newer than the leader";

    /// <param name="timeline">
    /// The timeline of the newer node. The stale node is promoted from timeline 1, so it may use the number 2 again.
    /// </param>
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public async Task KeepsDataUntilReinit_WhenNodeIsNewerThanTheLeader(int timeline)
    {
        var repairSettings = new JsonObject
        {
            ["use_pg_rewind"] = true,
            ["remove_data_directory_on_diverged_timelines"] = true,
        };
        var stale = await StartAsync(TwoNodes with { DcsOverrides = new() { ["postgresql"] = repairSettings } });
        var newer = GetOtherNode(stale);
        await Cluster.KillHostAndRevokeLeaseAsync(stale);
        await Cluster.WaitForLeaderAsync(newer, LongTimeout);
        if (timeline == 3)
        {
            await Cluster.KillHostAndRevokeLeaseAsync(newer);
            newer.Start();
            await Cluster.WaitForLeaderAsync(newer, LongTimeout);
        }

        Assert.Equal(timeline, await GetTimelineAsync(newer));
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForRowsAsync(Rows, LongTimeout);
        await writer.StopAsync();
        Assert.Equal(0, await newer.StopAsync(LongTimeout));
        await Cluster.Dcs.WipeAsync();
        await StartAsLeaderAsync(stale);

        newer.Start();
        await Eventually.HoldsAsync($"{newer.Name} is reported or follows the leader", RecoveryTimeout, async () =>
            (await Cluster.GetStreamingReplicasAsync()).Contains(newer.Name)
            || (await ListAsync()).Contains(NewerHistoryMessage, StringComparison.Ordinal)
        );
        var wasWritable = await BecomesWritableAsync(newer);

        var lost = writer.AcknowledgedRows.Select(row => row.Id).Except(await ReadRowsFromDiskAsync(newer)).Count();
        RecordResult(writer.AcknowledgedRows.Count, lost, Cluster.Witness!);
        Assert.True(lost == 0, $"{newer.Name} has lost {lost} of {writer.AcknowledgedRows.Count} rows.");
        Assert.False(wasWritable, $"{newer.Name} was writable beside the leader.");
        Assert.Contains(NewerHistoryMessage, await ListAsync(), StringComparison.Ordinal);

        await RunCtlAsync(Cluster, "reinit", Cluster.Scope, newer.Name, "--force");
        await Cluster.WaitUntilStreamingAsync(newer, RecoveryTimeout);
        await TestCluster.WaitUntilCaughtUpAsync(stale, [newer], LongTimeout);
        Assert.Equal("0", await newer.QueryAsync($"SELECT count(*) FROM {WriterClient.Table}"));
        await Eventually.HoldsAsync("list no longer reports the node", ShortTimeout, async () =>
            !(await ListAsync()).Contains(NewerHistoryMessage, StringComparison.Ordinal)
        );
    }

    /// <summary>
    /// Starts a node while all others are down. If the node does not become the leader by itself, forces a failover.
    /// </summary>
    private async Task StartAsLeaderAsync(TestNode node)
    {
        node.Start();
        await WaitUntilAcceptingConnectionsAsync(node);
        if (!await BecomesWritableAsync(node))
        {
            // The election waits for one ttl, so the command may time out before the promotion.
            var result = await Cluster.Ctl.RunAsync(["failover", "--candidate", node.Name, "--force"]);
            var output = result.Out + result.Err;
            Assert.True(
                result.ExitCode == 0 || output.Contains("Failover status unknown", StringComparison.Ordinal),
                output
            );
        }

        await Cluster.WaitForLeaderAsync(node, LongTimeout);
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{node.Name} leads on timeline {await GetTimelineAsync(node)}"
        );
    }

    private async Task<string> ListAsync() => (await Cluster.Ctl.RunAsync(["list"])).EnsureSuccess().Out;

    /// <summary>Reads the rows from a copy of the data directory, because the agent may keep the server down.</summary>
    private static async Task<IReadOnlyList<long>> ReadRowsFromDiskAsync(TestNode node)
    {
        using var copy = await NodeDiskSnapshot.TakeAsync(node);
        File.Delete(Path.Combine(copy.DataDirectory, "standby.signal"));
        File.Delete(Path.Combine(copy.DataDirectory, "postmaster.pid"));
        var rows = Path.Combine(copy.DataDirectory, "rows");
        var result = await CommandRunner.RunAsync(
            Path.Combine(node.Configuration.BinDirectory, "postgres"),
            ["--single", "-F", "-D", copy.DataDirectory, "-c", "exit_on_error=on", "postgres"],
            LongTimeout,
            input: $"COPY {WriterClient.Table} TO '{rows}'\n",
            unprivileged: true
        );
        result.EnsureSuccess();
        return [.. File.ReadLines(rows).Select(line => long.Parse(line, CultureInfo.InvariantCulture))];
    }
}
