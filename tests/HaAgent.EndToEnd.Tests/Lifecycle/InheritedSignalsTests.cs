using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Lifecycle;

public class InheritedSignalsTests : ClusterTestBase
{
    [Theory]
    [InlineData("nohup")]
    [InlineData("env --ignore-signal=HUP,TERM,CHLD,USR2 --block-signal=HUP,TERM,CHLD")]
    public async Task ReloadsAndStops_AndScriptsGetDefaultSignals(string wrapper)
    {
        await PrepareAsync(new ClusterOptions { Nodes = 1 });
        var node = Cluster.Nodes[0];
        var output = Path.Join(node.RootDirectory, "signals");
        var callbacks = new JsonObject
        {
            ["on_reload"] = $"sh -c 'env --list-signal-handling true 2>{output}.new; mv {output}.new {output}'",
        };
        node.WriteConfiguration(
            node.Configuration with
            {
                LocalOverrides = new() { ["postgresql"] = new JsonObject { ["callbacks"] = callbacks } },
            }
        );
        node.Start(wrapper: wrapper.Split(' '));
        await Cluster.WaitForLeaderAsync(node, LongTimeout);

        node.Agent.Send(Signal.Hangup);

        await Eventually.HoldsAsync("the agent reloads", ShortTimeout, () =>
            node.HasLogged(LogId.NothingReloaded) && File.Exists(output)
        );
        Assert.DoesNotMatch("HUP|TERM|CHLD|USR2|PIPE|XFSZ", await File.ReadAllTextAsync(output));
        Assert.Equal(0, await node.StopAsync(LongTimeout));
    }
}
