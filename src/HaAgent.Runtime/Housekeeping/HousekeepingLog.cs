using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>Log messages about housekeeping tasks.</summary>
internal static partial class HousekeepingLog
{
    [LoggerMessage(EventId = 2040, Message = "Housekeeping task \"{Task}\" failed and will be retried: {Detail}")]
    public static partial void TaskFailed(ILogger logger, LogLevel level, string task, string detail);
}
