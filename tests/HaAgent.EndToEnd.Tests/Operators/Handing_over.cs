using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.Operators;

/// <summary>
/// Tests <c>switchover</c>, <c>failover</c>, <c>flush switchover</c>, <c>demote-cluster</c> and <c>promote-cluster</c>.
/// </summary>
public class Handing_over(OperatedCluster operated) : OperatorTest(operated)
{
    [Fact]
    public async Task Goes_to_who_was_named()
    {
        Says(
            $"Successfully switched over to \"{Other.Name}\"",
            await SaysAsync(0, "switchover", "--candidate", Other.Name, "--force")
        );
        await Cluster.WaitForLeaderAsync(Other, Soon);
        await Cluster.WaitForReplicasAsync(2, Patience);
        Says(
            $"Successfully failed over to \"{Leader.Name}\"",
            await SaysAsync(0, "failover", "--candidate", Leader.Name, "--force")
        );
        await Cluster.WaitForLeaderAsync(Leader, Soon);
        Says("no recovery target specified", await SaysAsync(0, "history"));
    }

    [Fact]
    public async Task Is_refused_before_anything_stops()
    {
        var before = Leader.PostmasterPid();
        Says(
            $"Error: Member {Replica.Name} is not the leader of cluster {Scope}",
            await SaysAsync(1, "switchover", "--leader", Replica.Name, "--force")
        );
        Says(
            $"Error: Member {Leader.Name} is already the leader of cluster {Scope}",
            await SaysAsync(1, "switchover", "--candidate", Leader.Name, "--force")
        );
        Says(
            "Error: Member unknown does not exist",
            await SaysAsync(1, "failover", "--candidate", "unknown", "--force")
        );
        Says(
            "Error: Failover could be performed only to a specific candidate",
            await SaysAsync(1, "failover", "--force")
        );
        Says("Error: Cluster is already in the required state", await SaysAsync(1, "promote-cluster", "--force"));
        Says(
            "Error: At least --host, --port or --restore-command should be specified",
            await SaysAsync(1, "demote-cluster", "--force")
        );
        await Replica.KillAgentAsync(); // its server keeps streaming, but cannot be promoted
        Says(
            "Switchover failed, details: 412, switchover is not possible: no good candidates have been found",
            await SaysAsync(0, "switchover", "--candidate", Replica.Name, "--force")
        );
        Replica.Start();
        Assert.Equal(before, Leader.PostmasterPid());
    }

    [Fact]
    public async Task Is_called_off_by_Ctrl_C_at_a_question_and_by_nothing_later()
    {
        await using (var asked = Cluster.Ctl.Start("failover", "--candidate", Other.Name))
        {
            await asked.HearsAsync(
                $"Are you sure you want to failover cluster {Scope}, demoting current leader {Leader.Name}? [y/N]: ",
                Soon
            );
            await InterruptAsync(asked);
        }

        // An earlier test may have left an empty failover key.
        Assert.True((await Cluster.ReadStoreAsync("failover"))?.Value is null or "{}");
        Hold(Leader, "walwriter"); // blocks the shutdown
        await using var switching = Cluster.Ctl.Start("switchover", "--candidate", Other.Name, "--force");
        await IsInStateAsync(Leader, "stopping");
        await InterruptAsync(switching);
        LetGo();
        await Cluster.WaitForLeaderAsync(Other, Patience);
    }

    [Fact]
    public async Task Comes_to_a_good_end_when_the_leaders_agent_dies_in_the_middle()
    {
        await using var writer = Cluster.StartWriter(TimeSpan.FromMilliseconds(2));
        await writer.NextAcknowledgementAsync(Soon);
        Hold(Leader, "walwriter");
        await using var switching = Cluster.Ctl.Start("switchover", "--candidate", Other.Name, "--force");
        await IsInStateAsync(Leader, "stopping");
        await Leader.KillAgentAsync();
        LetGo();
        Leader.Start();
        await Cluster.WaitForLeaderAsync(Patience);
        await switching.EndAsync(Patience);

        // The new agent may find the request and be the leader briefly before it performs the switchover.
        await Eventually.HoldsAsync("the switchover request is cleared", Patience, async () =>
            await Cluster.ReadStoreAsync("failover") is null or { Value: "" or "{}" }
        );
        await Cluster.WaitForReplicasAsync(2, Patience);
        await writer.NextAcknowledgementAsync(Soon);
        await writer.StopAsync();
        var leader = await Cluster.WaitForLeaderAsync(Soon);
        await using var connection = await leader.ConnectAsync();
        Assert.Empty((await writer.CompareAsync(connection)).Lost);
    }

    [Fact]
    public async Task Can_be_scheduled_and_taken_back()
    {
        Says("No pending scheduled switchover", await SaysAsync(0, "flush", Scope, "switchover"));
        Says(
            "Switchover scheduled",
            await SaysAsync(
                0,
                "switchover",
                "--candidate",
                Other.Name,
                "--scheduled",
                "2099-01-01T03:00+00:00",
                "--force"
            )
        );
        Says("Switchover scheduled at: 2099-01-01T03:00:00+00:00", await SaysAsync(0, "list"));
        Says("Success: scheduled switchover deleted", await SaysAsync(0, "flush", Scope, "switchover"));
        Assert.DoesNotContain("Switchover scheduled", await SaysAsync(0, "list"), StringComparison.Ordinal);
    }
}
