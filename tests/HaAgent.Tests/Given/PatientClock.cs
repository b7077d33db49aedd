namespace HaAgent.Tests.Given;

/// <summary>Tells the system's time, but no time limit ends sooner than <see cref="Patience"/>.</summary>
/// <remarks>On a busy machine a test can stand still for seconds. A short time limit of the product must not fail a test that is about something else.</remarks>
internal sealed class PatientClock : TimeProvider
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>Shorter waits are pauses, and no limits.</summary>
    private static readonly TimeSpan ShortestLimit = TimeSpan.FromMilliseconds(500);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        base.CreateTimer(callback, state, dueTime >= ShortestLimit && dueTime < Patience ? Patience : dueTime, period);
}
