using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.CtlCommands;

/// <summary>The cluster that all <c>haagentctl</c> tests share. Each test must leave the cluster healthy.</summary>
public sealed class SharedClusterFixture : SharedServer<TestCluster>, IAsyncLifetime
{
    /// <summary>
    /// Stops the cluster, and asserts that two servers never accepted writes at the same time during the tests.
    /// </summary>
    public override async ValueTask DisposeAsync()
    {
        var violations = IsStarted ? await Value.StopWitnessAndGetViolationsAsync() : [];
        await base.DisposeAsync();
        Assert.Empty(violations);
    }

    protected override Task<TestCluster> StartAsync() =>
        TestCluster.StartAsync(new ClusterOptions { LoopWaitSeconds = 2, LogsEventIds = true });
}

[CollectionDefinition(nameof(SharedClusterFixture))]
[Trait("SharedCluster", "CtlCommands")] // for build.sh, which otherwise starts a process for each class
public sealed class SharedClusterDefinition : ICollectionFixture<SharedClusterFixture>;
