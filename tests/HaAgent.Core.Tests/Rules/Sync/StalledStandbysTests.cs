using HaAgent.Core.Node;
using HaAgent.Model.Settings;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Sync;

/// <summary>Tests when a primary gives up its synchronous standby <c>b</c>. The numbers are lags in bytes.</summary>
public class StalledStandbysTests
{
    private const string Kept = "nothing";
    private const string Removed = "/sync 0 of []";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ReplacesStandby_WhenAnotherIsAhead(bool isStrict)
    {
        var node = CreatePrimary(isStrict);
        Assert.Equal(Removed, Stall(node, seconds: 0.5, ("b", 5), ("c", 0)));
        Assert.Equal("names 'c'", node.WithSyncKey(2, "a").Probe("b", ("b", 5), ("c", 0)));
    }

    [Theory]
    [InlineData(5, Kept)]
    [InlineData(6.5, Removed)]
    public void WaitsAsWithoutSubstitute_WhenThatCannotBePromoted(double seconds, string expected) =>
        Assert.Equal(expected, Stall(CreatePrimary().WithNoFailoverTag("c"), seconds, ("b", 5), ("c", 0)));

    [Fact]
    public void KeepsAStoppingStandby_WhileTheLeaderStopsToo()
    {
        var node = CreatePrimary().WithTags("b", tags => tags.WithNoSync());
        Assert.Equal(Removed, node.Probe("b", ("b", 0)));

        node.Apply(new ShutdownStarted());

        Assert.Equal(Kept, node.Probe("b", ("b", 0)));
        Assert.Equal(Removed, node.Probe("b"));
    }

    [Fact]
    public void DoesNotCountIdleTime() =>
        Assert.Equal(Kept, CreatePrimary().Advance(TimeSpan.FromSeconds(9)).Probe("b", ("b", 5), ("c", 0)));

    [Fact]
    public void KeepsStandby_WhileNoCommitWaits()
    {
        var node = CreatePrimary();
        node.HasWaitingCommits = false;
        Assert.Equal(Kept, Stall(node, seconds: 5, ("b", 5), ("c", 0)));
    }

    [Fact]
    public void KeepsStandby_WhileItAdvances()
    {
        var node = CreatePrimary();
        for (var lag = 20UL; lag > 0; lag--)
        {
            Assert.Equal(Kept, Stall(node, seconds: 0.2, ("b", lag), ("c", 0)));
        }
    }

    [Fact]
    public void KeepsStandby_WhenSubstituteHasStalledToo() =>
        Assert.Equal(Kept, Stall(CreatePrimary(), seconds: 5, ("b", 5), ("c", 3)));

    [Fact]
    public void KeepsStandby_WhenOnlyAnotherClientIsAhead()
    {
        var node = CreatePrimary();
        Stall(node, seconds: 1, ("b", 5), ("c", 9), ("pg_receivewal", 0));
        Assert.Equal(Kept, node.Probe("b", ("b", 5), ("c", 8), ("pg_receivewal", 0)));
    }

    [Fact]
    public void KeepsStandby_WhenSubstituteAdvancesButLags()
    {
        var node = CreatePrimary();
        node.Probe("b", ("b", 9), ("c", 8));

        Assert.Equal(Kept, node.Advance(TimeSpan.FromSeconds(1)).Probe("b", ("b", 9), ("c", 7)));
    }

    [Fact]
    public void ReturnsToStandby_WhenItCatchesUpBeforeItsSubstitute()
    {
        var node = CreatePrimary();
        Stall(node, seconds: 1, ("b", 9), ("c", 0));
        node.WithSyncKey(2, "a").Probe("c", ("b", 9), ("c", 8));

        Assert.Equal("names 'b'", node.Advance(TimeSpan.FromSeconds(1)).Probe("c", ("b", 0), ("c", 7)));
    }

    [Fact]
    public void BacksOff_WhenStandbyWasOnlySlow()
    {
        var node = CreatePrimary();
        Assert.Equal(Removed, Stall(node, seconds: 1, ("b", 9), ("c", 0)));
        Assert.Equal(Kept, Stall(node, seconds: 1, ("b", 8), ("c", 0)));
        Assert.Equal(Removed, Stall(node, seconds: 3, ("b", 7), ("c", 0)));
        Assert.Equal(Kept, Stall(node, seconds: 3, ("b", 6), ("c", 0)));
    }

    [Theory]
    [InlineData(false, 6, Kept)]
    [InlineData(false, 6.5, Removed)]
    [InlineData(true, 15, Kept)]
    public void GivesUpLastStandbyWithinLoopWait_UnlessStrict(bool isStrict, double seconds, string expected) =>
        Assert.Equal(expected, Stall(CreatePrimary(isStrict), seconds, ("b", 5)));

    private static SynchronousNode CreatePrimary(bool isStrict = false)
    {
        var node = SynchronousNode.Create(SyncMode.On, isStrict).WithSyncKey(1, "a", 0, "b");
        node.Probe("b", ("b", 0), ("c", 0));
        node.HasWaitingCommits = true;
        return node;
    }

    private static string Stall(SynchronousNode node, double seconds, params (string Name, ulong Behind)[] standbys)
    {
        node.Probe("b", standbys);
        return node.Advance(TimeSpan.FromSeconds(seconds)).Probe("b", standbys);
    }
}
