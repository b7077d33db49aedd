using HaAgent.Model.Values;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Features.Routing.PgBouncer;

/// <summary>Log messages about PgBouncer.</summary>
internal static partial class PgBouncerLog
{
    public const string Category = "HaAgent.PgBouncer";

    [LoggerMessage(EventId = 7000, Level = LogLevel.Warning, Message = "{Problem}")]
    public static partial void Problem(ILogger logger, string problem);

    [LoggerMessage(EventId = 7001, Level = LogLevel.Information, Message = "PgBouncer at {Pooler} works again")]
    public static partial void Recovered(ILogger logger, SqlAddress pooler);

    [LoggerMessage(
        EventId = 7002,
        Level = LogLevel.Information,
        Message = "PgBouncer at {Pooler} now points to the leader {Leader} at {Server}"
    )]
    public static partial void Repointed(ILogger logger, SqlAddress pooler, NodeName leader, SqlAddress server);

    [LoggerMessage(
        EventId = 7004,
        Level = LogLevel.Warning,
        Message = "Disconnected those clients of the database {Database} from PgBouncer that still waited for the former leader"
    )]
    public static partial void DisconnectedObsolete(ILogger logger, string database);

    [LoggerMessage(
        EventId = 7007,
        Level = LogLevel.Warning,
        Message = "PgBouncer keeps connections of the database {Database} to the former leader. They occupy the pool until its tcp_user_timeout ends them"
    )]
    public static partial void KeepsConnections(ILogger logger, string database);

    [LoggerMessage(
        EventId = 7008,
        Level = LogLevel.Warning,
        Message = "PgBouncer at {Pooler} stays in service, but reports an error in its configuration or TLS files. "
            + "Correct the error that its log names, or it will not start again"
    )]
    public static partial void ReloadFailed(ILogger logger, SqlAddress pooler);

    [LoggerMessage(
        EventId = 7005,
        Level = LogLevel.Warning,
        Message = "Paused PgBouncer at {Pooler}, because the server at {Server} is down or cut off"
    )]
    public static partial void PausedForOutage(ILogger logger, SqlAddress pooler, SqlAddress server);

    [LoggerMessage(
        EventId = 7006,
        Level = LogLevel.Information,
        Message = "Resumed PgBouncer at {Pooler}, which was paused because its server was down"
    )]
    public static partial void ResumedAfterOutage(ILogger logger, SqlAddress pooler);

    [LoggerMessage(EventId = 7010, Level = LogLevel.Information, Message = "Pausing PgBouncer at {Poolers}")]
    public static partial void Pausing(ILogger logger, string poolers);

    [LoggerMessage(EventId = 7011, Level = LogLevel.Warning, Message = "Continuing without a pause: {Problem}")]
    public static partial void NotPaused(ILogger logger, string problem);

    [LoggerMessage(EventId = 7012, Level = LogLevel.Warning, Message = "{Obstacle}; the shutdown terminates them")]
    public static partial void Terminating(ILogger logger, string obstacle);

    [LoggerMessage(
        EventId = 7020,
        Level = LogLevel.Information,
        Message = "Resumed PgBouncer at {Pooler}, which {Leader} had paused ({Seconds:0.00} s)"
    )]
    public static partial void Resumed(ILogger logger, string pooler, NodeName leader, double seconds);

    [LoggerMessage(
        EventId = 7021,
        Level = LogLevel.Warning,
        Message = "The pause of PgBouncer at {Pooler} has reached its time limit before the pooler pointed to a writable primary"
    )]
    public static partial void PauseExpired(ILogger logger, string pooler);

    [LoggerMessage(
        EventId = 7022,
        Level = LogLevel.Warning,
        Message = "Could not resume a pooler, and will retry until it responds: {Problem}"
    )]
    public static partial void NotResumed(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 7040,
        Level = LogLevel.Information,
        Message = "HaAgent {Version} follows the leader of the cluster {Scope} in {Dcs}"
    )]
    public static partial void Following(ILogger logger, string version, string scope, string dcs);

    [LoggerMessage(EventId = 7041, Level = LogLevel.Information, Message = "Reloaded the configuration")]
    public static partial void Reloaded(ILogger logger);

    [LoggerMessage(EventId = 7042, Level = LogLevel.Error, Message = "Keeping the previous configuration: {Problem}")]
    public static partial void NotReloaded(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 7043,
        Level = LogLevel.Warning,
        Message = "The cluster {Scope} has no leader that accepts writes, or {Dcs} is unavailable. PgBouncer keeps its address. If this persists, check scope and namespace"
    )]
    public static partial void NoLeader(ILogger logger, string scope, string dcs);

    [LoggerMessage(
        EventId = 7049,
        Level = LogLevel.Information,
        Message = "This process will not resume PgBouncer at {Address}, which is not in haagent.pgbouncer.poolers"
    )]
    public static partial void NotConfigured(ILogger logger, SqlAddress address);
}
