using HaAgent.Core.Node;
using HaAgent.Core.Rules.Election;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Runtime.Slots;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.LogicalSlotExamples;

namespace HaAgent.Core.Tests.Rules.Slots;

/// <summary>
/// Tests which of a replica's copies of logical slots count as usable after a promotion, and which slots count as lost.
/// </summary>
public class SlotCopiesTests
{
    private const int Pid = 4711;

    private readonly SlotCopyVerifier _verifier = new();

    [Fact]
    public void CopyIsNotUsable_WhileItLacksWal()
    {
        _verifier.Update(Pid, [Copy("cdc", 700)]);
        Assert.Empty(_verifier.Verify(new("", [new("cdc", 700, "")], 700), copies: []));
        Assert.Empty(_verifier.Usable);
    }

    [Fact]
    public void CopyIsUsableWithoutFeedback_WhilePrimarySlotProtectsCatalogRows()
    {
        _verifier.Update(Pid, [Copy("cdc", 700)]);
        Assert.Empty(_verifier.Verify(new("", [new("cdc", 700, "")], null), [Copy("cdc", 700)]));
        Assert.Equal(["cdc"], _verifier.Usable);
        Assert.Empty(_verifier.Verify(new("", [new("cdc", 705, "")], null), [Copy("cdc", 700)]));
        Assert.Empty(_verifier.Usable);
    }

    [Fact]
    public void CopyIsVerified_WhenAnIdleSlotLimitsFeedbackXmin()
    {
        SlotReading[] copies = [Copy("idle", 700), Copy("busy", 900)];
        _verifier.Update(Pid, copies);
        var leaderSlots = new LeaderSlots("", [new("idle", 700, ""), new("busy", 900, "")], 700);
        Assert.Equal(["idle", "busy"], _verifier.Verify(leaderSlots, copies));
    }

    [Fact]
    public void PublishesCopy_OnlyWhileItsVerificationIsValid()
    {
        static NodeView Replica(int verifiedPid, params SlotReading[] slots) =>
            Given
                .Replica()
                .WithSlots(slots)
                .WithState(state => state.Apply(new SlotCopiesVerified(verifiedPid, ["cdc"])));

        Assert.Equal(["cdc"], SlotCopies.GetUsableCopies(Replica(Pid, Slot)));
        Assert.Empty(SlotCopies.GetUsableCopies(Replica(Pid - 1, Slot)));
        Assert.Empty(SlotCopies.GetUsableCopies(Replica(Pid)));
        Assert.Empty(SlotCopies.GetUsableCopies(Replica(Pid, Slot with { IsLost = true })));
        Assert.Empty(
            SlotCopies.GetUsableCopies(Replica(Pid, Slot with { ConfirmedFlush = new(Given.DefaultLsn.Value + 1) }))
        );
    }

    [Fact]
    public void ReportsProblem_WhenWalOfCopyCannotBeFetched()
    {
        var replica = WithSlotCopies(Given.Replica(), b: false, c: false).WithSlots(Slot);
        Assert.Null(NodeProblem.Describe(replica));
        var failed = new SlotCopiesVerified(Pid, []) { Failed = ["cdc"] };
        var problem = NodeProblem.Describe(replica.WithState(state => state.Apply(failed)));
        Assert.StartsWith("the copy of the logical slot cdc is not usable", problem, StringComparison.Ordinal);
    }

    [Fact]
    public void KeepsThePositionInStatus_WhenThePrimaryLacksTheSlot()
    {
        NodeView view = Primary(b: false, c: false).WithSlots();
        Assert.Contains(new("cdc", Given.DefaultLsn), SlotPositions.GetPublished(view, view.Sql()!).ToList());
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
        Assert.Equal(["cdc"], RecreatedSlotReporter.FindUnrecorded(cluster, changes));

        var recorded = cluster with { RecreatedSlots = new RecreatedSlots([new("cdc", new("a"), "")], new(1)) };
        Assert.Empty(RecreatedSlotReporter.FindUnrecorded(recorded, changes));
    }

    private static SlotReading Copy(string name, uint catalogXmin) =>
        Slot with
        {
            Name = name,
            CatalogXmin = catalogXmin,
        };
}
