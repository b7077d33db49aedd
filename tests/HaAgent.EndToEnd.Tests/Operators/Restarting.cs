using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.Operators;

/// <summary>Tests <c>restart</c> and <c>flush restart</c>.</summary>
public class Restarting(OperatedCluster operated) : OperatorTest(operated)
{
    [Fact]
    public async Task Is_done_on_the_members_that_were_named()
    {
        var (before, others) = (Replica.PostmasterPid(), Other.PostmasterPid());
        Says(
            $"Success: restart on member {Replica.Name}",
            await SaysAsync(0, "restart", Scope, Replica.Name, "--force")
        );
        Assert.NotEqual(before, Replica.PostmasterPid());
        Assert.Equal(others, Other.PostmasterPid());
    }

    [Fact]
    public async Task Is_refused_where_its_conditions_do_not_hold()
    {
        var before = Replica.PostmasterPid();
        Says(
            $"Failed: restart for member {Replica.Name}, status code=503, (restart conditions are not satisfied)",
            await SaysAsync(0, "restart", Scope, Replica.Name, "--pg-version", "9.6.24", "--force")
        );
        Says(
            "Error: No 'leader' among provided members",
            await SaysAsync(1, "restart", Scope, Replica.Name, "-r", "leader", "--force")
        );
        Says("Error: Aborted restart", await AnsweredAsync("\nn\n", 1, "restart", Scope, Replica.Name));
        Assert.Equal(before, Replica.PostmasterPid());
    }

    [Fact]
    public async Task Goes_on_when_the_operator_leaves()
    {
        var before = Replica.PostmasterPid();
        Hold(Replica, "checkpointer");
        await using var restarting = Cluster.Ctl.Start("restart", Scope, Replica.Name, "--force");
        await IsInStateAsync(Replica, "restarting");
        await InterruptAsync(restarting);
        LetGo();
        await Eventually.HoldsAsync("the replica was restarted", Patience, () =>
            Replica.PostmasterPid() is { } pid && pid != before
        );
    }

    [Fact]
    public async Task Is_ended_by_the_next_agent_when_this_one_dies()
    {
        Hold(Replica, "checkpointer");
        await using var restarting = Cluster.Ctl.Start("restart", Scope, Replica.Name, "--force");
        await IsInStateAsync(Replica, "restarting");
        await Replica.KillAgentAsync();
        var failed = await restarting.EndAsync(Soon);
        Assert.Equal(1, failed.ExitCode);
        Says($"Failed: restart for member {Replica.Name}", failed.Out);
        LetGo();
        Replica.Start();
        await Cluster.WaitUntilStreamingAsync(Replica, Patience);
    }

    [Fact]
    public async Task Can_be_scheduled_once_and_taken_back()
    {
        const string Later = "2099-01-01T03:00:00+00:00";
        string[] schedule = ["restart", Scope, Replica.Name, "--scheduled", Later];
        Says(
            $"No scheduled restart for member {Replica.Name}",
            await SaysAsync(0, "flush", Scope, Replica.Name, "restart", "--force")
        );
        Says($"Success: restart scheduled on member {Replica.Name}", await SaysAsync(0, [.. schedule, "--force"]));
        await Eventually.HoldsAsync("the list shows the scheduled restart", Soon, async () =>
            (await SaysAsync(0, "list")).Contains(Later, StringComparison.Ordinal)
        );
        Says(
            $"Failed: another restart is already scheduled on member {Replica.Name}",
            await AnsweredAsync("y\n\n", 0, schedule)
        );
        Says(
            $"Success: flush scheduled restart for member {Replica.Name}",
            await SaysAsync(0, "flush", Scope, Replica.Name, "restart", "--force")
        );
        await Eventually.HoldsAsync("the list no longer shows the scheduled restart", Soon, async () =>
            !(await SaysAsync(0, "list")).Contains(Later, StringComparison.Ordinal)
        );
    }
}
