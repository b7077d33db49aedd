using HaAgent.Core.Model;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres;

/// <summary>Log events of the local server: 4xxx, and 5300. An id is never reused or renumbered.</summary>
internal static partial class PgLog
{
    [LoggerMessage(
        EventId = 4920,
        Level = LogLevel.Information,
        Message = "Fetching WAL for the logical slot {Slot} from the primary: {Count} segments, from {First}"
    )]
    public static partial void FetchingSlotWal(ILogger logger, string slot, int count, string first);

    [LoggerMessage(EventId = 4001, Level = LogLevel.Information, Message = "PostgreSQL is running (pid {Pid})")]
    public static partial void Running(ILogger logger, int pid);

    [LoggerMessage(EventId = 4002, Level = LogLevel.Warning, Message = "PostgreSQL has ended")]
    public static partial void Ended(ILogger logger);

    [LoggerMessage(EventId = 4003, Level = LogLevel.Warning, Message = "{Warning}")]
    public static partial void ConfigurationWarning(ILogger logger, string warning);

    [LoggerMessage(
        EventId = 4004,
        Level = LogLevel.Information,
        Message = "Starting PostgreSQL {Version} in {DataDirectory} {Role}"
    )]
    public static partial void Starting(ILogger logger, PostgresVersion version, string dataDirectory, string role);

    [LoggerMessage(EventId = 4005, Level = LogLevel.Error, Message = "PostgreSQL did not start: {Detail}")]
    public static partial void StartFailed(ILogger logger, string detail);

    // 4006 told of a second start without what the first had refused.
    [LoggerMessage(EventId = 4007, Level = LogLevel.Information, Message = "Reloading the configuration of PostgreSQL")]
    public static partial void Reloading(ILogger logger);

    [LoggerMessage(EventId = 4008, Level = LogLevel.Warning, Message = "{Step} failed: {Detail}")]
    public static partial void StepFailed(ILogger logger, string step, string detail);

    [LoggerMessage(EventId = 4009, Level = LogLevel.Information, Message = "{Step} done in {Seconds:0.00} s")]
    public static partial void StepDone(ILogger logger, string step, double seconds);

    [LoggerMessage(EventId = 4010, Level = LogLevel.Warning, Message = "Killing all processes of {DataDirectory}")]
    public static partial void Killing(ILogger logger, string dataDirectory);

    [LoggerMessage(EventId = 4011, Level = LogLevel.Error, Message = "Looking at PostgreSQL failed unexpectedly")]
    public static partial void LookFailed(ILogger logger, Exception exception);

    [LoggerMessage(
        EventId = 4012,
        Level = LogLevel.Warning,
        Message = "Parameter {Parameter} stays at {Value}: the primary had it that high. A restart will be needed"
    )]
    public static partial void ParameterRaised(ILogger logger, string parameter, string value);

    [LoggerMessage(EventId = 4013, Level = LogLevel.Warning, Message = "Moved {DataDirectory} aside to {Target}")]
    public static partial void MovedAside(ILogger logger, string dataDirectory, string target);

    [LoggerMessage(
        EventId = 4014,
        Level = LogLevel.Warning,
        Message = "Removed the contents of {DataDirectory}: {Reason}"
    )]
    public static partial void Removed(ILogger logger, string dataDirectory, string reason);

    [LoggerMessage(
        EventId = 4031,
        Level = LogLevel.Warning,
        Message = "Left {Folder} alone, to which {Link} points: the server in {DataDirectory} uses it too"
    )]
    public static partial void LeftToAnother(ILogger logger, string folder, string link, string dataDirectory);

    [LoggerMessage(
        EventId = 4020,
        Level = LogLevel.Warning,
        Message = "Ended {Count} PostgreSQL processes that had outlived their postmaster: it died while no agent watched"
    )]
    public static partial void LeftoversEnded(ILogger logger, int count);

    [LoggerMessage(
        EventId = 4015,
        Level = LogLevel.Warning,
        Message = "Ended {Tool}: an agent that is no more had left it at work on the data directory"
    )]
    public static partial void OrphanEnded(ILogger logger, string tool);

    // Patroni's words, because its tools look for them.
    [LoggerMessage(EventId = 4032, Level = LogLevel.Information, Message = "replica has been created using {Method}")]
    public static partial void ReplicaCreated(ILogger logger, string method);

    [LoggerMessage(
        EventId = 4033,
        Level = LogLevel.Error,
        Message = "Error creating replica using method {Method}: {Problem}. The next of postgresql.create_replica_methods is tried: {Next}"
    )]
    public static partial void MethodFailed(ILogger logger, string method, string problem, string next);

    [LoggerMessage(
        EventId = 4034,
        Level = LogLevel.Warning,
        Message = "{Setting}: the program ended and left {Process} at work on the data directory. That was ended too, because it could destroy the copy"
    )]
    public static partial void LeftAtWork(ILogger logger, string setting, string process);

    [LoggerMessage(
        EventId = 4035,
        Level = LogLevel.Warning,
        Message = "The files in {DataDirectory} stay for postgresql.{Method}, which has keep_data. Without global/pg_control no server can be started from them"
    )]
    public static partial void Kept(ILogger logger, string dataDirectory, string method);

    [LoggerMessage(
        EventId = 4038,
        Level = LogLevel.Information,
        Message = "The copy goes on: {Megabytes} MB are in {DataDirectory}"
    )]
    public static partial void Copied(ILogger logger, long megabytes, string dataDirectory);

