using HaAgent.Hosting.AgentProcess;
using HaAgent.Model.Values;
using HaAgent.Platform.Linux;

namespace HaAgent.Hosting.Tests.AgentProcess;

public class BoottimeTimeProviderTests
{
    [Fact]
    public void UsesClockBoottime()
    {
        var clock = BoottimeTimeProvider.Instance;
        var before = LinuxClock.Nanoseconds(LinuxClock.Boottime);
        var now = Instant.Now(clock);
        var after = LinuxClock.Nanoseconds(LinuxClock.Boottime);
        Assert.InRange(now.Ticks, before / 100, (after / 100) + 1);
        var uptime = double.Parse(
            File.ReadAllText("/proc/uptime").Split(' ')[0],
            System.Globalization.CultureInfo.InvariantCulture
        );
        Assert.InRange(uptime, (now.Ticks / 1e7) - 5, (Instant.Now(clock).Ticks / 1e7) + 5);
    }
}
