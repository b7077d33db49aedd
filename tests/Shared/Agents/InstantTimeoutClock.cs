namespace HaAgent.Shared.Agents;

/// <summary>The system clock, except that timers of <paramref name="threshold"/> or more fire immediately.</summary>
internal sealed class InstantTimeoutClock(TimeSpan threshold) : TimeProvider
{
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        base.CreateTimer(callback, state, dueTime >= threshold ? TimeSpan.Zero : dueTime, period);
}
