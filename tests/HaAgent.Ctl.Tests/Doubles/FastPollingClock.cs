namespace HaAgent.Ctl.Tests.Doubles;

/// <summary>
/// A clock that always shows the same time, in the UTC-3 time zone. Timers of up to two seconds (poll intervals) fire
/// immediately. Longer timers (timeouts) take a minute, so that they do not fire on a busy machine.
/// </summary>
/// <remarks>The poll of the members has a timeout of two seconds, so it needs a <see cref="NoTimeoutClock"/>.</remarks>
internal sealed class FastPollingClock : TimeProvider
{
    private static readonly TimeSpan MaxSkippedDelay = TimeSpan.FromSeconds(2);

    public override TimeZoneInfo LocalTimeZone { get; } =
        TimeZoneInfo.CreateCustomTimeZone("test", TimeSpan.FromHours(-3), "test", "test");

    public override DateTimeOffset GetUtcNow() =>
        new DateTimeOffset(2023, 9, 13, 20, 30, 15, TimeSpan.Zero).AddTicks(1234567);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        base.CreateTimer(callback, state, dueTime > TimeSpan.Zero ? Adjust(dueTime) : dueTime, period);

    private static TimeSpan Adjust(TimeSpan dueTime) =>
        dueTime <= MaxSkippedDelay ? TimeSpan.FromTicks(1) : TimeSpan.FromMinutes(1);
}