    [LoggerMessage(
        EventId = 4040,
        Level = LogLevel.Warning,
        Message = "The copy into {DataDirectory} has done nothing for {Minutes} minutes. It may wait for a checkpoint of its source. "
            + "It is ended after {Limit} minutes; haagentctl reinit --force begins it again now"
    )]
    public static partial void CopyStandsStill(ILogger logger, string dataDirectory, int minutes, int limit);

    [LoggerMessage(
        EventId = 4036,
        Level = LogLevel.Information,
        Message = "PostgreSQL recovers what was restored into {DataDirectory}. Nobody can connect before it has reached the recovery target"
    )]
    public static partial void RecoveryBegins(ILogger logger, string dataDirectory);

    [LoggerMessage(
        EventId = 4039,
        Level = LogLevel.Information,
        Message = "The recovery has reached its target, and PostgreSQL was stopped for it. It is started again as the primary"
    )]
    public static partial void RecoveryEnded(ILogger logger);

    [LoggerMessage(
        EventId = 4037,
        Level = LogLevel.Information,
        Message = "The recovery goes on. Its last restartpoint is at {Position}"
    )]
    public static partial void RecoveryGoesOn(ILogger logger, string position);

    [LoggerMessage(
        EventId = 4016,
        Level = LogLevel.Error,
        Message = "postgresql.authentication.superuser.username = '{User}': PostgreSQL does not let this user in ({Detail}), so "
            + "the server's role and position are not known: this node is not promoted, and a leader lock that it holds stays "
            + "with it. Correct postgresql.authentication.superuser and reload, or correct the user's password or pg_hba.conf"
    )]
    public static partial void LoginRefused(ILogger logger, string user, string detail);

    [LoggerMessage(
        EventId = 4017,
        Level = LogLevel.Warning,
        Message = "postgresql.authentication.replication.username = '{User}': PostgreSQL does not let this user open a replication connection "
            + "from its own host ({Detail}). Without one the timeline of a replica that nobody feeds may be told too low, and it be passed over in "
            + "a failover: allow the database 'replication' from this host in pg_hba.conf"
    )]
    public static partial void ReplicationRefused(ILogger logger, string user, string detail);

    [LoggerMessage(
        EventId = 4210,
        Level = LogLevel.Information,
        Message = "The promotion begins timeline {Next}: {Passed} numbers before it are passed over, because other servers of this cluster have used them. "
            + "To restore a backup from before this, set recovery_target_timeline = '{Next}': PostgreSQL does not find it by itself across a gap"
    )]
    public static partial void TimelinesPassedOver(ILogger logger, Timeline next, int passed);

    [LoggerMessage(
        EventId = 4211,
        Level = LogLevel.Warning,
        Message = "The key haagent/timelines in the store says that timelines up to {Next} are in use, and this server is on timeline {Current}. "
            + "That is not believable, so PostgreSQL chooses the next number itself. Delete the key"
    )]
    public static partial void TimelineNotBelievable(ILogger logger, Timeline next, Timeline current);

    [LoggerMessage(
        EventId = 5300,
        Level = LogLevel.Warning,
        Message = "PostgreSQL has halted replay: {Parameter} is {Value} here and {Needed} on the primary. It is restarted with the larger value"
    )]
    public static partial void ReplayHalted(ILogger logger, string parameter, string value, long needed);

    // Patroni's words, because its tools look for them.
    [LoggerMessage(
        EventId = 4200,
        Level = LogLevel.Information,
        Message = "Changed {Parameter} from '{Old}' to '{New}'"
    )]
    public static partial void ParameterChanged(ILogger logger, string parameter, string old, string @new);

    [LoggerMessage(
        EventId = 4202,
        Level = LogLevel.Information,
        Message = "Changed {Parameter} from '{Old}' to '{New}' (restart might be required)"
    )]
    public static partial void ParameterWaits(ILogger logger, string parameter, string old, string @new);

    [LoggerMessage(
        EventId = 4201,
        Level = LogLevel.Error,
        Message = "PostgreSQL did not start with what is configured ({Detail}), but did with the rules of pg_hba that it took last. If a line of "
            + "postgresql.pg_hba is the cause, a warning names it"
    )]
    public static partial void StartedWithLastHba(ILogger logger, string detail);

    [LoggerMessage(
        EventId = 4960,
        Level = LogLevel.Warning,
        Message = "Ignoring the node record {Path}, which cannot be read: {Detail}"
    )]
    public static partial void NodeRecordUnreadable(ILogger logger, string path, string detail);

    // Patroni's words too, also at the end of the next one.
    [LoggerMessage(
        EventId = 4203,
        Level = LogLevel.Information,
        Message = "No PostgreSQL configuration items changed, nothing to reload."
    )]
    public static partial void NothingToReload(ILogger logger);

    [LoggerMessage(
        EventId = 4204,
        Level = LogLevel.Information,
        Message = "Parameters that need a restart ({Parameters}) seem to be changed bypassing Patroni config. Setting 'Pending restart' flag"
    )]
    public static partial void ChangedByOthers(ILogger logger, string parameters);

    [LoggerMessage(
        EventId = 4250,
        Level = LogLevel.Warning,
        Message = "PostgreSQL cannot stop, because a replica takes nothing any more: the connection to it is ended ({WalSender}). The replica will connect "
            + "again by itself; look at its host if it does not"
    )]
    public static partial void WalSenderHangs(ILogger logger, string walSender);
}
