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

        var output = await RunOnTerminalAsync(
            $"{AgentBinaries.Ctl} -c {leader.ConfigurationFile} reinit {Cluster.Scope} {replica.Name} --force --wait"
        );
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

    [Theory]
    [InlineData("--help")]
    [InlineData("--help < /dev/null")]
    [InlineData("--help | cat")]
    public async Task LeavesKeypadModeOff(string arguments)
    {
        foreach (var (program, usage) in new[] { (AgentBinaries.Ctl, "Usage:"), (AgentBinaries.Agent, "usage:") })
        {
            var output = await RunOnTerminalAsync($"{program} {arguments}");

            Assert.Contains(usage, output, StringComparison.Ordinal);
            Assert.DoesNotContain("\u001b[?1h", output, StringComparison.Ordinal);
            Assert.DoesNotContain("\u001b=", output, StringComparison.Ordinal);
        }
    }

    /// <summary>Runs a shell command on the pseudo-terminal of script(1), and returns all output.</summary>
    private static async Task<string> RunOnTerminalAsync(string shellCommand)
    {
        var command = $"TERM=xterm NO_COLOR= {shellCommand}";
        var result = await CommandRunner.RunAsync("script", ["-qec", command, "/dev/null"], 2 * LongTimeout);
        return result.EnsureSuccess().Out;
    }
}
