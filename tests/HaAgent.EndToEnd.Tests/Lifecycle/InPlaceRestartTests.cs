using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Consul;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Lifecycle;

public class InPlaceRestartTests : ClusterTestBase
{
    [Fact]
    public async Task KeepsServerAndLock_AndRefusesOrWaitsWhenRestartWouldHarm()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 1,
                LoopWaitSeconds = 1,
                UseWitness = false,
            }
        );
        var before = (leader.FindPostmasterPid(), await Cluster.ReadTenureStartAsync());
        await using var writer = Cluster.StartWriter(TimeSpan.FromMilliseconds(20));
        await writer.WaitForCommitAsync(ShortTimeout);

        var file = await File.ReadAllTextAsync(leader.ConfigurationFile);
        await File.WriteAllTextAsync(leader.ConfigurationFile, file.Replace(Cluster.Scope, "other"));
        await SignalAndWaitForLogAsync(leader, LogId.AgentRestartRefused, "scope has changed");

        var binDirectory = leader.Configuration.BinDirectory;
        await File.WriteAllTextAsync(leader.ConfigurationFile, file.Replace(binDirectory, "/nowhere"));
        await SignalAndWaitForLogAsync(leader, LogId.AgentRestartRefused, "(exit code 1): postgresql.bin_dir");

        var endpoint = GetConfiguredEndpoint(Cluster);
        Assert.Contains(endpoint, file, StringComparison.Ordinal);
        await using var other = await TestCluster.PrepareAsync(new ClusterOptions { Nodes = 1, UseWitness = false });
        await File.WriteAllTextAsync(leader.ConfigurationFile, file.Replace(endpoint, GetConfiguredEndpoint(other)));
        var setting =
            Cluster.Dcs.Kind == TestDcsKind.Consul
                ? "consul.url"
                : $"{leader.Configuration.DcsSection.Single().Key}.hosts";
        await SignalAndWaitForLogAsync(leader, LogId.AgentRestartRefused, $"{setting} has changed");

        var alias = $"localhost:{endpoint.Split(':')[1]}";
        await File.WriteAllTextAsync(leader.ConfigurationFile, file.Replace(endpoint, alias));
        (
            await Cluster.Ctl.RunAsync(["restart", Cluster.Scope, "--scheduled", "2099-01-01", "--force"])
        ).EnsureSuccess();
        await SignalAndWaitForLogAsync(leader, LogId.AgentRestartPostponed, "restart of PostgreSQL is scheduled");
        Assert.Equal(1, CountStarts(leader));

        (await Cluster.Ctl.RunAsync(["flush", Cluster.Scope, "restart", "--force"])).EnsureSuccess();
        await Eventually.HoldsAsync("the agent has started again", LongTimeout, () => CountStarts(leader) == 2);
        await Cluster.WaitForLeaderAsync(leader, LongTimeout);
        await TestCluster.WaitForCyclesAsync(leader, 2, LongTimeout);

        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.True(leader.IsRunning);
        Assert.Equal("", writer.LastFailure);
        Assert.Equal(before, (leader.FindPostmasterPid(), await Cluster.ReadTenureStartAsync()));
    }

    /// <summary>Returns the DCS address of the only member. With Consul, that is its local Consul agent.</summary>
    private static string GetConfiguredEndpoint(TestCluster cluster) =>
        cluster.Dcs is ConsulServers consul
            ? new Uri(consul.Clients.Values.Single().ClientUrl).Authority
            : cluster.Dcs.Endpoints[0];

    private static int CountStarts(TestNode node) => node.CountLogged(LogId.AgentStarting);

    private static async Task SignalAndWaitForLogAsync(TestNode node, LogId id, string cause)
    {
        Assert.True(node.Agent.Send(Signal.User2));
        await node.WaitForLogAsync(LongTimeout, id, cause);
    }
}
