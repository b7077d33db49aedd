using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.GuardFigures;

/// <summary>The result of one round in which the leader's agent is killed and restarted immediately.</summary>
/// <param name="Took">The time from the kill until the new agent has armed its own deadline and is the leader.</param>
/// <param name="Left">The time that then remained until the deadline of the killed agent.</param>
internal sealed record AgentRestart(TimeSpan Took, TimeSpan Left, bool Fired, bool Kept)
{
    public static async Task<AgentRestart?> RunAsync(Squad squad)
    {
        var leader = await squad.SettledAsync();
        var (log, postmaster, firings) = (new AgentLog(leader), leader.PostmasterPid(), squad.Watch.Firings(leader));
        var began = Boottime.Now;
        await leader.KillAgentAsync();
        var lease = squad.Watch.Lease(leader);
        leader.Start();
        await Eventually.HoldsAsync(
            $"the new agent of {leader.Name} has armed its deadline as leader, or another node is the leader",
            Squad.Patience,
            async () =>
                (squad.Watch.Word(leader).Deadline > lease.GuardAt && await leader.Rest.CheckAsync("/primary") == 200)
                || squad.First(squad.Other(leader), began) is not null
        );
        var now = Boottime.Now;
        return new AgentRestart(
            Boottime.Span(now - began),
            Boottime.Span(lease.GuardAt - now),
            squad.Watch.Firings(leader) > firings || log.Firings().Count > 0,
            leader.PostmasterPid() == postmaster
        );
    }
}
