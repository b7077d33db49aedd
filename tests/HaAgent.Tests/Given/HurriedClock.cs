namespace HaAgent.Tests.Given;

/// <summary>The system clock, except that timers of <paramref name="longest"/> or more fire immediately.</summary>
internal sealed class HurriedClock(TimeSpan longest) : TimeProvider
{
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        base.CreateTimer(callback, state, dueTime >= longest ? TimeSpan.Zero : dueTime, period);
}
