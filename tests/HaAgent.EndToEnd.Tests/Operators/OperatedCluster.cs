using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Operators;

/// <summary>The cluster that all <c>haagentctl</c> tests share. Each test must leave it healthy.</summary>
public sealed class OperatedCluster : SharedServer<TestCluster>, IAsyncLifetime
{
    /// <summary>Also checks that two servers never accepted writes at the same time during any of the tests.</summary>
    public override async ValueTask DisposeAsync()
    {
        var violations = IsStarted ? await Value.SecondWriterAsync() : [];
        await base.DisposeAsync();
        Assert.Empty(violations);
    }

    protected override Task<TestCluster> StartAsync() =>
        TestCluster.StartAsync(new ClusterOptions { LoopWaitSeconds = 2 });
}

[CollectionDefinition(nameof(OperatedCluster))]
public sealed class OfOperators : ICollectionFixture<OperatedCluster>;
