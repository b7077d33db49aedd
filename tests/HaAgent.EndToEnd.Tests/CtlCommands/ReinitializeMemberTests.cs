namespace HaAgent.EndToEnd.Tests.CtlCommands;

/// <summary>Tests <c>haagentctl reinit</c>.</summary>
public class ReinitializeMemberTests(SharedClusterFixture fixture) : SharedClusterTestBase(fixture)
{
    [Fact]
    public async Task RecreatesReplicaAndWaitsForCompletion()
    {
        var markerFile = await CreateMarkerFileAsync();
        var output = await RunCtlAsync(0, "reinit", Scope, Replica.Name, "--force", "--wait");
        AssertContains($"Success: reinitialize for member {Replica.Name}", output);
        AssertContains($"Reinitialize is completed on: {Replica.Name}", output);
        Assert.False(File.Exists(markerFile));
    }

    [Fact]
    public async Task LeavesLeaderAndUnnamedMembersAlone()
    {
        AssertContains(
            "Error: No replica among provided members",
            await RunCtlAsync(1, "reinit", Scope, Leader.Name, "--force")
        );
        AssertContains(
            "Error: unknown is not a member of cluster",
            await RunCtlWithInputAsync("unknown\n", 1, "reinit", Scope)
        );
        var pids = Cluster.Nodes.Select(n => n.FindPostmasterPid()).ToList();
        await RunCtlAsync(1, "reinit", Scope, "--force");
        Assert.Equal(pids, Cluster.Nodes.Select(n => n.FindPostmasterPid()));
    }

    [Fact]
    public async Task ContinuesReinitialize_WhenSecondReinitIsDeclinedOrCtlIsInterrupted()
    {
        var markerFile = await CreateMarkerFileAsync();
        await using var waiting = await SuspendBaseBackupAsync(Replica, () =>
            Task.FromResult(Cluster.Ctl.Start("reinit", Scope, Replica.Name, "--force", "--wait"))
        );
        await waiting.WaitForOutputAsync($"Waiting for reinitialize to complete on: {Replica.Name}", ShortTimeout);
        var secondReinitOutput = await RunCtlWithInputAsync("y\nn\n", 1, "reinit", Scope, Replica.Name);
        AssertContains("(reinitialize already in progress)", secondReinitOutput);
        AssertContains("Do you want to cancel it and reinitialize anyway? [y/N]: ", secondReinitOutput);
        await InterruptAsync(waiting);
        ResumeAll();
        await Cluster.WaitUntilStreamingAsync(Replica, LongTimeout);
        Assert.False(File.Exists(markerFile));
    }

    [Fact]
    public async Task NextAgentCompletesReinitialize_WhenAgentCrashes()
    {
        await using var waiting = await SuspendBaseBackupAsync(Replica, () =>
            Task.FromResult(Cluster.Ctl.Start("reinit", Scope, Replica.Name, "--force", "--wait"))
        );
        await waiting.WaitForOutputAsync("Waiting for", ShortTimeout);
        await Replica.KillAgentAsync();
        Replica.Start(); // the new agent must first stop the leftover pg_basebackup
        await Cluster.WaitUntilStreamingAsync(Replica, LongTimeout);
        AssertContains(
            $"Reinitialize is completed on: {Replica.Name}",
            (await waiting.WaitForExitAsync(LongTimeout)).Out
        );
    }

    private async Task<string> CreateMarkerFileAsync()
    {
        var markerFile = Path.Combine(Replica.DataDirectory, "left behind");
        await File.WriteAllTextAsync(markerFile, "", TestContext.Current.CancellationToken);
        return markerFile;
    }
}
