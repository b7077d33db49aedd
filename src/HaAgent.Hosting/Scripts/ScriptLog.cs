namespace HaAgent.Hosting.Scripts;

/// <summary>
/// Log messages about operator scripts. Event ids 41xx. Command lines are never logged, because they may contain
/// secrets.
/// </summary>
internal static partial class ScriptLog
{
    [LoggerMessage(EventId = 4101, Level = LogLevel.Information, Message = "{Script} started")]
    public static partial void Started(ILogger logger, string script);

    [LoggerMessage(EventId = 4102, Level = LogLevel.Information, Message = "{Script} succeeded after {Took:0.00} s")]
    public static partial void Succeeded(ILogger logger, string script, double took);

    [LoggerMessage(EventId = 4103, Level = LogLevel.Warning, Message = "{Script} failed after {Took:0.00} s: {Detail}")]
    public static partial void Failed(ILogger logger, string script, double took, string detail);

    [LoggerMessage(
        EventId = 4104,
        Level = LogLevel.Error,
        Message = "{Script} was killed but has not exited (pid {Pid}): it may hang in the kernel or belong to another user. Terminate it by hand; until then, neither this script nor later callbacks can run"
    )]
    public static partial void CannotBeKilled(ILogger logger, string script, int pid);

    [LoggerMessage(
        EventId = 4105,
        Level = LogLevel.Warning,
        Message = "{Callback} was skipped: the state or role of PostgreSQL changed before it could run"
    )]
    public static partial void CallbackObsolete(ILogger logger, string callback);

    [LoggerMessage(
        EventId = 4106,
        Level = LogLevel.Warning,
        Message = "The agent is exiting without running these callbacks: {Callbacks}. A callback that has already started keeps running"
    )]
    public static partial void CallbacksDiscarded(ILogger logger, string callbacks);

    [LoggerMessage(EventId = 4108, Level = LogLevel.Information, Message = "{Script} was canceled and killed")]
    public static partial void Canceled(ILogger logger, string script);

    [LoggerMessage(
        EventId = 4107,
        Level = LogLevel.Warning,
        Message = "{Script}: not all of its processes could be killed: {Problem}"
    )]
    public static partial void NotAllKilled(ILogger logger, string script, string problem);
}
