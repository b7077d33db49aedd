using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd.Client;

/// <summary>Log messages of the etcd client (event IDs 3100 to 3199; authentication: 3220 to 3229 and 3260).</summary>
internal static partial class DcsLog
{
    [LoggerMessage(
        EventId = 3100,
        Level = LogLevel.Debug,
        Message = "Switching from etcd endpoint {Endpoint} to {Next}: {Status}"
    )]
    public static partial void EndpointSwitched(ILogger log, string endpoint, string next, string status);

    [LoggerMessage(
        EventId = 3101,
        Level = LogLevel.Debug,
        Message = "Watching {Prefix} at {Endpoint} from revision {Revision}"
    )]
    public static partial void WatchStarted(ILogger log, string prefix, string endpoint, long revision);

    [LoggerMessage(
        EventId = 3102,
        Level = LogLevel.Debug,
        Message = "The watch on {Prefix} at {Endpoint} ended: {Status}"
    )]
    public static partial void WatchEnded(ILogger log, string prefix, string endpoint, string status);

    [LoggerMessage(EventId = 3123, Level = LogLevel.Warning, Message = "etcd has rejected a write of {Key}: {Reason}")]
    public static partial void WriteTooLarge(ILogger log, string key, string reason);

    [LoggerMessage(
        EventId = 3110,
        Level = LogLevel.Information,
        Message = "etcd granted lease {Lease:x} with a TTL of {Ttl} s"
    )]
    public static partial void LeaseGranted(ILogger log, long lease, double ttl);

    [LoggerMessage(
        EventId = 3111,
        Level = LogLevel.Warning,
        Message = "The etcd lease {Lease:x} of this node has expired or was revoked"
    )]
    public static partial void LeaseNotFound(ILogger log, long lease);

    [LoggerMessage(
        EventId = 3112,
        Level = LogLevel.Information,
        Message = "Moving the leader key from lease {From:x} to {To:x}"
    )]
    public static partial void MovingLeaderKey(ILogger log, long from, long to);

    [LoggerMessage(EventId = 3120, Level = LogLevel.Information, Message = "etcd members: {Members}")]
    public static partial void MembersDiscovered(ILogger log, string members);

    [LoggerMessage(
        EventId = 3124,
        Level = LogLevel.Warning,
        Message = "The members of etcd cannot be saved in {Path}, so the next start uses outdated addresses: {Error}"
    )]
    public static partial void HostsFileNotWritten(ILogger log, string path, string? error);

    [LoggerMessage(
        EventId = 3121,
        Level = LogLevel.Warning,
        Message = "The watch on {Prefix} at {Endpoint} is stale and did not stop when canceled (phase: {Phase}); starting a new watch"
    )]
    public static partial void WatchAbandoned(ILogger log, string prefix, string endpoint, string phase);

    [LoggerMessage(
        EventId = 3220,
        Level = LogLevel.Information,
        Message = "etcd accepted the credentials of user {User} from the reloaded configuration"
    )]
    public static partial void NewCredentialsAccepted(ILogger log, string user);

    [LoggerMessage(
        EventId = 3221,
        Level = LogLevel.Warning,
        Message = "etcd rejected the credentials of user {User} from the reloaded configuration; the previous credentials stay in use until etcd accepts the new ones"
    )]
    public static partial void NewCredentialsRejected(ILogger log, string user);

    [LoggerMessage(
        EventId = 3260,
        Level = LogLevel.Warning,
        Message = "etcd user {User} from the reloaded configuration cannot access the cluster's keys ({Status}); the agent keeps connecting as the previous user until you grant the new user that user's etcd role"
    )]
    public static partial void NewUserLacksPermission(ILogger log, string user, string status);
}
