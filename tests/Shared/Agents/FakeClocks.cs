using Microsoft.Extensions.Time.Testing;

namespace HaAgent.Shared.Agents;

internal static class FakeClocks
{
    /// <summary>Creates a clock whose timestamps start near zero, as they do after a boot.</summary>
    /// <remarks>
    /// <see cref="TimeProvider.GetElapsedTime(long)"/> computes in floating point. With the default start in the year
    /// 2000, it would round each instant to 13 microseconds.
    /// </remarks>
    public static FakeTimeProvider AtBoot() => new(DateTimeOffset.MinValue.AddTicks(1));

    /// <summary>Creates a clock at 2026-01-31 12:00:00.042 UTC, the time in the expected log lines.</summary>
    public static FakeTimeProvider AtLogTime() => new(new DateTimeOffset(2026, 1, 31, 12, 0, 0, 42, TimeSpan.Zero));
}
