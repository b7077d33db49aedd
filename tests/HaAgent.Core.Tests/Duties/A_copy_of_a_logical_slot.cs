using HaAgent.Core.Server;
using HaAgent.Core.Upkeep;

namespace HaAgent.Core.Tests.Duties;

/// <summary>
/// A copy of a logical slot is safe if the replica has all catalog rows needed to decode from its position.
/// </summary>
public class A_copy_of_a_logical_slot
{
    private const int Pid = 4711;

    private readonly SlotSafety _safety = new();

    [Fact]
    public void Is_safe_when_the_primary_keeps_for_this_server_what_the_copy_needs()
    {
        _safety.Looked(Pid, [Copy(catalogXmin: 700)]);

        // No feedback has reached the primary yet.
        Assert.Empty(_safety.Compared(There(needs: 700, promised: null), [Copy(700)]));

        // Rows that the copy needs may already have been vacuumed.
        Assert.Empty(_safety.Compared(There(needs: 705, promised: 710), [Copy(700)]));
        Assert.True(_safety.IsOpen);

        // The subscriber has advanced past those rows.
        Assert.Equal(["reports"], _safety.Compared(There(needs: 712, promised: 710), [Copy(710)]));
        Assert.False(_safety.IsOpen);
        Assert.Equal("", _safety.Promoted());
    }

    /// <summary>The reference is the <c>catalog_xmin</c> of the primary's slot at the first comparison.</summary>
    [Fact]
    public void Is_not_safe_while_the_primarys_promise_is_older_than_its_own_slot_was()
    {
        _safety.Looked(Pid, [Copy(700)]);
        Assert.Empty(_safety.Compared(There(needs: 700, promised: 690), [Copy(700)]));
        Assert.Equal("reports", _safety.Promoted());
        Assert.Equal("", _safety.Promoted());
    }

    [Fact]
    public void Is_looked_at_anew_after_each_start_of_the_server()
    {
        _safety.Looked(Pid, [Copy(700)]);
        Assert.Equal(["reports"], _safety.Compared(There(700, 700), [Copy(700)]));
        _safety.Looked(Pid, [Copy(700)]);
        Assert.False(_safety.IsOpen);
        _safety.Looked(Pid + 1, [Copy(700)]);
        Assert.True(_safety.IsOpen);
    }

    [Fact]
    public void Is_compared_by_numbers_that_begin_anew_after_the_last()
    {
        _safety.Looked(Pid, [Copy(5)]);
        Assert.Equal(["reports"], _safety.Compared(There(uint.MaxValue - 5, 4), [Copy(5)]));
    }

    private static SlotReading Copy(uint catalogXmin) =>
        new(
            "reports",
            IsPhysical: false,
            Active: false,
            new(1),
            new(1),
            HasXmin: false,
            "app",
            "pgoutput",
            IsLost: false
        )
        {
            CatalogXmin = catalogXmin,
        };

    private static LeaderSlots There(uint needs, uint? promised) => new("", [new("reports", needs, "")], promised);
}
