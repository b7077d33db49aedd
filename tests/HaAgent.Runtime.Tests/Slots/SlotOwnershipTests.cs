using HaAgent.Core.Node;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Runtime.Slots;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Slots;

/// <summary>Tests that the agent drops the slots that it has managed, and spares those of other programs.</summary>
public class SlotOwnershipTests
{
    private static readonly PermanentSlot Reports = new("reports", "app", "pgoutput");

    /// <summary>This is also the state after a migration from Patroni, which leaves no node record.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void KeepsIdleSlots_ThatTheAgentHasNotManaged(bool isPrimary)
    {
        var given = Listing(isPrimary ? Given.Primary() : Given.Replica(), Reports);
        var node = Observe(given, Physical("barman"), Physical("lost") with { IsLost = true }, Logical("reader"));
        Assert.Empty(GetDrops(node));
    }

    /// <summary>After a recovery from a lost quorum, too, the DCS names neither the member nor its slot.</summary>
    [Fact]
    public void DropsSlots_WhoseMemberOrEntryHasGoneWhileTheAgentWasDown()
    {
        var given = Listing(Given.Primary(), new("old"), Reports, Reports with { Name = "cdc" });
        var node = Observe(given, Physical("barman"), Physical("c"), Physical("old"), Logical("cdc"));
        Assert.Empty(GetDrops(node));

        node.RestartAgent(meanwhile =>
            Listing(meanwhile, Reports)
                .WithCluster(c => c with { Members = [.. c.Members.Where(member => member.Name.Value != "c")] })
        );

        Assert.Equal(["cdc", "c", "old"], GetDrops(node));
    }

    [Fact]
    public void RemembersSlot_WhileTheServerIsDown()
    {
        var node = Observe(Listing(Given.Replica(), new PermanentSlot("old")), Physical("old"));
        node.StopAt(ObservedNode.StartLsn).Observe(given => Listing(given));
        Assert.Contains(new PermanentSlot("old"), node.Record.OwnSlots);
    }

    /// <summary>An operator may have dropped the slot, or the member may have been reinitialized.</summary>
    [Fact]
    public void KeepsSlot_WhoseNameIsReusedAfterItWasGone()
    {
        var node = Observe(Listing(Given.Primary(), new PermanentSlot("old")), Physical("old"));
        node.Observe(given => Listing(given).WithSlots()).Observe(given => given.WithSlots(Physical("old")));
        Assert.Empty(GetDrops(node));
    }

    [Fact]
    public void KeepsSlot_WhoseNameIsReusedBeforeTheNextProbe()
    {
        var node = Observe(Listing(Given.Primary(), new PermanentSlot("old")), Physical("old"));
        Assert.Equal(["old"], GetDrops(node.Observe(given => Listing(given))));

        node.Observe(given => given.WithState(state => state.Apply(new SlotsDropped(["old"]))));

        Assert.Empty(GetDrops(node));
    }

    [Fact]
    public void DoesNotChangeTheRecord_WhileTheSlotsStayTheSame()
    {
        var node = Observe(Listing(Given.Primary(), Reports), Physical("b"), Logical("reports"));
        Assert.Same(node.Record.OwnSlots, node.Observe(given => given).Record.OwnSlots);
    }

    [Fact]
    public void SparesProtectedSlots_EvenInAnEmergency()
    {
        var primary = Given
            .Primary()
            .WithSettings(s => s with { IgnoredSlots = [new("ignored")] })
            .WithSlots(
                Physical("barman"),
                Physical("ignored"),
                Physical("b"),
                Physical("active") with
                {
                    Active = true,
                },
                Logical("reader"),
                Logical("native") with
                {
                    IsFailover = true,
                },
                Logical("pg_16389_sync_16384_7312345678901234567")
            );

        Assert.Equal(["barman"], GetExpendable(primary));
        Assert.Equal(["reader", "barman"], GetExpendable(Listing(primary.Copy(), Reports)));
        Assert.Empty(GetExpendable(primary.Copy().Paused()));
        Assert.Empty(GetExpendable(primary.Copy().WithDcsUnavailable()));
        Assert.Empty(GetExpendable(primary.Copy().WithSettings(s => s with { UseSlots = false })));
    }

