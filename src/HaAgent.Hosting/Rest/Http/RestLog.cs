using System.Net;

namespace HaAgent.Hosting.Rest.Http;

/// <summary>Log messages of the REST API. Their event ids are between 5000 and 5999.</summary>
internal static partial class RestLog
{
    [LoggerMessage(
        EventId = 5011,
        Level = LogLevel.Warning,
        Message = "Failed to resolve {Item} of restapi.allowlist. That host is denied until the name resolves"
    )]
    public static partial void UnresolvedAllowlistItem(ILogger logger, string item);

    [LoggerMessage(
        EventId = 5020,
        Level = LogLevel.Warning,
        Message = "received failover request with leader specified - performing switchover instead"
    )]
    public static partial void FailoverWithLeader(ILogger logger);

    [LoggerMessage(
        EventId = 5021,
        Level = LogLevel.Information,
        Message = "{Method} /{Endpoint} from {Client}: {Code} {Text}"
    )]
    public static partial void ActionCompleted(
        ILogger logger,
        string method,
        string endpoint,
        string client,
        int code,
        string text
    );

    /// <summary>
    /// Logs a denied request. The message has its own event id, so that denied requests cannot exhaust the log rate
    /// limit of <see cref="ActionCompleted"/>.
    /// </summary>
    [LoggerMessage(
        EventId = 5454,
        Level = LogLevel.Information,
        Message = "{Method} /{Endpoint} from {Client}: {Code} {Text}"
    )]
    public static partial void AccessDenied(
        ILogger logger,
        string method,
        string endpoint,
        string client,
        int code,
        string text
    );

    [LoggerMessage(
        EventId = 5040,
        Level = LogLevel.Error,
        Message = "The REST API keeps listening on its previous address: {Reason}"
    )]
    public static partial void ListenChangeFailed(ILogger logger, string reason);

    [LoggerMessage(EventId = 5041, Level = LogLevel.Information, Message = "The REST API listens on {Addresses}")]
    public static partial void Listening(ILogger logger, string addresses);

    [LoggerMessage(
        EventId = 5960,
        Level = LogLevel.Warning,
        Message = "Failed login from {Client}: wrong user name or password"
    )]
    public static partial void LoginFailed(ILogger logger, IPAddress client);

    [LoggerMessage(
        EventId = 5961,
        Level = LogLevel.Warning,
        Message = "Refused the login of GET /config from {Client}: {Text}"
    )]
    public static partial void LoginRefused(ILogger logger, IPAddress? client, string text);
}
