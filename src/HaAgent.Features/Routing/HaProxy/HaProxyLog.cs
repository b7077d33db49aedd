namespace HaAgent.Features.Routing.HaProxy;

/// <summary>Log messages of the push (event IDs 7100 to 7199).</summary>
internal static partial class HaProxyLog
{
    [LoggerMessage(EventId = 7100, Level = LogLevel.Information, Message = "HAProxy at {Address} accepts pushes")]
    public static partial void PushReady(ILogger log, string address);

    [LoggerMessage(
        EventId = 7101,
        Level = LogLevel.Information,
        Message = "Marked the server {Backend}/{Server} {State} in HAProxy at {Address}"
    )]
    public static partial void Pushed(ILogger log, string backend, string server, string state, string address);

    [LoggerMessage(
        EventId = 7102,
        Level = LogLevel.Warning,
        Message = "Cannot push to HAProxy at {Address}, so it follows only its own checks: {Problem}"
    )]
    public static partial void PushFailed(ILogger log, string address, string problem);

    [LoggerMessage(
        EventId = 7103,
        Level = LogLevel.Error,
        Message = "The push to HAProxy at {Address} failed because of an internal error"
    )]
    public static partial void PushCrashed(ILogger log, string address, Exception exception);
}
