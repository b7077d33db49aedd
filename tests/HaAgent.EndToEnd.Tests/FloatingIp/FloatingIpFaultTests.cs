using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.FloatingIp;

public class FloatingIpFaultTests : FloatingIpTestBase
{
    private const int Ttl = 8;

    [Fact]
    public Task StaysWithoutDcsInFailsafeModeAndPause_AndLeavesFrozenPrimaryInTime()
    {
        var options = new ClusterOptions
        {
            TtlSeconds = Ttl,
            LoopWaitSeconds = 1,
            RetryTimeoutSeconds = 2,
            DcsOverrides = new JsonObject { ["failsafe_mode"] = true },
        };
        return RunAsync(options, RunFaultsAsync);
    }

    private async Task RunFaultsAsync()
    {
        await Cluster.WaitForTtlAsync(Ttl, LongTimeout);
        var primary = await WaitForHolderAsync();
        await Eventually.HoldsAsync("/failsafe lists both members", LongTimeout, async () =>
            JsonNode.Parse((await Cluster.ReadDcsKeyAsync("failsafe"))?.Value ?? "{}")!.AsObject().Count == 2
        );
        await AssertStaysWithoutDcsAsync(primary);

        await ConfigureAsync(primary, isPaused: true);
        await AssertStaysWithoutDcsAsync(primary);
        await ConfigureAsync(primary, isPaused: false);

        await FreezeUntilTakeoverAsync(await WaitForHolderAsync());

        primary = await WaitForHolderAsync();
        await PartitionUntilTakeoverAsync(primary);
        Assert.Equal(2, primary.CountLogged(LogId.FloatingIpRemoved));
    }

    private async Task ConfigureAsync(TestNode primary, bool isPaused)
    {
        var change = new JsonObject { ["pause"] = isPaused, ["failsafe_mode"] = false };
        Assert.Equal(200, (await primary.Rest.PatchConfigAsync(change)).StatusCode);
        await Cluster.WaitForCyclesAsync(2, LongTimeout);
    }

    private async Task AssertStaysWithoutDcsAsync(TestNode primary)
    {
        var additions = primary.CountLogged(LogId.FloatingIpAdded);
        await Task.WhenAll(Cluster.Nodes.Select(node => Network.IsolateFromDcsAsync(node.Name)));
        await Eventually.AssertHoldsForAsync("the primary has both addresses", TimeSpan.FromSeconds(Ttl + 2), () =>
            Task.FromResult(Addresses.CountAddresses(primary.Name) == 2)
        );

        await Task.WhenAll(Cluster.Nodes.Select(node => Network.ReconnectAsync(node.Name)));
        await Cluster.WaitForCyclesAsync(2, LongTimeout);
        Assert.Same(primary, await WaitForHolderAsync());
        Assert.Equal(additions, primary.CountLogged(LogId.FloatingIpAdded));
    }
}
