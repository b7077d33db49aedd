namespace HaAgent.Testing;

/// <summary>The system clock, except that timeouts are extended to at least <see cref="MinTimeout"/>.</summary>
/// <remarks>
/// On a busy machine a test can stall for seconds. A short timeout in the product must not fail a test that is about
/// something else.
/// </remarks>
public sealed class LongTimeoutClock : TimeProvider
{
    /// <summary>
    /// The PostgreSQL tests wait 30 s for a call. This is longer, so a call that hangs until its timeout fails them.
    /// </summary>
    public static readonly TimeSpan MinTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Timers below this threshold count as delays rather than timeouts, and are not extended.</summary>
    private static readonly TimeSpan TimeoutThreshold = TimeSpan.FromMilliseconds(500);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        base.CreateTimer(
            callback,
            state,
            dueTime >= TimeoutThreshold && dueTime < MinTimeout ? MinTimeout : dueTime,
            period
        );
}
