using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Upkeep;

namespace HaAgent.Core.Tests.Duties;

/// <summary>
/// PostgreSQL stops when the WAL disk is full, so the operator must be warned about a growing slot in time.
/// </summary>
public class A_slot_that_fills_the_disk
{
    private readonly SpaceWarning _warning = new();

    [Fact]
    public void Is_told_of_while_there_is_room_and_again_when_it_has_doubled()
    {
        Assert.False(_warning.IsDue("x", kept: 40, free: 60));
        Assert.True(_warning.IsDue("x", kept: 51, free: 49));
        Assert.False(_warning.IsDue("x", kept: 52, free: 48));
        Assert.False(_warning.IsDue("x", kept: 101, free: 40));
        Assert.True(_warning.IsDue("x", kept: 102, free: 40)); // the disk was enlarged
    }

    [Fact]
    public void Is_told_of_anew_after_its_reader_was_back()
    {
        Assert.True(_warning.IsDue("x", kept: 51, free: 49));
        Assert.False(_warning.IsDue("x", kept: 1, free: 99));
        Assert.True(_warning.IsDue("x", kept: 51, free: 49));
        Assert.True(_warning.IsDue("y", kept: 51, free: 49));
    }

    [Fact]
    public void Is_the_one_that_keeps_the_most()
    {
        var sql = new SqlReading.Answered
        {
            AskedAt = Given.Now,
            InRecovery = false,
            Flushed = new(500),
        };
        SlotReading Slot(string name, ulong restart) =>
            new(
                name,
                IsPhysical: true,
                Active: false,
                new(restart),
                default,
                HasXmin: false,
                null,
                null,
                IsLost: false
            );
        Assert.Null(SlotSpace.Worst(sql with { Slots = [Slot("lost", 0), Slot("ready", 500)] }));
        Assert.Equal(
            "far",
            SlotSpace.Worst(sql with { Slots = [Slot("near", 400), Slot("far", 100), Slot("lost", 0)] })?.Name
        );
    }
}
