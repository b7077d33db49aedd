using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Runtime.Context;

namespace HaAgent.Runtime.Slots;

/// <summary>Starts the work on replication slots that runs independently of the housekeeping tasks.</summary>
internal sealed class SlotMaintenance
{
    private readonly SlotSpaceMonitor _spaceMonitor;
    private readonly ForeignSlotDropper _foreignSlots;
    private readonly RecreatedSlotReporter _recreatedSlots;
    private readonly LogicalSlotManager _logicalSlots;

    public SlotMaintenance(IDcs dcs, IPostgresServer postgres, LoopServices loop)
    {
        _spaceMonitor = new SlotSpaceMonitor(postgres, loop);
        _foreignSlots = new ForeignSlotDropper(postgres, loop);
        _recreatedSlots = new RecreatedSlotReporter(dcs, loop.Logger);
        _logicalSlots = new LogicalSlotManager(postgres, _recreatedSlots, loop);
    }

    /// <summary>Starts the work that is due, and returns without waiting for it.</summary>
    public void Start(NodeView view)
    {
        _spaceMonitor.Start(view);
        _foreignSlots.Start(view);
        _recreatedSlots.Remind(view);
        _logicalSlots.Start(view);
    }
}
