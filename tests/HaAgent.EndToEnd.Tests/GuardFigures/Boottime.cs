using HaAgent.Guard;
using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.GuardFigures;

/// <summary>
/// CLOCK_BOOTTIME in nanoseconds. The agent and the lease guard use this clock, so the times of writes can be compared
/// directly with their deadlines.
/// </summary>
internal static class Boottime
{
    public const long Second = 1_000_000_000;

    public static long Now => LinuxClock.Nanoseconds(LinuxClock.Boottime);

    public static TimeSpan Span(long nanoseconds) => TimeSpan.FromTicks(nanoseconds / TimeSpan.NanosecondsPerTick);

    /// <summary>Waits until <paramref name="instant"/>. It may return somewhat later.</summary>
    public static Task ReachedAsync(long instant) =>
        Eventually.HoldsAsync(
            "the clock reaches the given time",
            TimeSpan.FromTicks(Math.Max(0, Span(instant - Now).Ticks)) + TimeSpan.FromSeconds(60),
            () => Now >= instant
        );
}
