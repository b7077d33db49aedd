using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Operations;

namespace HaAgent.EndToEnd.Tests.Operations;

/// <summary>The base class of tests that use an <see cref="OperationsFixture"/>.</summary>
public abstract class OperationsTestBase : ClusterTestBase, IAsyncLifetime
{
    private OperationsFixture? _fixture;

    protected static ClusterOptions DefaultCluster => new() { UseWitness = false, TtlSeconds = 60 };

    protected OperationsFixture Fixture =>
        _fixture ?? throw new InvalidOperationException("The test has not started its cluster.");

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        GC.SuppressFinalize(this);
        await (_fixture?.DisposeAsync() ?? ValueTask.CompletedTask);
        await DisposeAsync();
    }

    /// <summary>Starts a cluster and returns its leader. Skips an upgrade test if its programs are missing.</summary>
    protected async Task<TestNode> StartAsync(ClusterOptions cluster, OperationsOptions options)
    {
        Assert.SkipWhen(options.CanUpgrade && UpgradeTarget.Find() is null, UpgradeTarget.Requirements);
        _fixture = new OperationsFixture(await PrepareAsync(cluster), options);
        return await _fixture.StartAsync();
    }

    protected Task RunAsync(string command, int exitCode = 0, string expected = "") =>
        Fixture.Ctl.ExpectAsync(command, exitCode, expected);
}
