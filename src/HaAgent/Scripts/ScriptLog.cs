namespace HaAgent.Scripts;

/// <summary>What became of the operator's scripts. 41xx. Never a command's words: they may hold secrets.</summary>
internal static partial class ScriptLog
{
    [LoggerMessage(EventId = 4101, Level = LogLevel.Information, Message = "{Script} begins")]
    public static partial void Begins(ILogger logger, string script);

    [LoggerMessage(EventId = 4102, Level = LogLevel.Information, Message = "{Script} was done after {Took}")]
    public static partial void Done(ILogger logger, string script, TimeSpan took);

    [LoggerMessage(EventId = 4103, Level = LogLevel.Warning, Message = "{Script} failed after {Took}: {Detail}")]
    public static partial void Failed(ILogger logger, string script, TimeSpan took, string detail);

    [LoggerMessage(
        EventId = 4104,
        Level = LogLevel.Error,
        Message = "{Script} was killed and is still there (pid {Pid}): it may hang in the kernel, or be another user's. "
            + "End it by hand: until then neither it nor a callback behind it is run"
    )]
    public static partial void CannotBeKilled(ILogger logger, string script, int pid);

    [LoggerMessage(
        EventId = 4105,
        Level = LogLevel.Warning,
        Message = "{Callback} is not told any more: it was over before its turn came"
    )]
    public static partial void IsOver(ILogger logger, string callback);

    [LoggerMessage(
        EventId = 4106,
        Level = LogLevel.Warning,
        Message = "The agent ends without having told: {Callbacks}. What runs by now runs on"
    )]
    public static partial void LeftUntold(ILogger logger, string callbacks);

    [LoggerMessage(EventId = 4108, Level = LogLevel.Information, Message = "{Script} was called off and killed")]
    public static partial void CalledOff(ILogger logger, string script);

    [LoggerMessage(
        EventId = 4107,
        Level = LogLevel.Warning,
        Message = "{Script}: not all of its processes could be killed: {Problem}"
    )]
    public static partial void NotAllKilled(ILogger logger, string script, string problem);
}
