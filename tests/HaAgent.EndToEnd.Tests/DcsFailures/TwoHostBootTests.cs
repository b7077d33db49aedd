using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;

namespace HaAgent.EndToEnd.Tests.DcsFailures;

/// <summary>Tests <c>haagent.wait_for_peer_after_boot</c> with two members and a single etcd server.</summary>
public sealed class TwoHostBootTests : ClusterTestBase
{
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(60);

    private static readonly ClusterOptions Options = new()
    {
        Nodes = 2,
        Dcs = TestDcsKind.Etcd,
        LoopWaitSeconds = 2,
        DcsOverrides = new JsonObject { ["synchronous_mode"] = true, ["failsafe_mode"] = true },
        LocalOverrides = new JsonObject { ["haagent"] = new JsonObject { ["wait_for_peer_after_boot"] = true } },
    };

    [Fact]
    public async Task WaitsAfterBoot_UntilFailoverOrResponse()
    {
        var first = await StartAsync(Options);
        var second = Cluster.Nodes.Single(node => node != first);
        var ctl = new CtlProcessRunner(first.Configuration, first.ConfigurationFile);
        await WaitUntilSynchronousAsync(second);

        await second.KillHostAsync();
        await RebootAndAssertWaitAsync(first, second);
        await first.StopAsync(StepTimeout);
        await StartAndAssertWaitAsync(first, second);
        var why = await ctl.RunAsync(["why"]);
        Assert.Contains("has not been recovered", why.Out, StringComparison.Ordinal);

        (await ctl.RunAsync(["failover", "--candidate", first.Name, "--force"])).EnsureSuccess();
        await WaitForPrimaryAsync(first);

        // This is no boot, because the run directory is kept.
        await first.KillHostAsync();
        first.Start();
        await WaitForPrimaryAsync(first);

        await RebootAndAssertWaitAsync(first, second);
        second.Start();

        // Either member may win the election. If it is the second one, the first must be able to take over.
        if (await Cluster.WaitForLeaderAsync(StepTimeout) != first)
        {
            await WaitUntilSynchronousAsync(first);
            await second.StopAsync(StepTimeout);
        }

        await WaitForPrimaryAsync(first);
    }

    private static Task WaitForPrimaryAsync(TestNode node) =>
        Eventually.HoldsAsync("it accepts writes", StepTimeout, node.IsWritableAsync);

    private static Task WaitUntilSynchronousAsync(TestNode node) =>
        Eventually.HoldsAsync("it is synchronous", StepTimeout, async () =>
            await node.Rest.CheckHealthAsync("/sync") == 200
        );

    private static async Task RebootAndAssertWaitAsync(TestNode node, TestNode other)
    {
        await node.KillHostAsync();
        Array.ForEach(Directory.GetFiles(node.Configuration.RunDirectory), File.Delete);
        await StartAndAssertWaitAsync(node, other);
    }

    private static async Task StartAndAssertWaitAsync(TestNode node, TestNode other)
    {
        node.Start();
        await Eventually.HoldsAsync("it waits as a standby", StepTimeout, async () =>
            await node.DecisionReasonContainsAsync($"after a boot until the agent of {other.Name} responds")
            && await node.Rest.CheckHealthAsync("/health") == 200
        );
        Assert.Equal("True", await node.QueryAsync("SELECT initcap(pg_is_in_recovery()::text)"));
    }
}
