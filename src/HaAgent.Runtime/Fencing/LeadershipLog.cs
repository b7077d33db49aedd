using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Fencing;

/// <summary>Log messages about late lease renewals and fencing.</summary>
internal static partial class LeadershipLog
{
    [LoggerMessage(EventId = 1005, Level = LogLevel.Warning, Message = "The lease renewal was sent {Late:0.00} s late")]
    public static partial void LateRenewal(ILogger logger, double late);

    [LoggerMessage(
        EventId = 2011,
        Level = LogLevel.Warning,
        Message = "Fenced by {Mode} shutdown: no client backend was left after {Took:0.000} s"
    )]
    public static partial void Fenced(ILogger logger, string mode, double took);

    [LoggerMessage(
        EventId = 2012,
        Level = LogLevel.Error,
        Message = "PostgreSQL did not stop within {Took:0.000} s: killing its processes"
    )]
    public static partial void Killing(ILogger logger, double took);

    [LoggerMessage(
        EventId = 2703,
        Level = LogLevel.Warning,
        Message = "Fencing does not wait for a shutdown: killing the processes of PostgreSQL after {Took:0.000} s"
    )]
    public static partial void KillingAtOnce(ILogger logger, double took);

    [LoggerMessage(
        EventId = 2700,
        Level = LogLevel.Error,
        Message = "Fenced by SIGKILL: some processes are blocked in the kernel, but they can no longer acknowledge a commit"
    )]
    public static partial void KilledProcessesRemain(ILogger logger);
}
