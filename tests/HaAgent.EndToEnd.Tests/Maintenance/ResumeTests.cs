using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Maintenance;

/// <summary>Tests the end of a pause that the leader cannot learn of.</summary>
public class ResumeTests : DataLossTestBase
{
    [Fact]
    public async Task PromotesNoReplica_WhileThePrimaryIsCutOff()
    {
        var skipReason = await TestNetwork.GetUnavailableReasonAsync();
        Assert.SkipWhen(skipReason is not null, skipReason ?? "");
        await using var network = await TestNetwork.CreateAsync(["a", "b"]);
        var primary = await StartAsync(TwoNodes with { Network = network, TtlSeconds = 20 });
        var replica = GetOtherNode(primary);
        var ctl = new CtlProcessRunner(replica.Configuration, replica.ConfigurationFile);
        await using var writer = WriterClient.Start([primary.ConnectionString], WriteInterval);
        await RunCtlAsync(Cluster, "pause", "--wait");
        await Eventually.HoldsAsync("the leader has recorded the pause", ShortTimeout, () =>
            Cluster.DcsKeyContainsAsync("status", "haagent_paused")
        );

        await network.IsolateFromDcsAsync(primary.Name);
        await network.IsolateFromHostAsync(primary.Name, replica.Name);
        await Eventually.HoldsAsync("the lease has expired", LongTimeout, async () =>
            await Cluster.ReadDcsKeyAsync("leader") is null
        );
        var resume = await ctl.RunAsync(["resume", "--wait"]);

        Assert.Equal(1, resume.ExitCode);
        await WaitForListedProblemAsync(replica, $"refusing to become primary: {primary.Name} may not know", ctl);

        // A new agent first takes the open connection of the WAL receiver as a sign that the primary runs.
        await replica.KillAgentAsync();
        replica.Start();
        await Eventually.HoldsAsync("the new agent knows of the pause", LongTimeout, async () =>
            (await ctl.RunAsync(["why"])).Out.Contains("not responded since the pause ended", StringComparison.Ordinal)
        );
        Assert.False(await BecomesWritableAsync(replica));

        await network.ReconnectAsync(primary.Name);
        await AssertLeaderHasAllRowsAsync(writer);
    }
}
