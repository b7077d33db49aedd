using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Housekeeping;

/// <summary>Log messages about housekeeping tasks.</summary>
internal static partial class HousekeepingLog
{
    [LoggerMessage(EventId = 2040, Level = LogLevel.Warning, Message = "Housekeeping task \"{Task}\" failed: {Detail}")]
    public static partial void TaskFailed(ILogger logger, string task, string detail);
}
