using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// Tests <c>watchdog.mode: required</c>. A named pipe stands in for the device and records what is written to it.
/// </summary>
public class A_watchdog : ClusterTest
{
    private AgentProcess Node => Cluster.Nodes[0];

    [Fact]
    public async Task That_is_required_decides_whether_a_node_leads()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 1 });
        var device = Path.Combine(Node.Folder, "watchdog");
        Node.WriteConfiguration(
            Node.Configuration with
            {
                MoreLocal = new JsonObject
                {
                    ["watchdog"] = new JsonObject
                    {
                        ["mode"] = "required",
                        ["device"] = device,
                        ["driver"] = "testing",
                    },
                },
            }
        );

        Node.Start();
        var why = $"Watchdog device is not usable: {device}: No such file or directory";
        await Eventually.HoldsAsync("the node reports why it cannot be the leader", Patience, async () =>
            await Node.Rest.StatusAsync() is { } status
            && (bool?)status["watchdog_failed"] == true
            && ((string?)status["haagent"]?["may_not_lead"])?.StartsWith(why, StringComparison.Ordinal) == true
        );
        await Eventually.HoldsAsync("the log has the same reason", Soon, () =>
            Node.LastLog().Contains(why, StringComparison.Ordinal)
        );
        Assert.Null(await Cluster.ReadStoreAsync("leader"));

        Fifo.Create(device);
        using var pipe = Fifo.OpenForReading(device);
        await Cluster.WaitForLeaderAsync(Patience);
        Assert.StartsWith("Ctimeout=", pipe.ReadAll(), StringComparison.Ordinal);

        Send(Signal.Stop);
        pipe.ReadAll();
        await Eventually.HoldsAsync("the lease guard has stopped the server of the suspended agent", Patience, () =>
            Node.PostgresProcesses().Count == 0
        );
        Assert.Equal("", pipe.ReadAll());
        Send(Signal.Continue);
        await Cluster.WaitForLeaderAsync(Patience);

        await Node.StopAsync(Patience);
        Assert.EndsWith("V", pipe.ReadAll(), StringComparison.Ordinal);
    }

    private void Send(Signal signal) => Assert.True(Node.Agent.Send(signal));
}
