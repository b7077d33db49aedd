namespace HaAgent.Hosting.Guarding;

/// <summary>
/// Log messages about the watchdog device and the lease guard, the process that stops PostgreSQL if the agent does not
/// renew its lease. Event ids 61xx.
/// </summary>
internal static partial class GuardLog
{
    [LoggerMessage(
        EventId = 6101,
        Level = LogLevel.Information,
        Message = "Lease guard started (pid {Pid}, in {Took:0.00} s)"
    )]
    public static partial void Started(ILogger logger, int pid, double took);

    [LoggerMessage(
        EventId = 6102,
        Level = LogLevel.Information,
        Message = "Adopted the lease guard of the previous agent (pid {Pid})"
    )]
    public static partial void Adopted(ILogger logger, int pid);

    [LoggerMessage(
        EventId = 6103,
        Level = LogLevel.Error,
        Message = "Lease guard exited (pid {Pid}): starting another one"
    )]
    public static partial void Exited(ILogger logger, int pid);

    [LoggerMessage(
        EventId = 6104,
        Level = LogLevel.Error,
        Message = "Lease guard has not polled its deadline for {Limit:0.#} s (pid {Pid}): replacing it"
    )]
    public static partial void Hung(ILogger logger, int pid, double limit);

    [LoggerMessage(
        EventId = 6105,
        Level = LogLevel.Error,
        Message = "Lease guard was not ready within {Took:0.#} s: retrying"
    )]
    public static partial void StartTimedOut(ILogger logger, double took);

    [LoggerMessage(
        EventId = 6108,
        Level = LogLevel.Warning,
        Message = "Terminated another lease guard of this data directory (pid {Pid}): it monitored an obsolete deadline record"
    )]
    public static partial void OtherGuardTerminated(ILogger logger, int pid);

    [LoggerMessage(EventId = 6106, Level = LogLevel.Error, Message = "Lease guard could not be started: {Problem}")]
    public static partial void StartFailed(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 6109,
        Level = LogLevel.Information,
        Message = "Watchdog {Device} is active: it resets this host before the lease expires, unless this agent sends keepalives"
    )]
    public static partial void WatchdogActivated(ILogger logger, string device);

    [LoggerMessage(EventId = 6110, Level = LogLevel.Information, Message = "Watchdog {Device} is stopped")]
    public static partial void WatchdogStopped(ILogger logger, string device);

    [LoggerMessage(
        EventId = 6111,
        Level = LogLevel.Error,
        Message = "Watchdog {Device} cannot be stopped, and will reset this host: {Problem}"
    )]
    public static partial void WatchdogStopFailed(ILogger logger, string device, string problem);

    [LoggerMessage(
        EventId = 6112,
        Level = LogLevel.Warning,
        Message = "Watchdog device is not usable: {Problem}. This node will not lead, because watchdog.mode is 'required'. Fix the problem, then reload the agent"
    )]
    public static partial void RequiredWatchdogUnusable(ILogger logger, string problem);

    [LoggerMessage(EventId = 6113, Level = LogLevel.Debug, Message = "No watchdog is used: {Problem}")]
    public static partial void WatchdogNotUsed(ILogger logger, string problem);
}
