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
        var filter = new RepeatFilter(TimeSpan.FromSeconds(30), clock);
        Assert.Equal(LogLevel.Warning, filter.GetLevel(LogLevel.Warning, "a", "refused"));
        Assert.Equal(LogLevel.Warning, filter.GetLevel(LogLevel.Warning, "b", "refused"));
        Assert.Equal(LogLevel.Debug, filter.GetLevel(LogLevel.Warning, "a", "refused"));
        Assert.Equal(LogLevel.Warning, filter.GetLevel(LogLevel.Warning, "a", "timed out"));
        clock.Run(TimeSpan.FromSeconds(30));
        Assert.Equal(LogLevel.Warning, filter.GetLevel(LogLevel.Warning, "b", "refused"));
    }

    [Fact]
    public void ProblemIsNewAgain_AfterItHasEnded()
    {
        var filter = new RepeatFilter();
        string?[] problems = ["full", "full", null, "full", "", "full", "full"];

        Assert.Equal([true, false, false, true, false, true, false], problems.Select(filter.IsNew));
        Assert.True(filter.Forget());
        Assert.False(filter.Forget());
    }

    [Fact]
    public void AlternatingMessagesAreFirstOnlyOnce_UntilCleared()
    {
        var filter = new RepeatFilter();
        string[] messages = ["a", "b", "a", "b"];

        Assert.Equal([true, true, false, false], messages.Select(filter.IsFirst));
        filter.Clear();
        Assert.True(filter.IsFirst("a"));
    }
}
