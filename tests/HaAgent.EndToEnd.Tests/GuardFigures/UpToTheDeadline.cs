using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.GuardFigures;

/// <summary>
/// The result of one round in which the leader's agent is suspended until one second before the guard's deadline.
/// </summary>
/// <param name="Late">How much later than planned the agent was resumed.</param>
/// <param name="Kept">Whether the same postmaster was the primary before and afterwards.</param>
/// <param name="SameLeader">Whether the same node is the leader afterwards.</param>
/// <param name="Fences">How the agent fenced PostgreSQL, or an empty string if it did not.</param>
/// <param name="FencedAfter">How long the fencing took, or null if there was none.</param>
/// <param name="Left">
/// The time from the old primary's last acknowledged write until the lease expired, or null if the leader did not
/// change.
/// </param>
internal sealed record UpToTheDeadline(
    TimeSpan Late,
    bool Fired,
    bool Kept,
    bool SameLeader,
    string Fences,
    TimeSpan? FencedAfter,
    TimeSpan? Left
)
{
    /// <summary>If the agent resorts to SIGKILL sooner than this, it started fencing too late.</summary>
    private static readonly TimeSpan FairTry = TimeSpan.FromMilliseconds(300);

    /// <summary>
    /// Whether the agent fenced in time, but the machine was too busy for PostgreSQL to close its sessions before the
    /// deadline.
    /// </summary>
    public bool IsServerSlow => Fences == "Kill" && FencedAfter >= FairTry;

    private static readonly TimeSpan TooLate = TimeSpan.FromMilliseconds(100);

    public static async Task<UpToTheDeadline?> RunAsync(Squad squad)
    {
        var old = await squad.SettledAsync();
        var (log, postmaster, firings) = (new AgentLog(old), old.PostmasterPid(), squad.Watch.Firings(old));
        await Freezing.StopAsync(old);
        var began = Boottime.Now;
        var lease = squad.Watch.Lease(old);
        var thaw = lease.GuardAt - Boottime.Second;

        await Boottime.ReachedAsync(thaw - Boottime.Second);
        squad.Dense = true;
        await Boottime.ReachedAsync(thaw);
        LinuxProcesses.Send(old.Agent.Pid, Signal.Continue);
        var late = Boottime.Span(Boottime.Now - thaw);

        await Boottime.ReachedAsync(lease.End + Boottime.Second); // the guard would have fired by now
        squad.Dense = false;
        var kept = old.PostmasterPid() == postmaster && await old.IsWritableAsync();
        var leader = await squad.SettledAsync();
        var latest = squad.Latest(old, began);
        if (late > TooLate)
        {
            return null;
        }

        var lastWrite = Math.Max(latest.OpenConnection ?? 0, latest.NewConnection ?? 0);
        return new UpToTheDeadline(
            late,
            squad.Watch.Firings(old) > firings || log.Firings().Count > 0,
            kept,
            leader == old,
            log.Fences(),
            log.FencedAfter(),
            leader == old ? null : Boottime.Span(lease.End - lastWrite)
        );
    }
}
