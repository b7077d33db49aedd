namespace HaAgent.Ctl.Tests.Doubles;

/// <summary>
/// A clock that always shows the same time, in the UTC-3 time zone. Delays of up to two seconds (poll intervals) end
/// immediately. Longer delays and all timeouts take a minute, so that they do not fire on a busy machine.
/// </summary>
internal sealed class FastPollingClock : TimeProvider
{
    private static readonly TimeSpan MaxSkippedDelay = TimeSpan.FromSeconds(2);

    public override TimeZoneInfo LocalTimeZone { get; } =
        TimeZoneInfo.CreateCustomTimeZone("test", TimeSpan.FromHours(-3), "test", "test");

    public override DateTimeOffset GetUtcNow() =>
        new DateTimeOffset(2023, 9, 13, 20, 30, 15, TimeSpan.Zero).AddTicks(1234567);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (dueTime <= TimeSpan.Zero)
        {
            return base.CreateTimer(callback, state, dueTime, period);
        }

        var isTimeout = state is CancellationTokenSource || dueTime > MaxSkippedDelay;
        return base.CreateTimer(callback, state, isTimeout ? TimeSpan.FromMinutes(1) : TimeSpan.FromTicks(1), period);
    }
}
