using HaAgent.Core.Server;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Leadership;

/// <summary>Log messages about late lease renewals and fencing.</summary>
internal static partial class LeadershipLog
{
    [LoggerMessage(EventId = 1005, Level = LogLevel.Warning, Message = "The lease renewal was sent {Late} late")]
    public static partial void LateRenewal(ILogger logger, TimeSpan late);

    [LoggerMessage(
        EventId = 2011,
        Level = LogLevel.Warning,
        Message = "Fenced by a {Mode} stop: no client backend was left after {Took}"
    )]
    public static partial void Fenced(ILogger logger, StopMode mode, TimeSpan took);

    [LoggerMessage(
        EventId = 2012,
        Level = LogLevel.Error,
        Message = "PostgreSQL did not stop within {Took}: killing its processes"
    )]
    public static partial void Killing(ILogger logger, TimeSpan took);
}
