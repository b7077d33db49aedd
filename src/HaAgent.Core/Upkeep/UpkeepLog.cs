using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Upkeep;

/// <summary>Log messages about housekeeping tasks.</summary>
internal static partial class UpkeepLog
{
    [LoggerMessage(EventId = 2040, Level = LogLevel.Warning, Message = "Housekeeping task \"{Task}\" failed: {Detail}")]
    public static partial void UpkeepFailed(ILogger logger, string task, string detail);
}
