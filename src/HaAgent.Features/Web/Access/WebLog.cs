using System.Net;

namespace HaAgent.Features.Web.Access;

/// <summary>Log messages of the web page.</summary>
internal static partial class WebLog
{
    [LoggerMessage(EventId = 7600, Level = LogLevel.Information, Message = "The web page is at {Urls}")]
    public static partial void Listening(ILogger logger, string urls);

    [LoggerMessage(
        EventId = 7601,
        Level = LogLevel.Error,
        Message = "The web page is not available on {Host}:{Port} (haagent.web.listen), and the agent keeps trying: {Problem}"
    )]
    public static partial void NotAvailable(ILogger logger, string host, int port, string problem);

    [LoggerMessage(
        EventId = 7602,
        Level = LogLevel.Warning,
        Message = "The web page refused a request from {Client} with status {Code}: {Text}"
    )]
    public static partial void AccessDenied(ILogger logger, IPAddress? client, int code, string text);

    [LoggerMessage(
        EventId = 7603,
        Level = LogLevel.Information,
        Message = "The web page received a {Action} request from {Operator}, and responds with status {Code}: {Text}"
    )]
    public static partial void ActionCompleted(ILogger logger, string action, string @operator, int code, string text);
}
