using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Failover;

/// <summary>Crashes a primary that has written much WAL since its last checkpoint.</summary>
[Collection(nameof(NonParallel))]
public class CrashUnderLoadTests : ClusterTestBase
{
    [Theory]
    [InlineData("off")]
    [InlineData("on")]
    [InlineData("quorum")]
    public async Task SendsLastCommitsAndRejoinsWithoutRewind_WhenPostmasterIsKilled(string synchronousMode)
    {
        var primary = await StartUnderLoadAsync(synchronousMode, []);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        // No standby receives this commit, which is acknowledged even in synchronous mode.
        SignalProcesses(primary, "walsender", Signal.Stop);
        await primary.QueryAsync(
            "SET synchronous_commit = local; CREATE TABLE last_commit AS SELECT generate_series(1, 20000) AS id"
        );
        LinuxProcesses.Send(primary.FindPostmasterPid()!.Value, Signal.Kill);

        var successor = await Cluster.WaitForLeaderAsync(ShortTimeout, otherThan: primary);
        Assert.Equal("20000", await successor.QueryAsync("SELECT count(*) FROM last_commit"));
        await AssertRecoveredAsync(writer);
    }

    [Fact]
    public async Task FailsOverToOnlySynchronousStandby_WhenBackendIsKilled()
    {
        var primary = await StartUnderLoadAsync("on", [], nodes: 2);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        // The postmaster waits 5 s for the suspended process, so the recovery cannot end before the agent reacts.
        await using var session = await primary.ConnectAsync();
        SignalProcesses(primary, "background writer", Signal.Stop);
        LinuxProcesses.Send(session.ProcessID, Signal.Kill);

        await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: primary);
        await AssertRecoveredAsync(writer);
    }

    [Fact]
    public async Task RecoversInPlaceAndReconnectsStandby_WhenStartTimeoutIsSet()
    {
        var primary = await StartUnderLoadAsync("on", new JsonObject { ["primary_start_timeout"] = 300 }, nodes: 2);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        primary.KillPostgres();
        await Cluster.WaitForReplicasAsync(1, LongTimeout);

        await using var session = await primary.ConnectAsync();
        LinuxProcesses.Send(session.ProcessID, Signal.Kill);
        await Eventually.HoldsAsync("the backend has exited", ShortTimeout, () =>
            !LinuxProcesses.IsAlive(session.ProcessID)
        );

        await AssertRecoveredAsync(writer);
        await AssertWritableAsync(primary.Name);
    }

    private static void SignalProcesses(TestNode node, string title, Signal signal)
    {
        foreach (
            var process in node.GetPostgresProcesses().Where(p => p.Title.Contains(title, StringComparison.Ordinal))
        )
        {
            LinuxProcesses.Send(process.Pid, signal);
        }
    }

    /// <summary>
    /// Starts a cluster whose primary has 160 MB of WAL to redo. The cluster cannot rewind a server, and its standbys
    /// do not retry a failed connection by themselves.
    /// </summary>
    private async Task<TestNode> StartUnderLoadAsync(string synchronousMode, JsonObject settings, int nodes = 3)
    {
        settings["synchronous_mode"] = synchronousMode;
        settings["postgresql"] = new JsonObject
        {
            ["use_pg_rewind"] = false,
            ["parameters"] = new JsonObject { ["wal_retrieve_retry_interval"] = "1h" },
        };
        var primary = await StartAsync(new ClusterOptions { Nodes = nodes, DcsOverrides = settings });
        for (var i = 0; i < 16; i++)
        {
            await primary.QueryAsync("SELECT pg_logical_emit_message(true, 'load', repeat('x', 10 * 1024 * 1024))");
        }

        await TestCluster.WaitUntilCaughtUpAsync(primary, Cluster.Nodes.Where(node => node != primary), LongTimeout);
        await Eventually.HoldsAsync("the sync key lists a standby", ShortTimeout, async () =>
            synchronousMode == "off"
            || JsonNode.Parse((await Cluster.ReadDcsKeyAsync("sync"))?.Value ?? "{}")?["sync_standby"] is not null
        );
        return primary;
    }

    private async Task AssertRecoveredAsync(WriterClient writer)
    {
        await writer.WaitForCommitAsync(LongTimeout);
        await Cluster.WaitForReplicasAsync(Cluster.Nodes.Count - 1, LongTimeout);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }
}
