namespace HaAgent.Postgres.Tests.Support;

/// <summary>The system clock, except that its timeouts outlast <see cref="TestServer.WaitTimeout"/>.</summary>
internal sealed class ExtendedTimeoutClock : TimeProvider
{
    /// <summary>Shorter timers, such as poll intervals, are not extended.</summary>
    private static readonly TimeSpan Threshold = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Extension = 2 * TestServer.WaitTimeout;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        base.CreateTimer(callback, state, dueTime < Threshold ? dueTime : dueTime + Extension, period);
}
