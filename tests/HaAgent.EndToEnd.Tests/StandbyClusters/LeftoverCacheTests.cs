using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.StandbyClusters;

/// <summary>Tests a standby cluster that begins with the data of the source's replica.</summary>
public class LeftoverCacheTests : ClusterTestBase
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task RefusesToStart_UntilTheCacheOfTheSourceIsDeleted(bool isServerRunning)
    {
        var primary = await StartAsync(new ClusterOptions { Nodes = 2, UseWitness = false });
        var copy = Cluster.Nodes.Single(node => node != primary);
        await copy.StopAsync(LongTimeout);
        var source = new JsonObject { ["host"] = "127.0.0.1", ["port"] = primary.Configuration.PostgresPort };
        copy.WriteConfiguration(
            copy.Configuration with
            {
                Scope = "west",
                DcsOverrides = new() { ["standby_cluster"] = source },
            }
        );
        File.Delete(copy.DataDirectory + ".haagent-record");
        if (isServerRunning)
        {
            await copy.RunPgCtlAsync("start", "--log", Path.Combine(copy.DataDirectory, "by-hand.log"));
        }

        // An unreachable DCS does not prove that /config is missing, or that it exists.
        await Cluster.Dcs.KillAllAsync();
        copy.Start();
        await Eventually.HoldsAsync("the agent waits", LongTimeout, () => CountLogLines(copy, "waiting on") > 0);
        Cluster.Dcs.StartAll();

        Assert.NotEqual(0, await copy.Agent.WaitForExitAsync(LongTimeout));
        var cache = Path.Combine(copy.DataDirectory, "patroni.dynamic.json");
        Assert.Contains($"delete {cache}", copy.ReadLogTail(), StringComparison.Ordinal);
        Assert.Contains("remove standby_cluster", copy.ReadLogTail(), StringComparison.Ordinal);
        Assert.False(File.Exists(copy.DataDirectory + ".haagent-record"));

        File.Delete(cache);
        copy.Start();
        await Eventually.HoldsAsync("the copy is the standby leader", LongTimeout, async () =>
            await copy.Rest.CheckHealthAsync("/standby-leader") == 200
        );
    }
}
