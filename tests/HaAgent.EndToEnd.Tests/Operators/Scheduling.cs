using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Operators;

/// <summary>
/// Tests scheduled operations. A scheduled restart exists only in the agent's memory, whereas a scheduled switchover is
/// stored in the DCS.
/// </summary>
public class Scheduling(OperatedCluster operated) : OperatorTest(operated)
{
    private const string Night = "2099-01-01T03:00:00+00:00";

    /// <summary>Long enough to kill an agent and restart it.</summary>
    private static readonly TimeSpan Shortly = TimeSpan.FromSeconds(12);

    [Fact]
    public async Task Of_a_restart_stands_when_its_flush_is_interrupted_at_the_question()
    {
        await ScheduleRestartAsync(Replica);
        await using var flushing = Cluster.Ctl.Start("flush", Scope, Replica.Name, "restart");
        await flushing.HearsAsync($"Are you sure you want to flush members {Replica.Name}? [y/N]: ", Soon);
        await InterruptAsync(flushing);
        Says(
            $"Success: flush scheduled restart for member {Replica.Name}",
            await SaysAsync(0, "flush", Scope, Replica.Name, "restart", "--force")
        );
    }

    [Fact]
    public async Task Of_restarts_is_taken_back_from_each_member_whose_agent_lives_and_ends_with_the_agent_of_the_other()
    {
        await ScheduleRestartAsync(Replica);
        await ScheduleRestartAsync(Other);
        await Replica.KillAgentAsync();
        var said = await SaysAsync(1, "flush", Scope, "restart", "--force");
        Says($"No scheduled restart for member {Leader.Name}", said);
        Says($"Success: flush scheduled restart for member {Other.Name}", said);
        Says($"Failed: flush scheduled restart for member {Replica.Name}, ", said);
        Says($"Error: Could not reach {Replica.Name}: ", said);

        Replica.Start();
        await Eventually.HoldsAsync("the new member key has no scheduled restart", Patience, async () =>
            await Cluster.ReadStoreAsync($"members/{Replica.Name}") is { Value: var record }
            && JsonNode.Parse(record)!["scheduled_restart"] is null
        );
        Assert.DoesNotContain(Night, await SaysAsync(0, "list"), StringComparison.Ordinal);
        Says(
            $"No scheduled restart for member {Replica.Name}",
            await SaysAsync(0, "flush", Scope, Replica.Name, "restart", "--force")
        );
    }

    [Fact]
    public async Task Of_a_restart_is_forgotten_by_the_next_agent()
    {
        var (forgetful, mindful) = (Replica.PostmasterPid(), Other.PostmasterPid());
        var body = new JsonObject { ["schedule"] = After(Shortly) };
        Assert.Equal((202, "Restart scheduled"), Told(await Replica.Rest.PostAsync("/restart", body)));
        await Replica.KillAgentAsync();
        Assert.Equal((202, "Restart scheduled"), Told(await Other.Rest.PostAsync("/restart", body)));
        Replica.Start();
        await Eventually.HoldsAsync($"{Other.Name} was restarted", Patience, () =>
            Other.PostmasterPid() is { } pid && pid != mindful
        );
        await Cluster.WaitForCyclesAsync(2, Patience); // both restarts are now due
        Assert.Equal(forgetful, Replica.PostmasterPid());
    }

    [Fact]
    public async Task Of_a_switchover_outlives_the_leaders_agent()
    {
        var at = After(Shortly);
        Assert.Equal(
            (202, "Switchover scheduled"),
            Told(
                await Leader.Rest.PostAsync(
                    "/switchover",
                    new()
                    {
                        ["leader"] = Leader.Name,
                        ["candidate"] = Other.Name,
                        ["scheduled_at"] = at,
                    }
                )
            )
        );
        await Leader.KillAgentAsync();
        Leader.Start();
        await Cluster.WaitForLeaderAsync(Other, Patience);
        Assert.True(
            DateTimeOffset.UtcNow >= DateTimeOffset.Parse(at, CultureInfo.InvariantCulture),
            "The switchover happened before its scheduled time."
        );
    }

    /// <summary>
    /// Schedules a restart and waits until it is in the member key, where <c>haagentctl</c> reads it.
    /// </summary>
    private async Task ScheduleRestartAsync(AgentProcess node)
    {
        Assert.Equal(
            (202, "Restart scheduled"),
            Told(await node.Rest.PostAsync("/restart", new() { ["schedule"] = Night }))
        );
        await Eventually.HoldsAsync($"the member key of {node.Name} has the scheduled restart", Soon, async () =>
            JsonNode.Parse((await Cluster.ReadStoreAsync($"members/{node.Name}"))!.Value)!["scheduled_restart"]
                is not null
        );
    }

    private static string After(TimeSpan time) =>
        DateTimeOffset.UtcNow.Add(time).ToString("O", CultureInfo.InvariantCulture);
}
