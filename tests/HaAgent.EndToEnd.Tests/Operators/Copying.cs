using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.Operators;

/// <summary>Tests <c>haagentctl reinit</c>.</summary>
public class Copying(OperatedCluster operated) : OperatorTest(operated)
{
    [Fact]
    public async Task Makes_a_replica_anew_and_waits_for_it()
    {
        var mark = await MarkAsync();
        var said = await SaysAsync(0, "reinit", Scope, Replica.Name, "--force", "--wait");
        Says($"Success: reinitialize for member {Replica.Name}", said);
        Says($"Reinitialize is completed on: {Replica.Name}", said);
        Assert.False(File.Exists(mark));
    }

    [Fact]
    public async Task Never_touches_the_leader_nor_what_was_not_named()
    {
        Says("Error: No replica among provided members", await SaysAsync(1, "reinit", Scope, Leader.Name, "--force"));
        Says("Error: unknown is not a member of cluster", await AnsweredAsync("unknown\n", 1, "reinit", Scope));
        var pids = Cluster.Nodes.Select(n => n.PostmasterPid()).ToList();
        await SaysAsync(0, "reinit", Scope, "--force");
        Assert.Equal(pids, Cluster.Nodes.Select(n => n.PostmasterPid()));
    }

    [Fact]
    public async Task Is_not_begun_again_by_who_says_no_and_goes_on_when_the_operator_leaves()
    {
        var mark = await MarkAsync();
        await using var waiting = await HoldCopyAsync(Replica, () =>
            Task.FromResult(Cluster.Ctl.Start("reinit", Scope, Replica.Name, "--force", "--wait"))
        );
        await waiting.HearsAsync($"Waiting for reinitialize to complete on: {Replica.Name}", Soon);
        var again = await AnsweredAsync("y\nn\n", 0, "reinit", Scope, Replica.Name);
        Says("(reinitialize already in progress)", again);
        Says("Do you want to cancel it and reinitialize anyway? [y/N]: ", again);
        await InterruptAsync(waiting);
        LetGo();
        await Cluster.WaitUntilStreamingAsync(Replica, Patience);
        Assert.False(File.Exists(mark));
    }

    [Fact]
    public async Task Is_ended_by_the_next_agent_when_this_one_dies()
    {
        await using var waiting = await HoldCopyAsync(Replica, () =>
            Task.FromResult(Cluster.Ctl.Start("reinit", Scope, Replica.Name, "--force", "--wait"))
        );
        await waiting.HearsAsync("Waiting for", Soon);
        await Replica.KillAgentAsync();
        Replica.Start(); // it must first stop the leftover pg_basebackup
        await Cluster.WaitUntilStreamingAsync(Replica, Patience);
        Says($"Reinitialize is completed on: {Replica.Name}", (await waiting.EndAsync(Patience)).Out);
    }

    private async Task<string> MarkAsync()
    {
        var mark = Path.Combine(Replica.DataDirectory, "left behind");
        await File.WriteAllTextAsync(mark, "", TestContext.Current.CancellationToken);
        return mark;
    }
}
