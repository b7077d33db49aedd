using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>A test with a cluster of its own. When it fails, the nodes' logs are kept beside the results.</summary>
public abstract class ClusterTest : IAsyncLifetime
{
    protected static readonly TimeSpan Soon = TimeSpan.FromSeconds(15);
    protected static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly List<TestCluster> _clusters = [];

    /// <summary>The first one.</summary>
    protected TestCluster Cluster =>
        _clusters.FirstOrDefault() ?? throw new InvalidOperationException("The test has not started its cluster.");

    /// <summary>A client pace at which an interruption is seen to a few milliseconds, and the machine is not kept busy.</summary>
    protected static TimeSpan Pace { get; } = TimeSpan.FromMilliseconds(2);

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        foreach (var cluster in Enumerable.Reverse(_clusters)) // a later one may use the store of the first
        {
            if (TestContext.Current.TestState?.Result == TestResult.Failed)
            {
                Measured.KeepLogs(cluster);
            }

            await cluster.DisposeAsync();
        }
    }

    /// <summary>Starts a whole cluster and returns its leader. The test is skipped if it asks for volumes, and none can be mounted.</summary>
    protected async Task<AgentProcess> StartAsync(ClusterOptions options)
    {
        if (options.VolumeMebibytes is not null && await SmallVolume.RefusedAsync() is { } refused)
        {
            Assert.Skip(refused);
        }

        _clusters.Add(await TestCluster.StartAsync(options));
        return await _clusters[^1].WaitForLeaderAsync(Soon);
    }

    /// <summary>Starts etcd and writes the nodes' files, but starts no agent.</summary>
    protected async Task<TestCluster> PrepareAsync(ClusterOptions options)
    {
        _clusters.Add(await TestCluster.PrepareAsync(options));
        return _clusters[^1];
    }

    /// <summary>The invariant behind all others: at no time did two servers accept writes.</summary>
    protected async Task AssertOneWriterAtMostAsync() => Assert.Empty(await Cluster.SecondWriterAsync());

    /// <summary>Every acknowledged row is on every one of these nodes, once they have caught up.</summary>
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

    /// <summary>Waits until <c>haagentctl list</c> says this below its table.</summary>
    protected Task ListSaysAsync(AgentProcess node, string trouble) =>
        Eventually.HoldsAsync($"list says of {node.Name}: {trouble}", Patience, async () =>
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
