using HaAgent.Core.Node;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Failsafe;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Threading;

namespace HaAgent.Runtime.Loop;

/// <summary>
/// Determines when the HA loop runs its next cycle, and sleeps until then. All times are on the monotonic clock.
/// </summary>
internal sealed class CycleScheduler(HaLoopDependencies dependencies, Cycle cycle, WakeUp wake, LoopServices loop)
{
    /// <summary>
    /// A probe of the local server starts this long before each tick, so that the tick has a fresh reading.
    /// </summary>
    private static readonly TimeSpan ProbeLeadTime = TimeSpan.FromMilliseconds(200);

    /// <summary>The shortest sleep, unless the loop is woken.</summary>
    private static readonly TimeSpan MinimumSleep = TimeSpan.FromMilliseconds(5);

    /// <summary>
    /// The delay after a cycle that reached the iteration limit. Such a cycle wakes the loop again. Without a delay,
    /// the loop would spin and leave no time to process timers and responses.
    /// </summary>
    private static readonly TimeSpan IterationLimitBackoff = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How often to probe a replica whose upstream server has changed. Polling is needed because PostgreSQL sends no
    /// notification when the replica starts to stream.
    /// </summary>
    private static readonly TimeSpan UpstreamChangeProbeInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How often to look for a server that the operator may start during a pause. A primary fails its health checks
    /// until the agent has found it and acquired the lock.
    /// </summary>
    private static readonly TimeSpan ManualStartProbeInterval = TimeSpan.FromSeconds(1);

    /// <summary>The time of the next tick, the regular cycle that occurs once per <c>loop_wait</c>.</summary>
    public Instant NextTick { get; private set; }

    /// <summary>When to start the probe of the local server for the next tick.</summary>
    public Instant NextProbe => NextTick - ProbeLeadTime;

    /// <summary>When the last sleep was to end unless the loop was woken; null before the first sleep.</summary>
    public Instant? PlannedWakeUp { get; private set; }

    private TimeSpan LoopWait => (cycle.LastView?.Settings ?? dependencies.Settings.Current).LoopWait;

    private Instant Now => Instant.Now(dependencies.Clock);

    public void MakeTickDue() => NextTick = Now;

    /// <summary>Returns whether a tick is due. If it is, also schedules the following one.</summary>
    public bool TryBeginTick(Instant now)
    {
        if (now < NextTick)
        {
            return false;
        }

        if (now - NextTick > LoopWait)
        {
            LoopLog.LoopTimeExceeded(loop.Logger);
        }

        var next = NextTick + LoopWait;
        NextTick = next > now ? next : now + LoopWait;
        return true;
    }

    /// <summary>
    /// Makes the next tick due now if it was planned with a much longer <c>loop_wait</c> than the current one.
    /// Otherwise the member key could expire before that tick.
    /// </summary>
    public void ApplyLoweredLoopWait()
    {
        if (cycle.LastView?.Settings is { } settings && NextTick - Now > settings.LoopWait + settings.RetryTimeout)
        {
            MakeTickDue();
        }
    }

    /// <summary>Returns the earliest time at which a cycle must run even if nothing changes.</summary>
    /// <param name="until">The end of the wait that the last cycle decided on; null if it set none.</param>
    public Instant GetNextDeadline(Instant? until)
    {
        var next = until is { } early ? Instant.Min(early, NextTick) : NextTick;
        var restartAt = loop.Faults.Evaluate(
            "the time of the scheduled restart",
            GetScheduledRestartTime,
            Instant.Never
        );
        next = Instant.Min(next, Instant.Min(GetNextAuthorityDeadline(), restartAt));
        return Instant.Min(next, GetSessionRenewalTime());
    }

    /// <summary>Requests a reading of the local server if the node expects a change that raises no event.</summary>
    /// <returns>When to check for such a change again; <see cref="Instant.Never"/> if none is expected.</returns>
    public Instant PollForChanges()
    {
        var next = Instant.Never;
        if (loop.Node.State.Server.UpstreamChangedAt is { } since && Now < since + LoopWait)
        {
            dependencies.Postgres.RequestProbe();
            next = Instant.Min(next, Now + UpstreamChangeProbeInterval);
        }

        if (cycle.LastView is { } view && view.IsPaused() && !view.IsRunning())
        {
            dependencies.Postgres.RequestQuery();
            next = Instant.Min(next, Now + ManualStartProbeInterval);
        }

        if (cycle.LastView?.Requests.Any(request => !request.IsAdmitted) == true)
        {
            next = Instant.Min(next, Now + Candidates.RecheckInterval);
        }

        return next;
    }

