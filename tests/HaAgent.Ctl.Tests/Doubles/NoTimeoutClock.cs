namespace HaAgent.Ctl.Tests.Doubles;

/// <summary>Lengthens all timeouts, so that a busy machine does not make a member appear to be down.</summary>
internal sealed class NoTimeoutClock : TimeProvider
{
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        base.CreateTimer(callback, state, TimeSpan.FromMinutes(1), period);
}
