using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// The base class of tests that start their own clusters. If a test fails, the logs of its nodes are saved.
/// </summary>
public abstract class ClusterTest : IAsyncLifetime
{
    protected static readonly TimeSpan Soon = TimeSpan.FromSeconds(15);
    protected static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly List<TestCluster> _clusters = [];

    /// <summary>The first cluster that the test has started.</summary>
    protected TestCluster Cluster =>
        _clusters.FirstOrDefault() ?? throw new InvalidOperationException("The test has not started its cluster.");

    /// <summary>
    /// A delay between writes that measures interruptions to a few milliseconds without saturating the machine.
    /// </summary>
    protected static TimeSpan Pace { get; } = TimeSpan.FromMilliseconds(2);

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);

        // Dispose in reverse order, because a later cluster may use the etcd of the first one.
        foreach (var cluster in Enumerable.Reverse(_clusters))
        {
            if (TestContext.Current.TestState?.Result == TestResult.Failed)
            {
                Measured.KeepLogs(cluster);
            }

            await cluster.DisposeAsync();
        }
    }

    /// <summary>
    /// Starts a cluster and returns its leader. Skips the test if it needs volumes and this machine cannot mount them.
    /// </summary>
    protected async Task<AgentProcess> StartAsync(ClusterOptions options)
    {
        if (options.VolumeMebibytes is not null && await SmallVolume.RefusedAsync() is { } refused)
        {
            Assert.Skip(refused);
        }

        _clusters.Add(await TestCluster.StartAsync(options));
        return await _clusters[^1].WaitForLeaderAsync(Soon);
    }

    /// <summary>Starts etcd and writes the configuration files, but starts no agent.</summary>
    protected async Task<TestCluster> PrepareAsync(ClusterOptions options)
    {
        _clusters.Add(await TestCluster.PrepareAsync(options));
        return _clusters[^1];
    }

    /// <summary>Stops the witness and asserts that two servers never accepted writes at the same time.</summary>
    protected async Task AssertOneWriterAtMostAsync() => Assert.Empty(await Cluster.SecondWriterAsync());

    /// <summary>
    /// Stops the writer, waits for the nodes to catch up, and asserts that each has every acknowledged row.
    /// </summary>
    protected async Task AssertNothingLostAsync(WriterClient writer, params IEnumerable<AgentProcess> nodes)
    {
        await writer.StopAsync();
        Assert.NotEmpty(writer.Acknowledged);
        var leader = await Cluster.WaitForLeaderAsync(Soon);
        await TestCluster.WaitUntilCaughtUpAsync(leader, nodes.Where(n => n != leader), Patience);
        foreach (var node in nodes)
        {
            await using var connection = await node.ConnectAsync();
            var ledger = await writer.CompareAsync(connection);
            Assert.True(
                ledger.Lost.Count == 0,
                $"{node.Name}: {ledger}, first lost: {string.Join(',', ledger.Lost.Take(5))}"
            );
        }
    }

    /// <summary>Waits until <c>haagentctl list</c> prints this problem of a node below its table.</summary>
    protected Task ListSaysAsync(AgentProcess node, string trouble) =>
        Eventually.HoldsAsync($"haagentctl list reports for {node.Name}: {trouble}", Patience, async () =>
            (await Cluster.Ctl.RunAsync(["list"]))
                .OrThrow()
                .Out.Contains($" {node.Name}: {trouble}", StringComparison.Ordinal)
        );

    protected static async Task<string> MetricAsync(AgentProcess node, string name) =>
        (await node.Rest.GetAsync("/metrics"))
            .Body.Split('\n')
            .Single(line => line.StartsWith($"{name}{{", StringComparison.Ordinal))
            .Split(' ')[^1];

    protected async Task AssertWritableAsync(params string[] names) =>
        Assert.Equal(names, await Cluster.WritableAsync());
}
