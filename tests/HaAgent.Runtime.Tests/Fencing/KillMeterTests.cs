using HaAgent.Model.Values;
using HaAgent.Runtime.Fencing;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Fencing;

public class KillMeterTests
{
    [Theory]
    [InlineData(0, 5, 3)]
    [InlineData(2, 5, 2)]
    [InlineData(1, 3, 0)]
    [InlineData(4, 5, 1)]
    public void ExcludesOnlyTimeOfKill(int start, int end, int expected)
    {
        using var clock = new VirtualClock();
        var origin = Instant.Now(clock);
        var meter = new KillMeter();
        clock.Stall(TimeSpan.FromSeconds(1));
        meter.Measure(() => clock.Stall(TimeSpan.FromSeconds(2)), clock);
        Assert.Equal(
            TimeSpan.FromSeconds(expected),
            meter.GetTimeOutsideKill(origin + TimeSpan.FromSeconds(start), origin + TimeSpan.FromSeconds(end))
        );
    }
}
