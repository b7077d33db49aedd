using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Consul.Client;

/// <summary>Log messages of the Consul client (event IDs 3720 to 3759).</summary>
internal static partial class ConsulLog
{
    [LoggerMessage(
        EventId = 3723,
        Level = LogLevel.Error,
        Message = "Consul at {Address} rejects a request of this agent: {Cause}"
    )]
    public static partial void RequestRejected(ILogger log, string address, string cause);

    [LoggerMessage(
        EventId = 3730,
        Level = LogLevel.Information,
        Message = "Consul created session {Session} with a TTL of {Ttl} s"
    )]
    public static partial void SessionCreated(ILogger log, string session, double ttl);

    [LoggerMessage(
        EventId = 3731,
        Level = LogLevel.Warning,
        Message = "The Consul session {Session} of this node has expired or was destroyed; its last renewal was {Seconds:0.0} s ago"
    )]
    public static partial void SessionExpired(ILogger log, string session, double seconds);

    [LoggerMessage(
        EventId = 3732,
        Level = LogLevel.Warning,
        Message = "The Consul session {Session} of this node was destroyed before it could expire: an operator destroyed it, a snapshot was restored, or the Consul agent left the datacenter (to keep the session while the Consul agent restarts, set leave_on_terminate to false and skip_leave_on_interrupt to true in its configuration)"
    )]
    public static partial void SessionDestroyed(ILogger log, string session);

    [LoggerMessage(
        EventId = 3733,
        Level = LogLevel.Information,
        Message = "Moving the leader key from session {From} to {To}"
    )]
    public static partial void MovingLeaderKey(ILogger log, string from, string to);

    [LoggerMessage(
        EventId = 3734,
        Level = LogLevel.Warning,
        Message = "Another client has written '{Value}' into the leader key of this node; the node no longer renews the key's session, so that the key expires"
    )]
    public static partial void LeaderKeyEdited(ILogger log, string value);

    [LoggerMessage(
        EventId = 3740,
        Level = LogLevel.Information,
        Message = "The agent now uses the ACL token from the reloaded configuration"
    )]
    public static partial void NewTokenInUse(ILogger log);

    [LoggerMessage(
        EventId = 3741,
        Level = LogLevel.Warning,
        Message = "The ACL token from the reloaded configuration could not be verified ({Cause}); the previous token stays in use, and the check is repeated at the next reload or when Consul rejects that token"
    )]
    public static partial void NewTokenUnverified(ILogger log, string cause);
}
