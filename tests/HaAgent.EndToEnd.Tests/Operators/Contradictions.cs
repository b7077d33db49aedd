using System.Text.Json.Nodes;
using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.Operators;

/// <summary>
/// Two operators send conflicting requests. One succeeds, and the other gets an error with the reason.
/// </summary>
public class Contradictions(OperatedCluster operated) : OperatorTest(operated)
{
    [Fact]
    public async Task Of_two_switchovers_at_once_one_is_done()
    {
        var answers = await Task.WhenAll(SwitchAsync(Replica.Name), SwitchAsync(Other.Name));
        var done = Assert.Single(answers, answer => answer.Code == 200);
        var refused = Assert.Single(answers, answer => answer.Code == 503);
        Assert.EndsWith(" already in progress", refused.Body, StringComparison.Ordinal);
        var leader = await Cluster.WaitForLeaderAsync(Soon, otherThan: Leader);
        Assert.Equal($"Successfully switched over to \"{leader.Name}\"", done.Body);
    }

    [Fact]
    public async Task During_a_switchover_the_leader_is_not_restarted_nor_handed_to_another()
    {
        Hold(Leader, "walwriter");
        var first = SwitchAsync(Other.Name);
        await IsInStateAsync(Leader, "stopping");
        Assert.Equal(
            (503, "switchover: demote already in progress"),
            Told(await Leader.Rest.PostAsync("/restart", []))
        );
        Assert.Equal((503, "switchover: demote already in progress"), await SwitchAsync(Replica.Name));
        LetGo();
        Assert.Equal((200, $"Successfully switched over to \"{Other.Name}\""), await first);
    }

    [Fact]
    public async Task A_pause_during_a_switchover_to_a_named_candidate_lets_it_end()
    {
        Hold(Leader, "walwriter");
        var switching = SwitchAsync(Other.Name);
        await IsInStateAsync(Leader, "stopping");
        await PauseAsync();
        LetGo();
        Assert.Equal((200, $"Successfully switched over to \"{Other.Name}\""), await switching);
        await ResumeAsync();
    }

    [Fact]
    public async Task A_pause_during_a_switchover_to_anybody_ends_it_and_the_old_primary_goes_on()
    {
        Hold(Leader, "walwriter");
        var switching = SwitchAsync(candidate: null);
        await IsInStateAsync(Leader, "stopping");
        await PauseAsync();
        LetGo();
        Assert.Equal((503, "Switchover failed"), await switching);
        await Cluster.WaitForLeaderAsync(Leader, Patience);
        await ResumeAsync();
    }

    [Fact]
    public async Task A_switchover_during_the_leaders_restart_follows_it_when_a_replica_streams_again()
    {
        Hold(Leader, "walwriter");
        var restarting = Leader.Rest.PostAsync("/restart", []);
        await IsInStateAsync(Leader, "restarting");
        var switching = SwitchAsync(Other.Name);
        LetGo();
        Assert.Equal((200, "restarted successfully"), Told(await restarting));
        Assert.Equal((200, $"Successfully switched over to \"{Other.Name}\""), await switching);
        Assert.DoesNotContain(
            "no candidate confirmed",
            await File.ReadAllTextAsync(Leader.LogFile),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_new_copy_and_a_restart_exclude_each_other()
    {
        Hold(Replica, "checkpointer");
        var restarting = Replica.Rest.PostAsync("/restart", []);
        await IsInStateAsync(Replica, "restarting");
        Assert.Equal((503, "restart already in progress"), Told(await Replica.Rest.PostAsync("/reinitialize", [])));
        LetGo();
        Assert.Equal((200, "restarted successfully"), Told(await restarting));
        await Cluster.WaitUntilStreamingAsync(Replica, Patience);

        Assert.Equal(
            (200, "reinitialize started"),
            Told(await HoldCopyAsync(Replica, () => Replica.Rest.PostAsync("/reinitialize", [])))
        );
        Assert.Equal((503, "reinitialize already in progress"), Told(await Replica.Rest.PostAsync("/restart", [])));
        Assert.Equal(
            (503, "reinitialize already in progress"),
            Told(await Replica.Rest.PostAsync("/reinitialize", []))
        );
        LetGo();
        await Cluster.WaitUntilStreamingAsync(Replica, Patience);
    }

    private async Task<(int Code, string Body)> SwitchAsync(string? candidate) =>
        Told(await Leader.Rest.PostAsync("/switchover", new() { ["leader"] = Leader.Name, ["candidate"] = candidate }));

    private async Task PauseAsync()
    {
        Assert.Equal(200, (await Replica.Rest.PatchConfigAsync(new JsonObject { ["pause"] = true })).Code);
        await PublishesAsync(Leader, "is paused", p => (bool?)p["pause"] == true);
        await PublishesAsync(Other, "is paused", p => (bool?)p["pause"] == true);
    }

    private async Task ResumeAsync() =>
        Says("Success: cluster management is resumed", await SaysAsync(0, "resume", "--wait"));
}
