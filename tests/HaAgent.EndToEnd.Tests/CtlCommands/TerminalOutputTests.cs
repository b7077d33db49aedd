using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.CtlCommands;

public class TerminalOutputTests : ClusterTestBase
{
    [Fact]
    public async Task ShowsProgressOfReinit_AndExplainsWithoutDcs()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                UseWitness = false,
                LoopWaitSeconds = 1,
            }
        );
        var replica = Cluster.Nodes.Single(node => node != leader);
        var options = new JsonArray(new JsonObject { ["checkpoint"] = "fast" }, new JsonObject { ["max-rate"] = "4M" });
        replica.WriteConfiguration(
            replica.Configuration with
            {
                LocalOverrides = new() { ["postgresql"] = new JsonObject { ["basebackup"] = options } },
            }
        );
        await replica.Rest.PostAsync("/reload", []);
        await TestCluster.WaitForCyclesAsync(replica, 2, LongTimeout);

        // script(1) gives the command a terminal.
        var command =
            $"TERM=xterm NO_COLOR= {AgentBinaries.Ctl} -c {leader.ConfigurationFile} reinit {Cluster.Scope} {replica.Name} --force --wait";
        var output = (await CommandRunner.RunAsync("script", ["-qec", command, "/dev/null"], 2 * LongTimeout))
            .EnsureSuccess()
            .Out;
        Assert.Contains("\u001b[1;32mLeader\u001b[0m", output, StringComparison.Ordinal);
        Assert.Matches($@"{replica.Name}: \[#+-+\] +\d+% \d+/\d+ MB, \d+\.\d MB/s, \d+:\d\d left", output);
        Assert.Contains($"\u001b[2KReinitialize is completed on: {replica.Name}", output, StringComparison.Ordinal);

        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        await Cluster.Dcs.KillAllAsync();
        var why = await Cluster.Ctl.RunAsync(["why"]);
        Assert.Equal(1, why.ExitCode);
        Assert.StartsWith("The DCS is unavailable", why.Out, StringComparison.Ordinal);
        Assert.All(Cluster.Nodes, node =>
            Assert.Contains($"\n{node.Name}: unknown\n  server", why.Out, StringComparison.Ordinal)
        );
    }
}
