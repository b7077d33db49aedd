namespace HaAgent.Core.Housekeeping;

/// <summary>The housekeeping components. They run independently, so that a slow one cannot delay the others.</summary>
internal sealed record Housekeepers(
    CallbackDispatcher Callbacks,
    HousekeepingRunner Runner,
    SyncReplicationManager SyncReplication,
    LogicalSlotManager LogicalSlots,
    NodeRecordSaver NodeRecord
);
