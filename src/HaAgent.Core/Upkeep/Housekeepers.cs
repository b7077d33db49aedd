namespace HaAgent.Core.Upkeep;

/// <summary>The housekeeping components. They run independently, so that a slow one cannot delay the others.</summary>
internal sealed record Housekeepers(
    Announcer Callbacks,
    UpkeepRunner Runner,
    SyncKeeper SyncReplication,
    LogicalSlotKeeper LogicalSlots,
    NodeRecordKeeper NodeRecord
);
