using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.CtlCommands;

/// <summary>
/// Tests <c>switchover</c>, <c>failover</c>, <c>flush switchover</c>, <c>demote-cluster</c> and <c>promote-cluster</c>.
/// </summary>
public class LeaderChangeCommandsTests(SharedClusterFixture fixture) : SharedClusterTestBase(fixture)
{
    [Fact]
    public async Task PromotesNamedCandidate()
    {
        AssertContains(
            $"Successfully switched over to \"{OtherReplica.Name}\"",
            await RunCtlAsync(0, "switchover", "--candidate", OtherReplica.Name, "--force")
        );
        await Cluster.WaitForLeaderAsync(OtherReplica, ShortTimeout);
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        AssertContains(
            $"Successfully failed over to \"{Leader.Name}\"",
            await RunCtlAsync(0, "failover", "--candidate", Leader.Name, "--force")
        );
        await Cluster.WaitForLeaderAsync(Leader, ShortTimeout);
        AssertContains("no recovery target specified", await RunCtlAsync(0, "history"));
    }

    [Fact]
    public async Task RejectsInvalidRequestsWithoutStoppingPrimary()
    {
        var postmaster = Leader.FindPostmasterPid();
        AssertContains(
            $"Error: Member {Replica.Name} is not the leader of cluster {Scope}",
            await RunCtlAsync(1, "switchover", "--leader", Replica.Name, "--force")
        );
        AssertContains(
            $"Error: Member {Leader.Name} is already the leader of cluster {Scope}",
            await RunCtlAsync(1, "switchover", "--candidate", Leader.Name, "--force")
        );
        AssertContains(
            "Error: Member unknown does not exist",
            await RunCtlAsync(1, "failover", "--candidate", "unknown", "--force")
        );
        AssertContains(
            "Error: Failover could be performed only to a specific candidate",
            await RunCtlAsync(1, "failover", "--force")
        );
        AssertContains(
            "Error: Cluster is already in the required state",
            await RunCtlAsync(1, "promote-cluster", "--force")
        );
        AssertContains(
            "Error: At least --host, --port or --restore-command should be specified",
            await RunCtlAsync(1, "demote-cluster", "--force")
        );
        await Replica.KillAgentAsync(); // its server keeps streaming, but cannot be promoted
        AssertContains(
            "Switchover failed, details: 412, switchover is not possible: no good candidates have been found",
            await RunCtlAsync(1, "switchover", "--candidate", Replica.Name, "--force")
        );
        Replica.Start();
        Assert.Equal(postmaster, Leader.FindPostmasterPid());
    }

    [Fact]
    public async Task CancelsOnCtrlC_OnlyAtThePrompt()
    {
        await using (var prompting = Cluster.Ctl.Start("failover", "--candidate", OtherReplica.Name))
        {
            await prompting.WaitForOutputAsync(
                $"Are you sure you want to failover cluster {Scope}, demoting current leader {Leader.Name}? [y/N]: ",
                ShortTimeout
            );
            await InterruptAsync(prompting);
        }

        // An earlier test may have left an empty failover key.
        Assert.True((await Cluster.ReadDcsKeyAsync("failover"))?.Value is null or "{}");
        Suspend(Leader, "walwriter"); // blocks the shutdown
        await using var switching = Cluster.Ctl.Start("switchover", "--candidate", OtherReplica.Name, "--force");
        await WaitForStateAsync(Leader, "stopping");
        await InterruptAsync(switching);
        ResumeAll();
        await Cluster.WaitForLeaderAsync(OtherReplica, LongTimeout);
    }

    [Fact]
    public async Task KeepsRows_WhenLeadersAgentCrashesDuringSwitchover()
    {
        await using var writer = Cluster.StartWriter(TimeSpan.FromMilliseconds(2));
        await writer.WaitForCommitAsync(ShortTimeout);
        Suspend(Leader, "walwriter");
        await using var switching = Cluster.Ctl.Start("switchover", "--candidate", OtherReplica.Name, "--force");
        await WaitForStateAsync(Leader, "stopping");
        await Leader.KillAgentAsync();
        ResumeAll();
        Leader.Start();
        await Cluster.WaitForLeaderAsync(LongTimeout);
        await switching.WaitForExitAsync(LongTimeout);

        // The restarted agent may lead briefly before it acts on the pending switchover request, so wait until the
        // request is gone.
        await Eventually.HoldsAsync("the switchover request is cleared", LongTimeout, async () =>
            await Cluster.ReadDcsKeyAsync("failover") is null or { Value: "" or "{}" }
        );
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await writer.WaitForCommitAsync(ShortTimeout);
        await writer.StopAsync();
        var leader = await Cluster.WaitForLeaderAsync(ShortTimeout);
        await using var connection = await leader.ConnectAsync();
        Assert.Empty((await writer.CompareAsync(connection)).LostIds);
    }

    [Fact]
    public async Task SchedulesAndFlushesSwitchover()
    {
        AssertContains("No pending scheduled switchover", await RunCtlAsync(0, "flush", Scope, "switchover"));
        AssertContains(
            "Switchover scheduled",
            await RunCtlAsync(
                0,
                "switchover",
                "--candidate",
                OtherReplica.Name,
                "--scheduled",
                "2099-01-01T03:00+00:00",
                "--force"
            )
        );
        AssertContains("Switchover scheduled at: 2099-01-01T03:00:00+00:00", await RunCtlAsync(0, "list"));
        AssertContains("Success: scheduled switchover deleted", await RunCtlAsync(0, "flush", Scope, "switchover"));
        Assert.DoesNotContain("Switchover scheduled", await RunCtlAsync(0, "list"), StringComparison.Ordinal);
    }
}
