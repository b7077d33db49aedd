using System.Text.Json.Nodes;
using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.CtlCommands;

/// <summary>Tests <c>edit-config</c>, <c>reload</c>, <c>pause</c>, <c>resume</c> and <c>remove</c>.</summary>
public class ConfigurationCommandsTests(SharedClusterFixture fixture) : SharedClusterTestBase(fixture)
{
    [Fact]
    public async Task EditConfigChangesEveryServer()
    {
        AssertContains("Configuration changed", await RunCtlAsync(0, "edit-config", "-p", "work_mem=7MB", "--force"));
        foreach (var node in Cluster.Nodes)
        {
            await Eventually.HoldsAsync($"{node.Name} has the new work_mem", ShortTimeout, async () =>
                await node.QueryAsync("SHOW work_mem") == "7MB"
            );
        }

        AssertContains("Not changed", await RunCtlAsync(0, "edit-config", "-p", "work_mem=7MB", "--force"));
        AssertContains("work_mem: 7MB", await RunCtlAsync(0, "show-config"));
    }

    [Fact]
    public async Task EditConfigAborts_WhenConfigurationChangesConcurrently()
    {
        await using var editing = Cluster.Ctl.Start("edit-config", "-s", "ttl=21");
        await editing.WaitForOutputAsync("Apply these changes? [y/N]: ", ShortTimeout);
        Assert.Equal(
            200,
            (await Replica.Rest.PatchConfigAsync(new() { ["maximum_lag_on_failover"] = 2097152 })).StatusCode
        );
        await editing.TypeLineAsync("y");
        var refused = await editing.WaitForExitAsync(ShortTimeout);
        Assert.Equal(
            (1, "Error: Config modification aborted due to concurrent changes\n"),
            (refused.ExitCode, refused.Err)
        );
        AssertContains("ttl: 20", await RunCtlAsync(0, "show-config"));
    }

    [Fact]
    public async Task EditConfigChangesNothing_WhenInterrupted()
    {
        await using var editing = Cluster.Ctl.Start("edit-config", "-s", "ttl=22");
        await editing.WaitForOutputAsync("+ttl: 22", ShortTimeout);
        await editing.WaitForOutputAsync("[y/N]: ", ShortTimeout);
        await InterruptAsync(editing);
        AssertContains("ttl: 20", await RunCtlAsync(0, "show-config"));
    }

    [Fact]
    public async Task ReloadRereadsLocalConfiguration()
    {
        Replica.WriteConfiguration(
            Replica.Configuration with
            {
                LocalOverrides = new() { ["tags"] = new JsonObject { ["rack"] = "r7" } },
            }
        );
        AssertContains(
            $"Reload request received for member {Replica.Name} and will be processed within 2 seconds",
            await RunCtlAsync(0, "reload", Scope, Replica.Name, "--force")
        );
        await WaitForStatusAsync(Replica, "has the new tag", p => (string?)p["tags"]?["rack"] == "r7");

        AssertContains("Error: Aborted reload", await RunCtlWithInputAsync("n\n", 1, "reload", Scope, Replica.Name));
    }

    [Fact]
    public async Task ReloadReachesOtherMembers_WhenOneAgentIsDead()
    {
        await Replica.KillAgentAsync();
        var output = await RunCtlAsync(1, "reload", Scope, "--force");
        AssertContains($"Reload request received for member {Leader.Name}", output);
        AssertContains($"Reload request received for member {OtherReplica.Name}", output);
        AssertContains($"Failed: reload for member {Replica.Name}", output);
        AssertContains($"Error: Could not reach {Replica.Name}", output);
        Replica.Start();
        await Cluster.WaitUntilStreamingAsync(Replica, LongTimeout);
    }

    [Fact]
    public async Task PauseAndResumeFail_WhenRepeated()
    {
        AssertContains("Success: cluster management is paused", await RunCtlAsync(0, "pause", "--wait"));
        AssertContains("Error: Cluster is already paused", await RunCtlAsync(1, "pause"));
        AssertContains("Maintenance mode: on", await RunCtlAsync(0, "list"));
        const string FutureTime = "2099-01-01T03:00+00:00";
        AssertContains(
            "Error: Can't schedule restart in the paused state",
            await RunCtlAsync(1, "restart", Scope, Replica.Name, "--scheduled", FutureTime, "--force")
        );
        AssertContains(
            "Error: Can't schedule switchover in the paused state",
            await RunCtlAsync(1, "switchover", "--scheduled", FutureTime, "--force")
        );
        AssertContains("Success: cluster management is resumed", await RunCtlAsync(0, "resume", "--wait"));
        AssertContains("Error: Cluster is not paused", await RunCtlAsync(1, "resume"));
    }

    [Fact]
    public async Task PauseAndResumeTakeEffect_WhenWaitIsInterrupted()
    {
        Suspend(Replica.Agent.Pid);
        await using var pausing = Cluster.Ctl.Start("pause", "--wait");
        await pausing.WaitForOutputAsync(
            "'pause' request sent, waiting until it is recognized by all nodes",
            ShortTimeout
        );
        await InterruptAsync(pausing);
        AssertContains("Maintenance mode: on", await RunCtlAsync(0, "list"));
        ResumeAll();
        await WaitForStatusAsync(Replica, "is paused", p => (bool?)p["pause"] == true);

        Suspend(Replica.Agent.Pid);
        await using var resuming = Cluster.Ctl.Start("resume", "--wait");
        await resuming.WaitForOutputAsync(
            "'resume' request sent, waiting until it is recognized by all nodes",
            ShortTimeout
        );
        await InterruptAsync(resuming);
        Assert.DoesNotContain("Maintenance mode", await RunCtlAsync(0, "list"), StringComparison.Ordinal);
        ResumeAll();
        await WaitForStatusAsync(Replica, "is no longer paused", p => p["pause"] is null);
    }

    [Fact]
    public async Task RemoveDeletesCluster_OnlyAfterConfirmation()
    {
        const string OtherScope = "old";
        await Cluster.Dcs.WriteAsync($"/service/{OtherScope}/initialize", "7");
        await Cluster.Dcs.WriteAsync($"/service/{OtherScope}/config", "{}");
        AssertContains(
            "Error: Cluster names specified do not match",
            await RunCtlWithInputAsync("new\n", 1, "remove", OtherScope)
        );
        await using (var removing = Cluster.Ctl.Start("remove", OtherScope))
        {
            await removing.TypeLineAsync(OtherScope);
            await removing.WaitForOutputAsync("please type: \"Yes I am aware\": ", ShortTimeout);
            await InterruptAsync(removing);
        }

        Assert.Equal(2, (await Cluster.Dcs.ReadAllAsync($"/service/{OtherScope}/")).Count);
        await RunCtlWithInputAsync($"{OtherScope}\nYes I am aware\n", 0, "remove", OtherScope);
        Assert.Empty(await Cluster.Dcs.ReadAllAsync($"/service/{OtherScope}/"));
        Assert.NotNull(await Cluster.ReadDcsKeyAsync("leader"));
    }
}
