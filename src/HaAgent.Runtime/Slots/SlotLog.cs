using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Slots;

/// <summary>Log messages about replication slots.</summary>
internal static partial class SlotLog
{
    [LoggerMessage(
        EventId = 2090,
        Level = LogLevel.Warning,
        Message = "The logical replication slots do not match the slots setting, and the agent will retry: {Detail}"
    )]
    public static partial void SlotsOutOfSync(ILogger logger, string detail);

    [LoggerMessage(
        EventId = 2091,
        Level = LogLevel.Warning,
        Message = "The logical replication slot {Slot} was lost and has been recreated. "
            + "Its consumer has missed changes and must resynchronize its tables"
    )]
    public static partial void Recreated(ILogger logger, string slot);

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
        EventId = 2923,
        Level = LogLevel.Error,
        Message = "Dropped the idle replication slot {Slot} at {Position}, because {Cause}. "
            + "Its consumer must be initialized again"
    )]
    public static partial void ForeignSlotDropped(ILogger logger, string slot, Lsn position, string cause);

    [LoggerMessage(
        EventId = 2093,
        Level = LogLevel.Information,
        Message = "Logical slot {Slot} is safe to be used after a failover"
    )]
    public static partial void CopyVerified(ILogger logger, string slot);

    [LoggerMessage(
        EventId = 2094,
        Level = LogLevel.Warning,
        Message = "Logical replication slots that might be unsafe to use after promote: {{{Slots}}}"
    )]
    public static partial void MaybeUnsafe(ILogger logger, string slots);

    [LoggerMessage(
        EventId = 2092,
        Level = LogLevel.Error,
        Message = "Cannot create permanent logical slots whose names conflict with member slots: {Slots}. "
            + "Rename the logical slots in the slots setting"
    )]
    public static partial void NameConflict(ILogger logger, string slots);
}
