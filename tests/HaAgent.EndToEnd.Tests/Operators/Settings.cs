using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Operators;

/// <summary>Tests <c>edit-config</c>, <c>reload</c>, <c>pause</c>, <c>resume</c> and <c>remove</c>.</summary>
public class Settings(OperatedCluster operated) : OperatorTest(operated)
{
    [Fact]
    public async Task Of_the_cluster_reach_every_server()
    {
        Says("Configuration changed", await SaysAsync(0, "edit-config", "-p", "work_mem=7MB", "--force"));
        foreach (var node in Cluster.Nodes)
        {
            await Eventually.HoldsAsync($"{node.Name} has the new work_mem", Soon, async () =>
                await node.QueryAsync("SHOW work_mem") == "7MB"
            );
        }

        Says("Not changed", await SaysAsync(0, "edit-config", "-p", "work_mem=7MB", "--force"));
        Says("work_mem: 7MB", await SaysAsync(0, "show-config"));
    }

    [Fact]
    public async Task Of_the_cluster_are_not_written_over_those_of_somebody_else()
    {
        await using var editing = Cluster.Ctl.Start("edit-config", "-s", "ttl=21");
        await editing.HearsAsync("Apply these changes? [y/N]: ", Soon);
        Assert.Equal(200, (await Replica.Rest.PatchConfigAsync(new() { ["maximum_lag_on_failover"] = 2097152 })).Code);
        await editing.SayAsync("y");
        var refused = await editing.EndAsync(Soon);
        Assert.Equal(
            (1, "Error: Config modification aborted due to concurrent changes\n"),
            (refused.ExitCode, refused.Err)
        );
        Says("ttl: 20", await SaysAsync(0, "show-config"));
    }

    [Fact]
    public async Task Of_the_cluster_stay_when_the_change_is_interrupted()
    {
        await using var editing = Cluster.Ctl.Start("edit-config", "-s", "ttl=22");
        await editing.HearsAsync("+ttl: 22", Soon);
        await editing.HearsAsync("[y/N]: ", Soon);
        await InterruptAsync(editing);
        Says("ttl: 20", await SaysAsync(0, "show-config"));
    }

    [Fact]
    public async Task Of_a_host_are_read_again()
    {
        Replica.WriteConfiguration(
            Replica.Configuration with
            {
                MoreLocal = new() { ["tags"] = new JsonObject { ["rack"] = "r7" } },
            }
        );
        Says(
            $"Reload request received for member {Replica.Name} and will be processed within 2 seconds",
            await SaysAsync(0, "reload", Scope, Replica.Name, "--force")
        );
        await PublishesAsync(Replica, "has the new tag", p => (string?)p["tags"]?["rack"] == "r7");

        Says("Error: Aborted reload", await AnsweredAsync("n\n", 1, "reload", Scope, Replica.Name));
    }

    [Fact]
    public async Task Of_the_other_hosts_are_read_again_when_one_agent_is_dead()
    {
        await Replica.KillAgentAsync();
        var said = await SaysAsync(1, "reload", Scope, "--force");
        Says($"Reload request received for member {Leader.Name}", said);
        Says($"Reload request received for member {Other.Name}", said);
        Says($"Failed: reload for member {Replica.Name}", said);
        Says($"Error: Could not reach {Replica.Name}", said);
        Replica.Start();
        await Cluster.WaitUntilStreamingAsync(Replica, Patience);
    }

    [Fact]
    public async Task Of_maintenance_are_switched_on_and_off_once()
    {
        Says("Success: cluster management is paused", await SaysAsync(0, "pause", "--wait"));
        Says("Error: Cluster is already paused", await SaysAsync(1, "pause"));
        Says("Maintenance mode: on", await SaysAsync(0, "list"));
        const string Tomorrow = "2099-01-01T03:00+00:00";
        Says(
            "Error: Can't schedule restart in the paused state",
            await SaysAsync(1, "restart", Scope, Replica.Name, "--scheduled", Tomorrow, "--force")
        );
        Says(
            "Error: Can't schedule switchover in the paused state",
            await SaysAsync(1, "switchover", "--scheduled", Tomorrow, "--force")
        );
        Says("Success: cluster management is resumed", await SaysAsync(0, "resume", "--wait"));
        Says("Error: Cluster is not paused", await SaysAsync(1, "resume"));
    }

    [Fact]
    public async Task Of_maintenance_come_and_go_though_nobody_waits_for_the_last_member()
    {
        Hold(Replica.Agent.Pid);
        await using var pausing = Cluster.Ctl.Start("pause", "--wait");
        await pausing.HearsAsync("'pause' request sent, waiting until it is recognized by all nodes", Soon);
        await InterruptAsync(pausing);
        Says("Maintenance mode: on", await SaysAsync(0, "list"));
        LetGo();
        await PublishesAsync(Replica, "is paused", p => (bool?)p["pause"] == true);

        Hold(Replica.Agent.Pid);
        await using var resuming = Cluster.Ctl.Start("resume", "--wait");
        await resuming.HearsAsync("'resume' request sent, waiting until it is recognized by all nodes", Soon);
        await InterruptAsync(resuming);
        Assert.DoesNotContain("Maintenance mode", await SaysAsync(0, "list"), StringComparison.Ordinal);
        LetGo();
        await PublishesAsync(Replica, "is no longer paused", p => p["pause"] is null);
    }

    [Fact]
    public async Task Of_a_cluster_that_is_no_more_are_removed_by_who_means_it()
    {
        const string Old = "old";
        await Cluster.Store.WriteAsync($"/service/{Old}/initialize", "7");
        await Cluster.Store.WriteAsync($"/service/{Old}/config", "{}");
        Says("Error: Cluster names specified do not match", await AnsweredAsync("new\n", 1, "remove", Old));
        await using (var removing = Cluster.Ctl.Start("remove", Old))
        {
            await removing.SayAsync(Old);
            await removing.HearsAsync("please type: \"Yes I am aware\": ", Soon);
            await InterruptAsync(removing);
        }

        Assert.Equal(2, (await Cluster.Store.ReadAllAsync($"/service/{Old}/")).Count);
        await AnsweredAsync($"{Old}\nYes I am aware\n", 0, "remove", Old);
        Assert.Empty(await Cluster.Store.ReadAllAsync($"/service/{Old}/"));
        Assert.NotNull(await Cluster.ReadStoreAsync("leader"));
    }
}
