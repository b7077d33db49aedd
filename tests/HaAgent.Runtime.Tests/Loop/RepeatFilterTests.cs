using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Tests.Loop;

public class RepeatFilterTests
{
    [Fact]
    public void LowersRepeatsToDebug_UntilTextChangesOrIntervalPasses()
    {
        using var clock = new VirtualClock();
        var filter = new RepeatFilter(clock, LogLevel.Warning, TimeSpan.FromSeconds(30));
        Assert.Equal(LogLevel.Warning, filter.GetLevel("a", "refused"));
        Assert.Equal(LogLevel.Warning, filter.GetLevel("b", "refused"));
        Assert.Equal(LogLevel.Debug, filter.GetLevel("a", "refused"));
        Assert.Equal(LogLevel.Warning, filter.GetLevel("a", "timed out"));
        clock.Run(TimeSpan.FromSeconds(30));
        Assert.Equal(LogLevel.Warning, filter.GetLevel("b", "refused"));
    }
}
