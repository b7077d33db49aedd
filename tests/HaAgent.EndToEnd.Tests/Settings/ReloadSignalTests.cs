using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Settings;

public class ReloadSignalTests : ClusterTestBase
{
    [Fact]
    public async Task KeepsRunning_WhenSignalsArriveDuringStartup()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 1, UseWitness = false });
        var node = Cluster["a"];

        // The agent asks postgres for its version early during startup. The first such call sends the signals.
        var wrapper = Path.Combine(node.RootDirectory, "wrapper");
        var postgres = ShellText.Quote(Path.Combine(node.Configuration.BinDirectory, "postgres"));
        var script = $"""
            #!/bin/sh
            if mkdir "$0.signaled" 2>/dev/null; then kill -HUP $PPID; kill -USR2 $PPID; fi
            exec {postgres} "$@"
            """;
        await File.WriteAllTextAsync(wrapper, script, TestContext.Current.CancellationToken);
        File.SetUnixFileMode(wrapper, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        ServiceUser.TakeOwnership(wrapper);
        var section = new JsonObject { ["bin_name"] = new JsonObject { ["postgres"] = wrapper } };
        node.WriteConfiguration(node.Configuration with { LocalOverrides = new() { ["postgresql"] = section } });
        node.Start();

        await node.WaitForLogAsync(LongTimeout, LogId.AgentRestarting);
        await Cluster.WaitForLeaderAsync(node, LongTimeout);
    }

    [Fact]
    public async Task Reloads_WhenRequestQueueIsFull()
    {
        var options = new ClusterOptions
        {
            Nodes = 2,
            TtlSeconds = 60,
            LoopWaitSeconds = 10,
            RetryTimeoutSeconds = 20,
        };
        var leader = await StartAsync(options);
        await Cluster.WaitForReplicasAsync(1, LongTimeout);
        var parameters = new JsonObject { ["parameters"] = new JsonObject { ["work_mem"] = "9MB" } };
        leader.WriteConfiguration(leader.Configuration with { LocalOverrides = new() { ["postgresql"] = parameters } });

        // Fill the agent's request queue. With etcd suspended, each switchover request stays in the queue until its DCS
        // write completes.
        var scheduledAt = TimeProvider.System.GetUtcNow().AddHours(1).ToString("yyyy-MM-ddTHH:mm:sszzz", null);
        Cluster.Dcs.Members[0].Freeze();
        var body = new JsonObject { ["leader"] = leader.Name, ["scheduled_at"] = scheduledAt };
        var requests = Enumerable.Range(0, 20).Select(_ => leader.Rest.PostAsync("/switchover", body)).ToList();
        var refused = await await Task.WhenAny(requests);
        Assert.Contains("Too many requests", refused.Body, StringComparison.Ordinal);

        Assert.True(leader.Agent.Send(Signal.Hangup));
        Cluster.Dcs.Members[0].Thaw();

        await Eventually.HoldsAsync("the new work_mem is applied", LongTimeout, async () =>
            await leader.QueryAsync("SHOW work_mem") == "9MB"
        );
        await Task.WhenAll(requests);
    }
}
