using HaAgent.Core.Node;
using HaAgent.Model.Server;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Runtime.Slots;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Slots;

/// <summary>Tests what happens to a standby's slots that <c>slots</c> does not list.</summary>
public class UnmanagedSlotTests
{
    private static readonly SlotReading LeftOver = new(
        "cdc",
        false,
        false,
        new(90),
        new(100),
        false,
        "app",
        "p",
        false
    );

    [Theory]
    [InlineData(100, 5, true, false)]
    [InlineData(100, 20, true, true)]
    [InlineData(101, 300, false, false)]
    [InlineData(101, 900, true, false)]
    [InlineData(101, 3600, true, true)]
    public void ReportsAndThenDropsIdleSlot(ulong position, int seconds, bool isReported, bool isDropped) =>
        Assert.Equal((isReported, isDropped), Wait(Standby(LeftOver with { ConfirmedFlush = new(position) }), seconds));

    [Fact]
    public void OnlyReportsSlot_ThatAProgramHasCreatedOnTheStandby()
    {
        var standby = Standby(LeftOver with { ConfirmedFlush = new(101) })
            .With(view => view with { Postgres = view.Postgres with { ServerVersion = 160000 } });
        Assert.Equal((true, false), Wait(standby, 3600));
    }

    [Fact]
    public void OnlyReportsPhysicalSlot_OnFormerPrimary() =>
        Assert.Equal((true, false), Wait(Standby(LeftOver with { IsPhysical = true }), 3600));

    [Fact]
    public void KeepsSlot_WhenItsConsumerOnTheStandbyDisconnects() =>
        Assert.Equal((false, false), Wait(Standby(LeftOver with { Active = true }).WithSlots(LeftOver), 300));

    [Fact]
    public void DropsIdleSlot_BeforeItFillsTheDisk()
    {
        var standby = Standby(LeftOver with { Active = true }).WithSlots(LeftOver);
        Assert.True(Wait(standby.WithState(s => s.Apply(new SlotsMeasured("cdc"))), 20).IsDropped);
    }

    [Fact]
    public void OnlyReportsSlot_WhenIgnoredOrPaused()
    {
        Assert.Equal((true, false), Wait(Ignoring(Standby(LeftOver)), 3600));
        Assert.Equal((true, false), Wait(Standby(LeftOver).Paused(), 3600));
    }

    [Fact]
    public void KeepsSlot_WhileThisServerMayBecomePrimaryAgain()
    {
        var standby = Standby(LeftOver).WithLeader("b");
        Assert.Equal((false, false), Wait(standby, 3600));
        Assert.Equal(
            (false, false),
            Wait(standby.WithSettings(s => s with { PermanentSlots = [new("reports", "app", "p")] }), 3600)
        );
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void DropsFailoverSlot_UnlessItIsSynchronized(bool isSynchronized, bool expected) =>
        Assert.Equal(
            (expected, expected),
            Wait(Standby(LeftOver with { IsFailover = true, IsSynchronized = isSynchronized }), 20)
        );

    private static Given Ignoring(Given given) => given.WithSettings(s => s with { IgnoredSlots = [new("cdc")] });

    private static Given Standby(SlotReading slot) =>
        Given
            .Replica()
            .WithCluster(c => c with { History = [new(new(1), new(100), "", null, null)] })
            .WithSlots(slot)
            .With(Observe);

    private static NodeView Observe(NodeView view) =>
        view with
        {
            State = view.State.Apply(new SlotUseObserved(view.State.Housekeeping.UnmanagedSlots.Observe(view))),
        };

    private static (bool IsReported, bool IsDropped) Wait(NodeView view, int seconds)
    {
        var at = view.At + TimeSpan.FromSeconds(seconds);
        var sql = view.Sql()! with { QueriedAt = at };
        view = Observe(view with { At = at, Postgres = view.Postgres with { Sql = sql } });
        return (
            NodeProblem.Describe(view)?.Contains("cdc", StringComparison.Ordinal) == true,
            SlotPlanner.GetChanges(view, sql, view.Cluster!).Contains(new SlotChange.Drop("cdc"))
        );
    }
}
