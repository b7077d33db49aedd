using HaAgent.Model.Server;
using HaAgent.Runtime.Slots;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Slots;

public class SlotSpaceMonitorTests
{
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
