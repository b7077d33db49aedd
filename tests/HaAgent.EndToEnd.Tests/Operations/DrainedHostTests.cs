using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Operations;

public class DrainedHostTests : ClusterTestBase
{
    [Fact]
    public async Task RefusesDrain_WhenTheDcsNeedsTheHostForItsQuorum()
    {
        Assert.SkipWhen(await TestNetwork.GetUnavailableReasonAsync() is not null, "This test must create a network.");
        string[] names = ["a", "b", "c"];
        await using var network = await TestNetwork.CreateAsync(names);
        var leader = await StartAsync(
            new ClusterOptions
            {
                Network = network,
                Dcs = TestDcsKind.Etcd,
                DcsMembers = 3,
                DcsHosts = [.. names.Select(name => network[name])],
                UseWitness = false,
            }
        );
        var replicas = Array.FindAll(names, name => name != leader.Name);
        await Cluster.Dcs.Members[Array.IndexOf(names, replicas[1])].KillAsync();

        var drain = $"drain {replicas[0]} --drain-time 0 --force";
        await Cluster.Ctl.ExpectAsync(drain, exitCode: 1, "the DCS would lose its quorum");
        await Cluster.Ctl.ExpectAsync($"{drain} --allow-quorum-loss", expected: "Interruption of writes: For as long");
    }
}
