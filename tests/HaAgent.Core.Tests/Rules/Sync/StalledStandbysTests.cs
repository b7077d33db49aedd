using HaAgent.Core.Node;
using HaAgent.Core.Rules.Sync;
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
    [InlineData(9, Kept)]
    [InlineData(10, Removed)]
    public void MakesNoFastExchange_WhenSubstituteCannotBePromoted(double seconds, string expected) =>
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

    [Theory]
    [InlineData(0, 9, Kept)]
    [InlineData(0, 10, Removed)]
    [InlineData(290, 1, Kept)]
    [InlineData(300, 1, Removed)]
    public void MakesOneFastExchangePerInterval(double secondsBetween, double seconds, string expected)
    {
        var node = CreatePrimaryAfterExchange().Advance(TimeSpan.FromSeconds(secondsBetween));

        Assert.Equal(expected, Stall(node, seconds, ("b", 5), ("c", 0)));
    }

    [Fact]
    public void CompletesExchange_WhenStandbyRecovers()
    {
        var node = CreatePrimary();
        Stall(node, seconds: 1, ("b", 5), ("c", 0));

        Assert.Equal("names 'c'", node.WriteSyncKey().Probe("b", ("b", 0), ("c", 0)));
    }

    [Fact]
    public void EndsExchange_WhenSubstituteFails()
    {
        var node = CreatePrimary();
        Stall(node, seconds: 1, ("b", 5), ("c", 0));
        Assert.Equal("/sync 0 of [b]", node.WriteSyncKey().Probe("b", ("b", 0)));

        Assert.Equal(Kept, Stall(node.WriteSyncKey(), seconds: 1, ("b", 5), ("c", 0)));
    }

    [Fact]
    public void ReturnsToRecoveredStandby_WhenSubstituteStallsBeforeItIsListed()
    {
        var node = CreatePrimary();
        Stall(node, seconds: 1, ("b", 5), ("c", 0));
        Assert.Equal("names 'c'", node.WriteSyncKey().Probe("b", ("b", 5), ("c", 0)));

        node.Probe("c", ("b", 0), ("c", 3));
        node.Probe("c", ("b", 0), ("c", 3));

        Assert.Equal("names 'b'", node.Advance(TimeSpan.FromSeconds(1)).Probe("c", ("b", 0), ("c", 3)));
    }

    [Fact]
    public void DoesNotWait_AfterClosedConnectionOrNoSyncTag()
    {
        Assert.Equal(Removed, CreatePrimaryAfterExchange().Probe("b", ("c", 0)));

        var node = CreatePrimaryAfterExchange().WithTags("b", tags => tags.WithNoSync());
        Assert.Equal(Removed, node.Probe("b", ("b", 0), ("c", 0)));
    }

    [Fact]
    public void DoesNotCountClosedConnection()
    {
        var node = CreatePrimary();
        node.Probe("b", ("c", 0));

        Assert.False(StalledStandbys.IsFastExchangeSpent(node.WriteSyncKey().View));
    }

    [Fact]
    public void DoesNotCountStalledStandby_WhenItHasNoSyncTag()
    {
        var node = CreatePrimary().WithTags("b", tags => tags.WithNoSync());
        Stall(node, seconds: 1, ("b", 5), ("c", 0));

        Assert.False(StalledStandbys.IsFastExchangeSpent(node.WriteSyncKey().View));
    }

    [Fact]
    public void DoesNotCountFirstChoiceOfNewLeader()
    {
        var node = CreatePrimary().WithSyncKey(2, "b", 0, "a");
        Assert.Equal(Removed, Stall(node, seconds: 1, ("b", 5), ("c", 0)));

        Assert.False(StalledStandbys.IsFastExchangeSpent(node.WriteSyncKey().View));
    }

    [Theory]
    [InlineData(false, 29, Kept)]
    [InlineData(false, 30, Removed)]
    [InlineData(true, 40, Kept)]
    public void KeepsSilentLastStandbyForTtl_UnlessStrict(bool isStrict, double seconds, string expected) =>
        Assert.Equal(expected, Stall(CreatePrimary(isStrict), seconds, ("b", 5)));

    /// <summary>Returns a primary that has just replaced <c>c</c> with <c>b</c>.</summary>
    private static SynchronousNode CreatePrimaryAfterExchange()
    {
        var node = SynchronousNode.Create(SyncMode.On).WithSyncKey(1, "a", 0, "c");
        node.HasWaitingCommits = true;
        node.Probe("c", ("b", 0), ("c", 5));
        Assert.Equal(Removed, node.Advance(TimeSpan.FromSeconds(1)).Probe("c", ("b", 0), ("c", 5)));
        node.WriteSyncKey().Probe("b", ("b", 0), ("c", 0));
        Assert.Equal("/sync 0 of [b]", node.Probe("b", ("b", 0), ("c", 0)));
        return node.WriteSyncKey();
    }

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