    [Theory]
    [InlineData(32, 33L, 0, null)]
    [InlineData(32, 31L, 0, "disk space")]
    [InlineData(32, null, 0, null)]
    [InlineData(8, 0L, 0, null)]
    [InlineData(8, 33L, 900_000_000, null)]
    [InlineData(8, null, 1_100_000_000, "wraparound")]
    public void FindsDanger_OnlyForDiskOrWraparound(int retainedMb, long? freeMb, int xminAge, string? expected)
    {
        var sql = Given.Primary().Build().Sql()!;
        var slot = Physical("barman") with
        {
            Restart = new(sql.Position.Value - ((ulong)retainedMb << 20)),
            XminAge = xminAge,
        };

        var danger = ForeignSlotDropper.FindDanger(sql, slot, freeMb is { } free ? new ByteCount(free << 20) : null);

        Assert.Equal(expected is null, danger is null);
        Assert.EndsWith(expected ?? "", danger ?? "", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(5, false, false)]
    [InlineData(20, false, true)]
    [InlineData(20, true, false)]
    public void ReportsIdleSlotOfPrimary_UnlessItIsIgnored(int seconds, bool isIgnored, bool expected)
    {
        var primary = Given.Primary().WithSettings(s => s with { IgnoredSlots = isIgnored ? [new("barman")] : [] });
        var view = TrackUse(TrackUse(primary, 0, Physical("barman")), seconds, Physical("barman"));
        Assert.Equal(expected, NodeProblem.Find(view).Any(f => f.Cause.Contains("barman", StringComparison.Ordinal)));
    }

    [Fact]
    public void PublishesLogicalSlotAsInUse_UntilItsConsumerHasBeenGoneForMinutes()
    {
        SlotReading[] idle =
        [
            Physical("barman"),
            Logical("idle"),
            Logical("polled"),
            Logical("reader"),
            Logical("reports"),
        ];
        var view = TrackUse(
            Listing(Given.Primary(), Reports),
            0,
            Physical("barman") with
            {
                Active = true,
            },
            Logical("idle") with
            {
                Active = true,
                ConfirmedFlush = Lsn.Unknown,
            }, // It is being created.
            Logical("polled") with
            {
                ConfirmedFlush = new(1),
            },
            Logical("reader") with
            {
                Active = true,
            },
            Logical("reports") with
            {
                Active = true,
            }
        );

        view = TrackUse(view, 60, idle);
        Assert.Equal(["polled", "reader"], GetInUse(view));
        Assert.Empty(GetInUse(TrackUse(view, 600, idle)));

        static IEnumerable<string> GetInUse(NodeView view) =>
            view.State.Housekeeping.UnmanagedSlots.GetLogicalSlotsInUse(view).Select(slot => slot.Name);
    }

    [Fact]
    public void KeepsLogicalSlotInUse_WhenTheAgentRestarts()
    {
        var polled = Logical("polled");
        PermanentSlot published = new(polled.Name, polled.Database, polled.Plugin);
        var restarted = Given
            .Primary()
            .WithCluster(c =>
                c with
                {
                    Members = c.Members.SetItem(0, c.Members[0] with { SlotsInUse = [published] }),
                }
            );

        var view = TrackUse(restarted, 0, polled, Logical("idle"));

        Assert.Equal([published], view.State.Housekeeping.UnmanagedSlots.GetLogicalSlotsInUse(view));
    }

    private static NodeView TrackUse(NodeView view, int seconds, params SlotReading[] slots)
    {
        var at = view.At + TimeSpan.FromSeconds(seconds);
        var sql = view.Sql()! with { QueriedAt = at, Slots = [.. slots] };
        view = view with { At = at, Postgres = view.Postgres with { Sql = sql } };
        return view with
        {
            State = view.State.Apply(new SlotUseObserved(view.State.Housekeeping.UnmanagedSlots.Observe(view))),
        };
    }

    private static Given Listing(Given given, params PermanentSlot[] slots) =>
        given.WithSettings(s => s with { PermanentSlots = [.. slots] });

    private static ObservedNode Observe(Given given, params SlotReading[] slots) => new(given.WithSlots(slots));

    private static IEnumerable<string> GetDrops(ObservedNode node) =>
        SlotPlanner
            .GetChanges(node.View, node.View.Sql()!, node.View.Cluster!)
            .OfType<SlotChange.Drop>()
            .Select(drop => drop.Name);

    private static IEnumerable<string> GetExpendable(NodeView view) =>
        SlotPlanner.GetExpendableForeignSlots(view).Select(slot => slot.Name);

    private static SlotReading Physical(string name) =>
        new(name, IsPhysical: true, Active: false, new(100), default, HasXmin: false, null, null, IsLost: false);

    private static SlotReading Logical(string name) =>
        Physical(name) with
        {
            IsPhysical = false,
            ConfirmedFlush = new(100),
            Database = "app",
            Plugin = "pgoutput",
        };
}
