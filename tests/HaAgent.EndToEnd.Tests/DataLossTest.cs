using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// The base class of tests in which the DCS no longer identifies the node that has the acknowledged commits.
/// </summary>
/// <remarks>
/// These tests run the whole scenario before they assert anything, so that a failure shows how many rows were lost.
/// </remarks>
public abstract class DataLossTest : ClusterTest
{
    /// <summary>The number of rows that a test writes and that the stale node does not have.</summary>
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

    /// <summary>Watches a node for several cycles of its agent, and returns whether it was ever writable.</summary>
    protected static async Task<bool> BecomesWritableAsync(AgentProcess node)
    {
        var wasWritable = false;
        var cycles = TestCluster.WaitForCyclesAsync(node, WatchedCycles, Patience);
        await Eventually.HoldsAsync($"{node.Name} has run {WatchedCycles} cycles", RecoveryTimeout, async () =>
        {
            wasWritable |= await node.IsWritableAsync();
            return cycles.IsCompleted;
        });
        await cycles;
        return wasWritable;
    }

    protected static Task WaitUntilAcceptingConnectionsAsync(AgentProcess node) =>
        Eventually.HoldsAsync($"{node.Name} accepts connections", Patience, async () =>
            await node.QueryAsync("SELECT 1") == "1"
        );

    /// <summary>Returns the current timeline of a primary.</summary>
    protected static async Task<int> TimelineAsync(AgentProcess primary) =>
        int.Parse(
            (await primary.QueryAsync("SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)"))!,
            NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture
        );

    protected static int CountLogLines(AgentProcess node, string text) =>
        File.ReadLines(node.LogFile).Count(line => line.Contains(text, StringComparison.Ordinal));

    protected static void AssertLogged(string text, params IEnumerable<AgentProcess> anyOf) =>
        Assert.True(anyOf.Any(node => CountLogLines(node, text) > 0), $"No log line contains \"{text}\".");

    protected static async Task RunCtlAsync(TestCluster cluster, params string[] arguments)
    {
        var result = await cluster.Ctl.RunAsync(arguments);
        Assert.True(result.ExitCode == 0, $"haagentctl {string.Join(' ', arguments)}: {result}");
    }

    protected static void PrintFigures(int acknowledged, int lost, WriterWitness witness)
    {
        var seconds = WriterWitness.TimeWithTwoWriters(witness.Writes).TotalSeconds;
        var figures = string.Create(
            CultureInfo.InvariantCulture,
            $"{acknowledged} rows acknowledged, {lost} lost, {seconds:0.0} s with two writable servers"
        );
        TestContext.Current.TestOutputHelper?.WriteLine(figures);
        var namespacePrefix = $"{TestContext.Current.TestClass!.TestClassNamespace}.";
        var test = TestContext.Current.Test!.TestDisplayName[namespacePrefix.Length..];
        Measured.Note(test, figures, "0 lost, 0 s");
    }

    protected AgentProcess OtherThan(AgentProcess node) => Cluster.Nodes.Single(other => other != node);

    protected Task WaitForSynchronousStandbyAsync(AgentProcess leader) =>
        Eventually.HoldsAsync($"{leader.Name} has a synchronous standby, and /sync names it", Patience, async () =>
            await Cluster.ReadStoreAsync("sync") is { } sync
            && JsonNode.Parse(sync.Value)?["sync_standby"]?.ToString() is { } named
            && named
                == await leader.QueryAsync("SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync'")
        );

    /// <summary>Waits until <c>/status</c> covers everything that the leader has written so far.</summary>
    protected async Task WaitUntilLsnIsPublishedAsync(AgentProcess leader)
    {
        var current = await leader.QueryAsync("SELECT (pg_current_wal_flush_lsn() - '0/0')::bigint");
        var lsn = long.Parse(current!, CultureInfo.InvariantCulture);
        await Eventually.HoldsAsync($"/status has reached LSN {lsn}", Patience, async () =>
            await Cluster.ReadStoreAsync("status") is { } status
            && (long?)JsonNode.Parse(status.Value)?["optime"] >= lsn
        );
    }

    /// <summary>
    /// Stops the writer and records the result. Asserts that the leader has every acknowledged row, and that there was
    /// never a second writer.
    /// </summary>
    /// <returns>The leader.</returns>
    protected async Task<AgentProcess> AssertLeaderHasAllRowsAsync(WriterClient writer)
    {
        await writer.StopAsync();
        var leader = await Cluster.WaitForLeaderAsync(RecoveryTimeout);
        await using var connection = await leader.ConnectAsync();
        var ledger = await writer.CompareAsync(connection);
        PrintFigures(ledger.Acknowledged, ledger.Lost.Count, Cluster.Witness!);

        Assert.NotEqual(0, ledger.Acknowledged);
        Assert.True(ledger.Lost.Count == 0, $"{leader.Name} leads: {ledger}");
        await AssertOneWriterAtMostAsync();
        return leader;
    }
}
