namespace HaAgent.Tests.Support;

/// <summary>A clock that advances only when the test calls <see cref="Advance"/>.</summary>
internal sealed class ManualClock : TimeProvider
{
    private long _now = 1;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public void Advance(TimeSpan span) => _now += span.Ticks;

    public override long GetTimestamp() => _now;
}
