using HaAgent.Platform.Linux;

namespace HaAgent.Hosting.AgentProcess;

/// <summary>
/// The agent's clock. Timestamps come from CLOCK_BOOTTIME, which keeps running while the machine is suspended.
/// </summary>
/// <remarks>
/// On Linux, .NET's default clock is CLOCK_MONOTONIC, which stops during a suspend, so an expired lease would still
/// appear valid afterward. The timers of this class are the standard .NET timers. They may fire late after a suspend,
/// so code that waits for a timer must read this clock to learn how much time has passed.
/// </remarks>
internal sealed class BoottimeTimeProvider : TimeProvider
{
    public static readonly BoottimeTimeProvider Instance = new();

    private BoottimeTimeProvider() { }

    public override long TimestampFrequency => 1_000_000_000;

    public override long GetTimestamp() => LinuxClock.Nanoseconds(LinuxClock.Boottime);
}
