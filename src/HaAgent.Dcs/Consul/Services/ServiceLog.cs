using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Consul.Services;

/// <summary>Log messages of the service registration (event IDs 3760 to 3779).</summary>
internal static partial class ServiceLog
{
    [LoggerMessage(
        EventId = 3760,
        Level = LogLevel.Information,
        Message = "Registered the Consul service {Service} with the tags {Tags}; its check is {Status}"
    )]
    public static partial void Registered(ILogger log, string service, string tags, string status);

    [LoggerMessage(EventId = 3761, Level = LogLevel.Information, Message = "Deregistered the Consul service {Service}")]
    public static partial void Deregistered(ILogger log, string service);

    [LoggerMessage(
        EventId = 3762,
        Message = "Could not update the Consul service {Service}, so its DNS records may be outdated: {Error}"
    )]
    public static partial void UpdateFailed(ILogger log, LogLevel level, string service, string error);

    [LoggerMessage(
        EventId = 3763,
        Level = LogLevel.Information,
        Message = "The Consul service {Service} is up to date again"
    )]
    public static partial void Recovered(ILogger log, string service);

    [LoggerMessage(
        EventId = 3764,
        Level = LogLevel.Warning,
        Message = "Removed the service {Service} of the Consul node {Node} from the catalog, because it still had the tag {Tag}"
    )]
    public static partial void FormerLeaderRemoved(ILogger log, string service, string node, string tag);

    [LoggerMessage(
        EventId = 3765,
        Level = LogLevel.Warning,
        Message = "Consul's catalog does not list the service {Service} as it was registered. Check the log of the Consul agent, and that consul.token may read all nodes"
    )]
    public static partial void NotInCatalog(ILogger log, string service);
}
