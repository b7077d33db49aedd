using HaAgent.Core.Cluster;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Upkeep;
using static HaAgent.Core.Tests.Decisions.Examples.LogicalSlotExamples;

namespace HaAgent.Core.Tests.Duties;

/// <summary>Tests which copies of logical slots count as usable, and which slots count as lost.</summary>
public class SlotCopiesTests
{
    private const int Pid = 4711;

    private readonly SlotSafety _safety = new();

    [Fact]
    public void CopyIsNotUsable_WhileItLacksWal()
    {
        _safety.Looked(Pid, [Copy("cdc", 700)]);
        Assert.Empty(_safety.Compared(new("", [new("cdc", 700, "")], 700), copies: []));
        Assert.Empty(_safety.Usable);
    }

    [Fact]
    public void CopyIsUsableWithoutFeedback_WhileThePrimarysSlotProtectsItsCatalogRows()
    {
        _safety.Looked(Pid, [Copy("cdc", 700)]);
        Assert.Empty(_safety.Compared(new("", [new("cdc", 700, "")], null), [Copy("cdc", 700)]));
        Assert.Equal(["cdc"], _safety.Usable);
        Assert.Empty(_safety.Compared(new("", [new("cdc", 705, "")], null), [Copy("cdc", 700)]));
        Assert.Empty(_safety.Usable);
    }

    [Fact]
    public void CopyBecomesSafe_WhenAnIdleSlotHoldsTheFeedbackBack()
    {
        SlotReading[] copies = [Copy("idle", 700), Copy("busy", 900)];
        _safety.Looked(Pid, copies);
        var there = new LeaderSlots("", [new("idle", 700, ""), new("busy", 900, "")], 700);
        Assert.Equal(["idle", "busy"], _safety.Compared(there, copies));
    }

    [Fact]
    public void PublishesACopy_OnlyWhileItsVerificationHolds()
    {
        static NodeView Replica(int verifiedPid, params SlotReading[] slots) =>
            Given.Replica().Slots(slots).State(state => state.After(new SlotCopiesVerified(verifiedPid, ["cdc"])));

        Assert.Equal(["cdc"], SlotCopies.UsableHere(Replica(Pid, Slot)));
        Assert.Empty(SlotCopies.UsableHere(Replica(Pid - 1, Slot)));
        Assert.Empty(SlotCopies.UsableHere(Replica(Pid)));
        Assert.Empty(SlotCopies.UsableHere(Replica(Pid, Slot with { IsLost = true })));
        Assert.Empty(SlotCopies.UsableHere(Replica(Pid, Slot with { ConfirmedFlush = new(Given.Here.Value + 1) })));
    }

    [Fact]
    public void ReportsTrouble_WhenTheWalOfACopyCannotBeFetched()
    {
        var replica = WithCopies(Given.Replica(), b: false, c: false).Slots(Slot);
        Assert.Null(Trouble.Of(replica));
        var failed = new SlotCopiesVerified(Pid, []) { Failed = ["cdc"] };
        var trouble = Trouble.Of(replica.State(state => state.After(failed)));
        Assert.StartsWith("the copy of the logical slot cdc is not usable", trouble, StringComparison.Ordinal);
    }

    [Fact]
    public void KeepsThePositionInStatus_WhenThePrimaryLacksTheSlot()
    {
        NodeView view = Primary(b: false, c: false).Slots();
        Assert.Contains(new("cdc", Given.Here), SlotPositions.ToPublish(view, view.Sql()!).ToList());
    }

    [Fact]
    public void RecordsALoss_OnlyForASlotThatExistedBefore()
    {
        var cluster = Primary(b: false, c: false).Build().Cluster!;
        SlotChange[] changes =
        [
            new SlotChange.CreateLogical("cdc", "app", "pgoutput"),
            new SlotChange.CreateLogical("new", "app", "pgoutput"),
        ];
        Assert.Equal(["cdc"], RecreatedSlotReporter.Unrecorded(cluster, changes));

        var recorded = cluster with { RecreatedSlots = new RecreatedSlots([new("cdc", new("a"), "")], new(1)) };
        Assert.Empty(RecreatedSlotReporter.Unrecorded(recorded, changes));
    }

    private static SlotReading Copy(string name, uint catalogXmin) =>
        Slot with
        {
            Name = name,
            CatalogXmin = catalogXmin,
        };
}
