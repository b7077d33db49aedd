using System.Net;

namespace HaAgent.Rest.Http;

/// <summary>Log messages about the load and the failures of the HTTP server.</summary>
internal static partial class HttpLog
{
    [LoggerMessage(
        EventId = 5450,
        Level = LogLevel.Warning,
        Message = "The REST API is at its limit and is closing connections from {Client}, which has {Connections} of the {Total} open connections "
            + "(logged at most once a minute)"
    )]
    public static partial void Evicting(ILogger logger, IPAddress client, int connections, int total);

    [LoggerMessage(
        EventId = 5451,
        Level = LogLevel.Error,
        Message = "The REST API cannot accept connections on {Address}, and will retry: {Detail}"
    )]
    public static partial void AcceptFailed(ILogger logger, EndPoint address, string detail);

    [LoggerMessage(
        EventId = 5452,
        Level = LogLevel.Error,
        Message = "A REST request from {Client} failed unexpectedly and was answered with 500"
    )]
    public static partial void HandlerFailed(ILogger logger, Exception exception, IPAddress client);

    [LoggerMessage(
        EventId = 5453,
        Level = LogLevel.Warning,
        Message = "{Count} log messages of the REST API with event id {SuppressedId} were suppressed"
    )]
    public static partial void Suppressed(ILogger logger, long count, int suppressedId);
}
