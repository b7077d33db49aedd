using System.Net;

namespace HaAgent.Hosting.Rest.Http;

/// <summary>Log messages about the load and the failures of the HTTP server.</summary>
internal static partial class HttpLog
{
    [LoggerMessage(
        EventId = 5450,
        Level = LogLevel.Warning,
        Message = "The {Server} is at its limit and is closing connections from {Client}, which has {Connections} of the {Total} open connections "
            + "(logged at most once a minute)"
    )]
    public static partial void Evicting(ILogger logger, string server, IPAddress client, int connections, int total);

    [LoggerMessage(
        EventId = 5451,
        Level = LogLevel.Error,
        Message = "The {Server} cannot accept connections on {Address}, and will retry: {Detail}"
    )]
    public static partial void AcceptFailed(ILogger logger, string server, EndPoint address, string detail);
}
