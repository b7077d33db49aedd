using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>
/// The base class of tests that could lose data, typically because the DCS no longer shows which node has the
/// acknowledged commits.
/// </summary>
/// <remarks>
/// These tests run the whole scenario before they assert anything, so that a failure shows how many rows were lost.
/// </remarks>
public abstract class DataLossTestBase : ClusterTestBase
{
    /// <summary>The number of rows that a test writes while one node is not receiving them.</summary>
    protected const int Rows = 100;

    /// <summary>Enough time for a lease to expire and for a node to rejoin afterwards.</summary>
    protected static readonly TimeSpan RecoveryTimeout = TimeSpan.FromSeconds(120);

    protected static readonly ClusterOptions TwoNodes = new()
    {
        Nodes = 2,
        LoopWaitSeconds = 1,
        TtlSeconds = 30,
    };

    private const int WatchedCycles = 5;

    /// <summary>
    /// Polls a node for several cycles of its HA loop, and returns whether the node was ever writable.
    /// </summary>
    protected static async Task<bool> BecomesWritableAsync(TestNode node)
    {
        var wasWritable = false;
        var cycles = TestCluster.WaitForCyclesAsync(node, WatchedCycles, LongTimeout);
        await Eventually.HoldsAsync($"{node.Name} has run {WatchedCycles} cycles", RecoveryTimeout, async () =>
        {
            wasWritable |= await node.IsWritableAsync();
            return cycles.IsCompleted;
        });
        await cycles;
        return wasWritable;
    }

    /// <summary>Ends the replication to one replica, and refuses all new replication connections.</summary>
    protected static async Task StopStreamingAsync(TestNode primary, TestNode replica)
    {
        await primary.QueryAsync("ALTER ROLE replicator NOLOGIN");
        await primary.QueryAsync($"SELECT pg_terminate_backend({await primary.GetWalSenderPidAsync(replica)})");
    }

    protected static Task WaitUntilAcceptingConnectionsAsync(TestNode node) =>
        Eventually.HoldsAsync($"{node.Name} accepts connections", LongTimeout, async () =>
            await node.QueryAsync("SELECT 1") == "1"
        );

    /// <summary>Returns the current timeline of a primary.</summary>
    protected static async Task<int> GetTimelineAsync(TestNode primary) =>
        int.Parse(
            (await primary.QueryAsync("SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)"))!,
            NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture
        );

    protected static async Task RunCtlAsync(TestCluster cluster, params string[] arguments)
    {
        var result = await cluster.Ctl.RunAsync(arguments);
        Assert.True(result.ExitCode == 0, $"haagentctl {string.Join(' ', arguments)}: {result}");
    }

    protected static void RecordResult(int acknowledged, int lost, WriterWitness witness)
    {
        var seconds = WriterWitness.MeasureTimeWithTwoWriters(witness.Writes).TotalSeconds;
        var summary = string.Create(
            CultureInfo.InvariantCulture,
            $"{acknowledged} rows acknowledged, {lost} lost, {seconds:0.0} s with two writable servers"
        );
        TestContext.Current.TestOutputHelper?.WriteLine(summary);
        var namespacePrefix = $"{TestContext.Current.TestClass!.TestClassNamespace}.";
        var test = TestContext.Current.Test!.TestDisplayName[namespacePrefix.Length..];
        TestArtifacts.RecordMeasurement(test, summary, "0 lost, 0 s");
    }

    protected TestNode GetOtherNode(TestNode node) => Cluster.Nodes.Single(other => other != node);

    protected Task WaitForSynchronousStandbyAsync(TestNode leader) =>
        Eventually.HoldsAsync($"{leader.Name} has a synchronous standby, and /sync names it", LongTimeout, async () =>
            await Cluster.ReadDcsKeyAsync("sync") is { } sync
            && JsonNode.Parse(sync.Value)?["sync_standby"]?.ToString() is { } standbyName
            && standbyName
                == await leader.QueryAsync("SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync'")
        );

    /// <summary>Waits until the LSN in <c>/status</c> has reached the leader's current flush LSN.</summary>
    protected async Task WaitUntilLsnIsPublishedAsync(TestNode leader)
    {
        var current = await leader.QueryAsync("SELECT (pg_current_wal_flush_lsn() - '0/0')::bigint");
        var lsn = long.Parse(current!, CultureInfo.InvariantCulture);
        await Eventually.HoldsAsync($"/status has reached LSN {lsn}", LongTimeout, async () =>
            await Cluster.ReadDcsKeyAsync("status") is { } status
            && (long?)JsonNode.Parse(status.Value)?["optime"] >= lsn
        );
    }

    /// <summary>
    /// Stops the writer and records the result. Asserts that the leader has every acknowledged row, and that two
    /// servers were never writable at the same time.
    /// </summary>
    /// <returns>The leader.</returns>
    protected async Task<TestNode> AssertLeaderHasAllRowsAsync(WriterClient writer)
    {
        await writer.StopAsync();
        var leader = await Cluster.WaitForLeaderAsync(RecoveryTimeout);
        await using var connection = await leader.ConnectAsync();
        var comparison = await writer.CompareAsync(connection);
        RecordResult(comparison.AcknowledgedCount, comparison.LostIds.Count, Cluster.Witness!);

        Assert.NotEqual(0, comparison.AcknowledgedCount);
        Assert.True(comparison.LostIds.Count == 0, $"{leader.Name} leads: {comparison}");
        await AssertNoSplitBrainAsync();
        return leader;
    }
}
