using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>
/// The base class of tests that start their own clusters. If a test fails, the logs of its nodes are saved.
/// </summary>
public abstract class ClusterTestBase : IAsyncLifetime
{
    protected static readonly TimeSpan ShortTimeout = TimeSpan.FromSeconds(15);
    protected static readonly TimeSpan LongTimeout = TimeSpan.FromSeconds(60);

    private readonly List<TestCluster> _clusters = [];

    /// <summary>The first cluster that the test has started.</summary>
    protected TestCluster Cluster =>
        _clusters.FirstOrDefault() ?? throw new InvalidOperationException("The test has not started its cluster.");

    /// <summary>
    /// The delay between writes. It is short enough to measure interruptions to within a few milliseconds, but does not
    /// saturate the machine.
    /// </summary>
    protected static TimeSpan WriteInterval { get; } = TimeSpan.FromMilliseconds(2);

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);

        // Dispose in reverse order, because a later cluster may use the DCS of the first one.
        foreach (var cluster in Enumerable.Reverse(_clusters))
        {
            if (TestContext.Current.TestState?.Result == TestResult.Failed)
            {
                TestArtifacts.SaveLogs(cluster);
            }

            await cluster.DisposeAsync();
        }
    }

    /// <summary>
    /// Starts a cluster and returns its leader. Skips the test if the options require volumes that this machine cannot
    /// mount.
    /// </summary>
    protected async Task<TestNode> StartAsync(ClusterOptions options)
    {
        if (options.VolumeMebibytes is not null && await SmallVolume.GetUnavailableReasonAsync() is { } skipReason)
        {
            Assert.Skip(skipReason);
        }

        _clusters.Add(await TestCluster.StartAsync(options with { LogsEventIds = true }));
        return await _clusters[^1].WaitForLeaderAsync(ShortTimeout);
    }

    /// <summary>Starts the DCS and writes the configuration files, but starts no agent.</summary>
    protected async Task<TestCluster> PrepareAsync(ClusterOptions options)
    {
        _clusters.Add(await TestCluster.PrepareAsync(options with { LogsEventIds = true }));
        return _clusters[^1];
    }

    /// <summary>Skips the test if it cannot create a mount namespace, as in an unprivileged container.</summary>
    protected static async Task RequireMountNamespacesAsync()
    {
        var canUnshare =
            ServiceUser.IsRoot && (await CommandRunner.RunAsync("unshare", ["-m", "true"], ShortTimeout)).ExitCode == 0;
        Assert.SkipUnless(canUnshare, "This user cannot create a mount namespace.");
    }

    /// <summary>
    /// Stops the witness, a client that writes to every server, and asserts that two servers never accepted writes at
    /// the same time.
    /// </summary>
    protected async Task AssertNoSplitBrainAsync() => Assert.Empty(await Cluster.StopWitnessAndGetViolationsAsync());

    /// <summary>Stops the witness, and asserts that doctor has never contradicted its client.</summary>
    protected static async Task AssertAnswersAgreedAsync(AnswerWitness answers)
    {
        var disagreements = await answers.StopAndDescribeDisagreementsAsync();
        TestContext.Current.TestOutputHelper?.WriteLine($"Answers compared with a client: {answers.Count}");
        Assert.True(disagreements.Length == 0, disagreements);
    }

    /// <summary>
    /// Stops the writer, waits for the nodes to catch up, and asserts that each has every acknowledged row.
    /// </summary>
    protected async Task AssertNoRowsLostAsync(WriterClient writer, params IEnumerable<TestNode> nodes)
    {
        await writer.StopAsync();
        Assert.NotEmpty(writer.AcknowledgedRows);
        var leader = await Cluster.WaitForLeaderAsync(ShortTimeout);
        await TestCluster.WaitUntilCaughtUpAsync(leader, nodes.Where(n => n != leader), LongTimeout);
        foreach (var node in nodes)
        {
            await using var connection = await node.ConnectAsync();
            var comparison = await writer.CompareAsync(connection);
            Assert.True(
                comparison.LostIds.Count == 0,
                $"{node.Name}: {comparison}, first lost: {string.Join(',', comparison.LostIds.Take(5))}"
            );
        }
    }

    /// <summary>
    /// Waits until <c>haagentctl list</c> prints the given problem for a node below the member table.
    /// </summary>
    /// <param name="ctl">The default uses the first node's configuration, and with it that host's Consul agent.</param>
    protected Task WaitForListedProblemAsync(TestNode node, string problem, CtlProcessRunner? ctl = null) =>
        Eventually.HoldsAsync($"haagentctl list reports for {node.Name}: {problem}", LongTimeout, async () =>
            (await (ctl ?? Cluster.Ctl).RunAsync(["list"]))
                .EnsureSuccess()
                .Out.Contains($" {node.Name}: {problem}", StringComparison.Ordinal)
        );

    /// <summary>Waits until <c>/sync</c> lists the given number of standbys, and returns them.</summary>
    protected Task<IReadOnlyList<TestNode>> WaitForSyncStandbysAsync(int count) =>
        Eventually.FindAsync<IReadOnlyList<TestNode>>($"/sync lists {count} standbys", LongTimeout, async () =>
        {
            var sync = JsonNode.Parse((await Cluster.ReadDcsKeyAsync("sync"))?.Value ?? "{}");
            var names = ((string?)sync?["sync_standby"] ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries);
            return names.Length == count ? [.. names.Select(name => Cluster[name])] : null;
        });

    protected static async Task<string> GetMetricAsync(TestNode node, string name) =>
        (await node.Rest.GetAsync("/metrics"))
            .Body.Split('\n')
            .Single(line => line.StartsWith($"{name}{{", StringComparison.Ordinal))
            .Split(' ')[^1];

    /// <summary>Counts the matching lines of the agent's output, which includes PostgreSQL's log.</summary>
    /// <remarks>For a message of the agent itself, use <see cref="LogAssertions"/>.</remarks>
    protected static int CountLogLines(TestNode node, string text) =>
        File.ReadLines(node.LogFile).Count(line => line.Contains(text, StringComparison.Ordinal));

    /// <summary>Asserts that exactly the named nodes accept writes.</summary>
    protected async Task AssertWritableAsync(params string[] names) =>
        Assert.Equal(names, await Cluster.GetWritableNodesAsync(responsive: [.. names.Select(name => Cluster[name])]));
}
