using HaAgent.Model.Server;
using HaAgent.Runtime.Slots;

namespace HaAgent.Core.Tests.Housekeeping;

/// <summary>
/// Tests the warning about a slot that retains too much WAL. The warning must come in time, because PostgreSQL stops
/// when the WAL disk is full.
/// </summary>
public class SlotSpaceMonitorTests
{
    private readonly SlotSpaceWarning _warning = new();

    [Fact]
    public void Warns_WhenRetainedWalExceedsFreeSpaceOrDoubles()
    {
        Assert.False(_warning.IsDue("x", retained: 40, free: 60));
        Assert.True(_warning.IsDue("x", retained: 51, free: 49));
        Assert.False(_warning.IsDue("x", retained: 52, free: 48));
        Assert.False(_warning.IsDue("x", retained: 101, free: 40));
        Assert.True(_warning.IsDue("x", retained: 102, free: 40)); // the disk was enlarged
    }

    [Fact]
    public void WarnsAgain_AfterConsumerHadCaughtUp()
    {
        Assert.True(_warning.IsDue("x", retained: 51, free: 49));
        Assert.False(_warning.IsDue("x", retained: 1, free: 99));
        Assert.True(_warning.IsDue("x", retained: 51, free: 49));
        Assert.True(_warning.IsDue("y", retained: 51, free: 49));
    }

    [Fact]
    public void FindsSlotThatRetainsMostWal()
    {
        var sql = new SqlReading.Answered
        {
            QueriedAt = Given.Now,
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
        Assert.Null(SlotSpaceMonitor.FindLargest(sql with { Slots = [Slot("lost", 0), Slot("ready", 500)] }));
        Assert.Equal(
            "far",
            SlotSpaceMonitor
                .FindLargest(sql with { Slots = [Slot("near", 400), Slot("far", 100), Slot("lost", 0)] })
                ?.Name
        );
    }
}
