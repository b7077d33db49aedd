using HaAgent.Guard.Linux;

namespace HaAgent.Runtime;

/// <summary>
/// The agent's clock. Timestamps come from CLOCK_BOOTTIME, which keeps running while the machine is suspended.
/// </summary>
/// <remarks>
/// On Linux, .NET uses CLOCK_MONOTONIC, which stops during a suspend, so an expired lease would still appear valid
/// afterwards. The timers of this class are the standard .NET timers. They may fire late after a suspend, so code that
/// a timer wakes must check this clock.
/// </remarks>
internal sealed class BoottimeTimeProvider : TimeProvider
{
    public static readonly BoottimeTimeProvider Instance = new();

    private BoottimeTimeProvider() { }

    public override long TimestampFrequency => 1_000_000_000;

    public override long GetTimestamp() => LinuxClock.Nanoseconds(LinuxClock.Boottime);
}
