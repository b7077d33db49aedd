using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;

namespace HaAgent.EndToEnd.Tests.CtlCommands;

/// <summary>
/// Tests what happens when two operators send conflicting requests. To keep the first operation running, a test
/// suspends a PostgreSQL process that the shutdown waits for.
/// </summary>
public class ConflictingOperationsTests(SharedClusterFixture fixture) : SharedClusterTestBase(fixture)
{
    [Fact]
    public async Task RunsOnlyOneOfTwoConcurrentSwitchovers()
    {
        var responses = await Task.WhenAll(SwitchOverAsync(Replica.Name), SwitchOverAsync(OtherReplica.Name));
        var done = Assert.Single(responses, response => response.Code == 200);
        var refused = Assert.Single(responses, response => response.Code == 503);
        Assert.EndsWith(" already in progress", refused.Body, StringComparison.Ordinal);
        var leader = await Cluster.WaitForLeaderAsync(ShortTimeout, otherThan: Leader);
        Assert.Equal($"Successfully switched over to \"{leader.Name}\"", done.Body);
    }

    [Fact]
    public async Task RejectsRestartAndSwitchover_DuringSwitchover()
    {
        Suspend(Leader, "walwriter");
        var first = SwitchOverAsync(OtherReplica.Name);
        await WaitForStateAsync(Leader, "stopping");
        Assert.Equal(
            (503, "switchover: demote already in progress"),
            ToTuple(await Leader.Rest.PostAsync("/restart", []))
        );
        Assert.Equal((503, "switchover: demote already in progress"), await SwitchOverAsync(Replica.Name));
        ResumeAll();
        Assert.Equal((200, $"Successfully switched over to \"{OtherReplica.Name}\""), await first);
    }

    [Fact]
    public async Task CompletesSwitchoverToNamedCandidate_WhenPaused()
    {
        Suspend(Leader, "walwriter");
        var switching = SwitchOverAsync(OtherReplica.Name);
        await WaitForStateAsync(Leader, "stopping");
        await PauseClusterAsync();
        ResumeAll();
        Assert.Equal((200, $"Successfully switched over to \"{OtherReplica.Name}\""), await switching);
        await ResumeClusterAsync();
    }

    [Fact]
    public async Task AbortsSwitchoverWithoutCandidate_WhenPaused()
    {
        Suspend(Leader, "walwriter");
        var switching = SwitchOverAsync(candidate: null);
        await WaitForStateAsync(Leader, "stopping");
        await PauseClusterAsync();
        ResumeAll();
        Assert.Equal((503, "Switchover failed"), await switching);
        await Cluster.WaitForLeaderAsync(Leader, LongTimeout);
        await ResumeClusterAsync();
    }

    [Fact]
    public async Task DefersSwitchover_UntilLeaderRestartIsComplete()
    {
        // These rules end a handover that no candidate has confirmed. Earlier tests may have caused some.
        string[] abortRules = ["H20", "H38", "H40"];
        int CountAborts() => abortRules.Sum(rule => Leader.FindDecisions(rule).Count());
        var abortsBefore = CountAborts();

        Suspend(Leader, "walwriter");
        var restarting = Leader.Rest.PostAsync("/restart", []);
        await WaitForStateAsync(Leader, "restarting");
        var switching = SwitchOverAsync(OtherReplica.Name);
        ResumeAll();
        Assert.Equal((200, "restarted successfully"), ToTuple(await restarting));
        Assert.Equal((200, $"Successfully switched over to \"{OtherReplica.Name}\""), await switching);
        Assert.Equal(abortsBefore, CountAborts());
    }

    [Fact]
    public async Task RejectsReinitializeDuringRestartAndRestartDuringReinitialize()
    {
        Suspend(Replica, "checkpointer");
        var restarting = Replica.Rest.PostAsync("/restart", []);
        await WaitForStateAsync(Replica, "restarting");
        Assert.Equal((503, "restart already in progress"), ToTuple(await Replica.Rest.PostAsync("/reinitialize", [])));
        ResumeAll();
        Assert.Equal((200, "restarted successfully"), ToTuple(await restarting));
        await Cluster.WaitUntilStreamingAsync(Replica, LongTimeout);

        Assert.Equal(
            (200, "reinitialize started"),
            ToTuple(await SuspendBaseBackupAsync(Replica, () => Replica.Rest.PostAsync("/reinitialize", [])))
        );
        Assert.Equal((503, "reinitialize already in progress"), ToTuple(await Replica.Rest.PostAsync("/restart", [])));
        Assert.Equal(
            (503, "reinitialize already in progress"),
            ToTuple(await Replica.Rest.PostAsync("/reinitialize", []))
        );
        ResumeAll();
        await Cluster.WaitUntilStreamingAsync(Replica, LongTimeout);
    }

    private async Task<(int Code, string Body)> SwitchOverAsync(string? candidate) =>
        ToTuple(
            await Leader.Rest.PostAsync("/switchover", new() { ["leader"] = Leader.Name, ["candidate"] = candidate })
        );

    private async Task PauseClusterAsync()
    {
        Assert.Equal(200, (await Replica.Rest.PatchConfigAsync(new JsonObject { ["pause"] = true })).StatusCode);
        await WaitForStatusAsync(Leader, "is paused", p => (bool?)p["pause"] == true);
        await WaitForStatusAsync(OtherReplica, "is paused", p => (bool?)p["pause"] == true);
    }

    private async Task ResumeClusterAsync() =>
        AssertContains("Success: cluster management is resumed", await RunCtlAsync(0, "resume", "--wait"));
}
