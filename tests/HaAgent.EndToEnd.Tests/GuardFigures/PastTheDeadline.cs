using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.GuardFigures;

/// <summary>
/// The result of one round in which the leader's agent stays suspended or killed until another node is the primary.
/// </summary>
/// <param name="AfterOpen">
/// The time from the old primary's last acknowledged write on an open connection until the lease expired.
/// </param>
/// <param name="AfterAnew">The same time for the client that reconnects for each write.</param>
/// <param name="Handover">
/// The time from the old primary's last acknowledged write until the new primary's first write was sent.
/// </param>
/// <param name="FirstNew">
/// The time from the lease expiry until the new primary's first acknowledged write was sent.
/// </param>
/// <param name="Fired">What the lease guard logged.</param>
internal sealed record PastTheDeadline(
    bool Killed,
    TimeSpan AfterOpen,
    TimeSpan AfterAnew,
    TimeSpan Handover,
    TimeSpan FirstNew,
    Firing Fired
)
{
    public TimeSpan Left => AfterOpen < AfterAnew ? AfterOpen : AfterAnew;

    public static async Task<PastTheDeadline?> RunAsync(Squad squad, bool kill)
    {
        var old = await squad.SettledAsync();
        var log = new AgentLog(old);
        await HoldAsync(old, kill);
        var began = Boottime.Now;
        var lease = squad.Watch.Lease(old); // the lease is no longer renewed

        await Boottime.ReachedAsync(lease.GuardAt - (2 * Boottime.Second));
        squad.Dense = true;
        var successor = squad.Other(old);
        var first = await Eventually.YieldsAsync($"{successor.Name} acknowledges a write", Squad.Patience, () =>
            Task.FromResult(squad.First(successor, began))
        );
        squad.Dense = false;

        if (kill)
        {
            old.Start();
        }
        else
        {
            LinuxProcesses.Send(old.Agent.Pid, Signal.Continue);
        }

        await squad.Cluster.WaitUntilStreamingAsync(old, Squad.Patience);

        // This includes any write that the old primary has wrongly acknowledged since its agent came back. Both clients
        // must have written at least once, or the round proves nothing.
        var latest = squad.Latest(old, began);
        var (open, anew) = (latest.OpenConnection!.Value, latest.NewConnection!.Value);
        return new PastTheDeadline(
            kill,
            Boottime.Span(lease.End - open),
            Boottime.Span(lease.End - anew),
            Boottime.Span(first.SentAt - Math.Max(open, anew)),
            Boottime.Span(first.SentAt - lease.End),
            Assert.Single(log.Firings())
        );
    }

    private static async Task HoldAsync(AgentProcess node, bool kill)
    {
        if (kill)
        {
            await node.KillAgentAsync();
        }
        else
        {
            await Freezing.StopAsync(node);
        }
    }
}
