using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Leases;

/// <summary>
/// Tests <c>watchdog.mode: required</c>. A named pipe stands in for the watchdog device, so that the test can read what
/// the agent writes to the device.
/// </summary>
public class RequiredWatchdogTests : ClusterTestBase
{
    private TestNode Node => Cluster.Nodes[0];

    [Fact]
    public async Task BecomesLeader_OnlyWhenWatchdogIsUsable()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 1 });
        var device = Path.Combine(Node.RootDirectory, "watchdog");
        Node.WriteConfiguration(
            Node.Configuration with
            {
                LocalOverrides = new JsonObject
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
        var reason = $"Watchdog device is not usable: {device}: No such file or directory";
        await Eventually.HoldsAsync("the node reports why it cannot be the leader", LongTimeout, async () =>
            await Node.Rest.GetStatusAsync() is { } status
            && (bool?)status["watchdog_failed"] == true
            && ((string?)status["haagent"]?["may_not_lead"])?.StartsWith(reason, StringComparison.Ordinal) == true
        );
        await Node.WaitForLogAsync(ShortTimeout, LogId.RequiredWatchdogUnusable, reason);
        Assert.Null(await Cluster.ReadDcsKeyAsync("leader"));

        Fifo.Create(device);
        using var pipe = Fifo.OpenForReading(device);
        await Cluster.WaitForLeaderAsync(LongTimeout);
        Assert.StartsWith("Ctimeout=", pipe.ReadAll(), StringComparison.Ordinal);

        SignalAgent(Signal.Stop);
        pipe.ReadAll();
        await Eventually.HoldsAsync("the lease guard has stopped the server of the suspended agent", LongTimeout, () =>
            Node.GetPostgresProcesses().Count == 0
        );
        Assert.Equal("", pipe.ReadAll());
        SignalAgent(Signal.Continue);
        await Cluster.WaitForLeaderAsync(LongTimeout);

        await Node.StopAsync(LongTimeout);
        Assert.EndsWith("V", pipe.ReadAll(), StringComparison.Ordinal);
    }

    private void SignalAgent(Signal signal) => Assert.True(Node.Agent.Send(signal));
}
