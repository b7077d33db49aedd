using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Bootstrap;

/// <summary>Tests clusters whose files do not name <c>synchronous_mode</c>.</summary>
public class DefaultModeTests : ClusterTestBase
{
    private static ClusterOptions OneNode =>
        new()
        {
            Nodes = 1,
            LoopWaitSeconds = 1,
            UseWitness = false,
            DcsOverrides = new() { ["synchronous_mode"] = null },
        };

    [Fact]
    [Extended]
    public async Task CommitsWaitForAStandby_InANewCluster()
    {
        var leader = await StartAsync(OneNode with { Nodes = 2 });

        Assert.True(await ReadStoredModeAsync());
        var standby = Assert.Single(await WaitForSyncStandbysAsync(1));
        Assert.Equal(standby.Name, await leader.QueryAsync("SHOW synchronous_standby_names"));
        Assert.Equal(1, leader.CountLogged(LogId.SynchronousModeStored));
    }

    [Fact]
    public async Task ExistingClusterStaysAsynchronous_WhenTheDcsAndTheCacheAreLost()
    {
        var node = await StartAsync(OneNode with { DcsOverrides = [] });
        await node.StopAsync(LongTimeout);
        node.WriteConfiguration(node.Configuration with { DcsOverrides = OneNode.DcsOverrides });
        File.Delete(Path.Combine(node.DataDirectory, "patroni.dynamic.json"));
        await Cluster.Dcs.WipeAsync();

        node.Start();

        Assert.Null(await ReadStoredModeAsync());
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("dr", null)]
    public async Task AdoptedServerBecomesSynchronous_UnlessItHasItsOwnStandbys(string names, bool? expected)
    {
        await PrepareAsync(OneNode);
        var node = Cluster.Nodes[0];
        var initdb = Path.Combine(node.Configuration.BinDirectory, "initdb");
        string[] arguments = ["--no-sync", "--username=postgres", node.DataDirectory];
        (await CommandRunner.RunAsync(initdb, arguments, LongTimeout, unprivileged: true)).EnsureSuccess();
        await File.AppendAllTextAsync(
            Path.Combine(node.DataDirectory, "postgresql.conf"),
            $"synchronous_standby_names = '{names}'\n",
            TestContext.Current.CancellationToken
        );
        node.WriteConfiguration(node.Configuration.WithSetting("postgresql.use_unix_socket", true));

        // The agent of a replica was started first, and has left its key.
        await Cluster.Dcs.WriteAsync($"/service/{Cluster.Scope}/members/z", """{"state":"running","role":"replica"}""");

        node.Start();

        Assert.Equal(expected, await ReadStoredModeAsync());
        node.AssertLogged(expected is null ? LogId.SynchronousModeNotStored : LogId.SynchronousModeStored);
    }

    [Fact]
    public async Task KeepsTheDefault_WhenTheAgentIsKilledBeforeItRegistersARestoredCluster()
    {
        await PrepareAsync(OneNode with { TtlSeconds = 60 });
        var node = Cluster.Nodes[0];
        var cache = Path.Combine(node.DataDirectory, "patroni.dynamic.json");
        var resume = Path.Combine(node.RootDirectory, "resume");
        var script = $"sh -c 'echo {{}} >{cache}; until [ -e {resume} ]; do sleep 0.1; done'";
        node.WriteConfiguration(node.Configuration.WithSetting("bootstrap.post_bootstrap", script));
        node.Start();
        await Eventually.HoldsAsync("the data has the cache of another cluster", LongTimeout, () => File.Exists(cache));
        await Cluster.Dcs.KillAllAsync();
        await File.WriteAllTextAsync(resume, "", TestContext.Current.CancellationToken);
        await Eventually.HoldsAsync("the data directory is complete", LongTimeout, () =>
            !File.Exists(node.DataDirectory + ".haagent-creating")
        );
        await node.KillHostAsync();
        await Cluster.Dcs.WipeAsync();

        node.Start();

        Assert.True(await ReadStoredModeAsync());
    }

    private async Task<bool?> ReadStoredModeAsync()
    {
        var config = await Eventually.FindAsync("/config exists", LongTimeout, () => Cluster.ReadDcsKeyAsync("config"));
        return (bool?)JsonNode.Parse(config.Value)!["synchronous_mode"];
    }
}
