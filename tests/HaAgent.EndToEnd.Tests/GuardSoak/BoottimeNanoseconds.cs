using HaAgent.Platform.Linux;
using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.GuardSoak;

/// <summary>
/// Reads CLOCK_BOOTTIME in nanoseconds. The agent and the lease guard use this clock for their deadlines, so a test can
/// compare the time of a write directly with a deadline.
/// </summary>
internal static class BoottimeNanoseconds
{
    public const long Second = 1_000_000_000;

    public static long Now => LinuxClock.Nanoseconds(LinuxClock.Boottime);

    public static TimeSpan ToTimeSpan(long nanoseconds) =>
        TimeSpan.FromTicks(nanoseconds / TimeSpan.NanosecondsPerTick);

    /// <summary>
    /// Waits until the clock has reached <paramref name="instant"/>. The wait may end somewhat later.
    /// </summary>
    public static Task WaitUntilAsync(long instant) =>
        Eventually.HoldsAsync(
            "the clock reaches the given time",
            TimeSpan.FromTicks(Math.Max(0, ToTimeSpan(instant - Now).Ticks)) + TimeSpan.FromSeconds(60),
            () => Now >= instant
        );
}
