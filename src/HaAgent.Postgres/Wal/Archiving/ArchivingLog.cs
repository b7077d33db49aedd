using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres.Wal.Archiving;

/// <summary>Log events of the WAL that the agent archives itself.</summary>
internal static partial class ArchivingLog
{
    [LoggerMessage(
        EventId = 4950,
        Level = LogLevel.Warning,
        Message = "Keeping {Count} unarchived WAL file(s) in {Path} until they are archived"
    )]
    public static partial void Kept(ILogger logger, int count, string path);

    [LoggerMessage(EventId = 4951, Level = LogLevel.Information, Message = "Archived {File}")]
    public static partial void Archived(ILogger logger, string file);

    [LoggerMessage(
        EventId = 4952,
        Level = LogLevel.Warning,
        Message = "Could not archive the WAL in {Path}: {Problem}. It will be retried"
    )]
    public static partial void Failed(ILogger logger, string path, string problem);

    [LoggerMessage(
        EventId = 4953,
        Level = LogLevel.Information,
        Message = "Not archiving {File}, because a newer timeline has replaced it"
    )]
    public static partial void Diverged(ILogger logger, string file);

    [LoggerMessage(
        EventId = 4954,
        Level = LogLevel.Warning,
        Message = "Discarded {Count} unarchived WAL file(s) on request. If the archive lacks them, take a base backup"
    )]
    public static partial void Discarded(ILogger logger, int count);

    [LoggerMessage(
        EventId = 4957,
        Level = LogLevel.Warning,
        Message = "A restore may not reach timeline {Timeline} unless it sets recovery_target_timeline: {Problem}. The archive will be checked again"
    )]
    public static partial void TimelineMayBeUnreachable(ILogger logger, Timeline timeline, string problem);

    [LoggerMessage(
        EventId = 4958,
        Level = LogLevel.Warning,
        Message = "The archive lacks {File}, and the local copy is recycled, incomplete or damaged"
    )]
    public static partial void NotIntact(ILogger logger, string file);
}
