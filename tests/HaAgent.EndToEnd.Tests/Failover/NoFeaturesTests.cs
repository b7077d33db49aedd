using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Model.Diagnosis;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Failover;

public class NoFeaturesTests : ClusterTestBase
{
    [Fact]
    [Extended]
    public async Task FailsOver_WhenFeatureListIsEmpty()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 2 });
        var replica = Cluster.Nodes.Single(node => node != leader);
        Assert.Equal(200, await RequestSupportFilesAsync());

        Assert.Equal(0, await replica.StopAsync(LongTimeout));
        replica.AgentProgram = AgentBinaries.ManagedAgent;
        replica.Start(
            new Dictionary<string, string?>
            {
                ["DOTNET_STARTUP_HOOKS"] = AgentBinaries.StartupHook,
                ["HAAGENT_TEST_NO_FEATURES"] = "1",
            }
        );
        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        Assert.Equal(501, await RequestSupportFilesAsync());

        await Cluster.KillHostAndRevokeLeaseAsync(leader);

        await Cluster.WaitForLeaderAsync(replica, LongTimeout);
        Assert.Equal(200, (await replica.Rest.GetAsync("/why")).StatusCode);
        Assert.Equal(0, await replica.StopAsync(LongTimeout));

        async Task<int> RequestSupportFilesAsync() =>
            (await replica.Rest.PostAsync("/" + SupportFile.Path, [])).StatusCode;
    }
}