    /// <summary>
    /// Waits after a cycle that has left work for the next one, so that timers and responses are processed in between.
    /// A wake-up does not end this wait.
    /// </summary>
    public async Task BackOffIfBusyAsync()
    {
        if (cycle.HasHitIterationLimit || cycle.HasPostponedRequests)
        {
            var delay = cycle.HasHitIterationLimit ? IterationLimitBackoff : MinimumSleep;
            await new WakeUp().SleepAsync(dependencies.AlarmClock, Now + delay);
        }
    }

    /// <summary>Sleeps until the given time, and records that time as <see cref="PlannedWakeUp"/>.</summary>
    /// <returns>True if the loop was woken.</returns>
    public Task<bool> SleepAsync(Instant until)
    {
        PlannedWakeUp = until;
        return wake.SleepAsync(dependencies.AlarmClock, until);
    }

    /// <summary>
    /// Sleeps until <paramref name="next"/> or a wake-up. Starts the probe for the next tick if its time comes earlier.
    /// </summary>
    public async Task SleepUntilCycleAsync(Instant next)
    {
        var probeAt = NextProbe;

        // This cycle has already handled everything that was due. Do not spin on a deadline that has passed.
        next = Instant.Max(next, Now + MinimumSleep);
        PlannedWakeUp = next;
        if (Now < probeAt && probeAt < next)
        {
            if (await wake.SleepAsync(dependencies.AlarmClock, probeAt))
            {
                return;
            }

            dependencies.Postgres.RequestProbe();
        }

        await wake.SleepAsync(dependencies.AlarmClock, next);
    }

    /// <summary>
    /// Returns the next deadline related to write authority: a renewal, a failsafe request, fencing, or the timeout for
    /// starting the lease guard. Returns <see cref="Instant.Never"/> if there is none.
    /// </summary>
    private Instant GetNextAuthorityDeadline()
    {
        var state = loop.Node.State;
        var hasExpiringAuthority =
            state.Leadership.Authority
            is WriteAuthority.Lease
                or WriteAuthority.FailsafePromises
                or WriteAuthority.Provisional;
        if (cycle.LastView is not { } lastView || state.Server.IsBeingFenced || !hasExpiringAuthority)
        {
            return Instant.Never;
        }

        var renewal =
            state.Leadership.PendingDcsRequest == DcsRequest.None
                ? IfUnhandled(state.Leadership.RenewAt)
                : Instant.Never;
        var fence = Instant.Min(
            IfUnhandled(state.Leadership.Authority.FenceAt),
            IfUnhandled(state.Leadership.Authority.Until)
        );
        var guardStartTimeout = lastView.Guard.MissingSince is { } since
            ? IfUnhandled(since + NodeViewExtensions.GuardStartTimeout)
            : Instant.Never;
        var failsafe = FailsafePolicy.GetNextRequestTime(lastView with { State = state }) is { } requestAt
            ? IfUnhandled(requestAt)
            : Instant.Never;
        return Instant.Min(Instant.Min(renewal, failsafe), Instant.Min(fence, guardStartTimeout));

        // The last iteration handled all deadlines up to the time of its view. A later deadline is still unhandled,
        // even if it has passed by now.
        Instant IfUnhandled(Instant at) => at > lastView.At ? at : Instant.Never;
    }

    /// <summary>
    /// Returns the time of a scheduled restart that is not due yet; otherwise <see cref="Instant.Never"/>. Each cycle
    /// recomputes the time, because the wall clock may be adjusted.
    /// </summary>
    private Instant GetScheduledRestartTime()
    {
        if (cycle.LastView is not { } lastView || loop.Node.State.ScheduledRestart is not { } plan)
        {
            return Instant.Never;
        }

        return plan.At > lastView.Utc ? lastView.ToInstant(plan.At) : Instant.Never;
    }

    /// <summary>Returns when to renew a session that cannot wait for a tick, or <see cref="Instant.Never"/>.</summary>
    private Instant GetSessionRenewalTime()
    {
        if (cycle.LastView is not { } view || view.SessionRenewalInterval == view.Settings.LoopWait)
        {
            return Instant.Never;
        }

        var dueAt = loop.Node.State.Housekeeping.SessionRenewedAt + view.SessionRenewalInterval;
        return dueAt is { } at && at > view.At ? at : Instant.Never;
    }
}
