namespace HaAgent.Hosting.Logging;

/// <summary>Log messages about the log itself. Event ids 62xx.</summary>
internal static partial class LoggingLog
{
    public const string Category = "HaAgent.Logging";

    [LoggerMessage(EventId = 6201, Level = LogLevel.Warning, Message = "QueueHandler has lost {Count} log records")]
    public static partial void RecordsLost(ILogger logger, long count);

    [LoggerMessage(
        EventId = 6202,
        Level = LogLevel.Error,
        Message = "The log cannot be written ({Problem}): logging to standard error instead. Free disk space, or correct log.dir and reload"
    )]
    public static partial void WriteFailed(ILogger logger, string problem);

    [LoggerMessage(EventId = 6203, Level = LogLevel.Warning, Message = "{Notice}")]
    public static partial void Notice(ILogger logger, string notice);
}
