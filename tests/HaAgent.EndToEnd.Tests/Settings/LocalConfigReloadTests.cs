using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Settings;

public class LocalConfigReloadTests : ClusterTestBase
{
    [Fact]
    public async Task AppliesParametersAndReportsPendingRestart()
    {
        var node = await StartAsync(new ClusterOptions { Nodes = 1 });
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        var postmaster = node.FindPostmasterPid();
        var before = await node.QueryAsync("SHOW shared_buffers");

        ReloadWithParameters(node, new JsonObject { ["work_mem"] = "9MB", ["shared_buffers"] = "20MB" });
        await Eventually.HoldsAsync("work_mem has the value from the file", ShortTimeout, async () =>
            await node.QueryAsync("SHOW work_mem") == "9MB"
        );
        await Eventually.HoldsAsync("the node reports a pending restart", ShortTimeout, async () =>
            (bool?)(await node.Rest.GetStatusAsync())?["pending_restart"] == true
        );

        var reason = (await node.Rest.GetStatusAsync())!["pending_restart_reason"]!.ToJsonString();
        Assert.Equal($$$"""{"shared_buffers":{"old_value":"{{{before}}}","new_value":"20MB"}}""", reason);
        await Eventually.HoldsAsync("haagentctl list shows the pending restart", ShortTimeout, async () =>
            (await Cluster.Ctl.RunAsync(["list"])).Out.Contains(
                $"shared_buffers: {before}->20MB",
                StringComparison.Ordinal
            )
        );
        Assert.Equal(before, await node.QueryAsync("SHOW shared_buffers"));

        // Reverting the change clears the pending restart.
        ReloadWithParameters(node, new JsonObject { ["work_mem"] = "9MB" });
        await Eventually.HoldsAsync("no restart is pending", ShortTimeout, async () =>
            await node.Rest.GetStatusAsync() is { } status && status["pending_restart"] is null
        );

        Assert.Equal("9MB", await node.QueryAsync("SHOW work_mem"));
        Assert.Equal(postmaster, node.FindPostmasterPid());
        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.Equal("", writer.FirstFailure);
        await AssertNoRowsLostAsync(writer, node);
    }

    private static void ReloadWithParameters(TestNode node, JsonObject parameters)
    {
        node.WriteConfiguration(
            node.Configuration with
            {
                LocalOverrides = new JsonObject { ["postgresql"] = new JsonObject { ["parameters"] = parameters } },
            }
        );
        Assert.True(node.Agent.Send(Signal.Hangup));
    }
}
