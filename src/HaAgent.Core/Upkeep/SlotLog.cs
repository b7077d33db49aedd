using HaAgent.Core.Model;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Upkeep;

/// <summary>Log lines about the replication slots that an operator has asked for.</summary>
internal static partial class SlotLog
{
    /// <summary>Once, however long it stays so.</summary>
    [LoggerMessage(
        EventId = 2090,
        Level = LogLevel.Warning,
        Message = "Logical replication slots are not as slots asks for, and are tried again: {Detail}"
    )]
    public static partial void NotAsWanted(ILogger logger, string detail);

    [LoggerMessage(
        EventId = 2091,
        Level = LogLevel.Warning,
        Message = "The logical replication slot {Slot} was lost and is made anew. Its subscriber has missed changes: copy its tables again"
    )]
    public static partial void MadeAnew(ILogger logger, string slot);

    [LoggerMessage(
        EventId = 2920,
        Level = LogLevel.Warning,
        Message = "The logical slot {Slot} had to be recreated on {Member} at {At}, "
            + "and its consumer may have missed changes. "
            + "Resynchronize the consumer, then run haagentctl acknowledge-slot"
    )]
    public static partial void LossUnacknowledged(ILogger logger, string slot, NodeName member, string at);

    [LoggerMessage(
        EventId = 2921,
        Level = LogLevel.Information,
        Message = "The logical slot {Slot} is no longer reported as recreated"
    )]
    public static partial void LossCleared(ILogger logger, string slot);

    [LoggerMessage(
        EventId = 2095,
        Level = LogLevel.Warning,
        Message = "The replication slot {Slot} keeps {Kept} MB of WAL for its reader, and {Free} MB are free on that disk. When it is full PostgreSQL ends. Let the reader go on, or drop the slot"
    )]
    public static partial void KeepsMuch(ILogger logger, string slot, long kept, long free);

    [LoggerMessage(
        EventId = 2093,
        Level = LogLevel.Information,
        Message = "Logical slot {Slot} is safe to be used after a failover"
    )]
    public static partial void IsSafe(ILogger logger, string slot);

    [LoggerMessage(
        EventId = 2094,
        Level = LogLevel.Warning,
        Message = "Logical replication slots that might be unsafe to use after promote: {{{Slots}}}"
    )]
    public static partial void MaybeUnsafe(ILogger logger, string slots);

    [LoggerMessage(
        EventId = 2092,
        Level = LogLevel.Error,
        Message = "Permanent logical replication slots are named like the slots of members, and are not made: {Slots}. Choose other names under slots"
    )]
    public static partial void NameIsTaken(ILogger logger, string slots);
}
