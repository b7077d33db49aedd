namespace HaAgent.Tests.Given;

/// <summary>The system clock, except that timeouts are extended to at least <see cref="Patience"/>.</summary>
/// <remarks>
/// On a busy machine a test can stall for seconds. A short timeout in the product must not fail a test that is about
/// something else.
/// </remarks>
internal sealed class PatientClock : TimeProvider
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>Shorter timers are delays rather than timeouts, and are not extended.</summary>
    private static readonly TimeSpan ShortestLimit = TimeSpan.FromMilliseconds(500);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        base.CreateTimer(callback, state, dueTime >= ShortestLimit && dueTime < Patience ? Patience : dueTime, period);
}
