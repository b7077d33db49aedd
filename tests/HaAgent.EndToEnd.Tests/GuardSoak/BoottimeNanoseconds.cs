using HaAgent.Guard.Linux;
using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.GuardSoak;

/// <summary>
/// CLOCK_BOOTTIME in nanoseconds. The agent and the lease guard use this clock, so the times of writes can be compared
/// directly with their deadlines.
/// </summary>
internal static class BoottimeNanoseconds
{
    public const long Second = 1_000_000_000;

    public static long Now => LinuxClock.Nanoseconds(LinuxClock.Boottime);

    public static TimeSpan ToTimeSpan(long nanoseconds) =>
        TimeSpan.FromTicks(nanoseconds / TimeSpan.NanosecondsPerTick);

    /// <summary>Waits until <paramref name="instant"/>. It may return somewhat later.</summary>
    public static Task WaitUntilAsync(long instant) =>
        Eventually.HoldsAsync(
            "the clock reaches the given time",
            TimeSpan.FromTicks(Math.Max(0, ToTimeSpan(instant - Now).Ticks)) + TimeSpan.FromSeconds(60),
            () => Now >= instant
        );
}
