using HaAgent.Model.Values;
using HaAgent.Postgres.Configuration.Versions;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>
/// Log events of the local server. Their IDs are 4000 to 4999, and 5300. An ID is never reused or renumbered.
/// </summary>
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

    [LoggerMessage(
        EventId = 4002,
        Level = LogLevel.Warning,
        Message = "PostgreSQL has exited unexpectedly (pid {Pid}): {Cause}"
    )]
    public static partial void ExitedUnexpectedly(ILogger logger, int pid, string cause);

    [LoggerMessage(EventId = 4021, Level = LogLevel.Information, Message = "PostgreSQL has stopped")]
    public static partial void Stopped(ILogger logger);

    [LoggerMessage(
        EventId = 4870,
        Level = LogLevel.Warning,
        Message = "{Bytes} bytes of PostgreSQL's log were discarded, because they could not be copied to standard error in time"
    )]
    public static partial void PostmasterOutputDiscarded(ILogger logger, long bytes);

    [LoggerMessage(
        EventId = 4871,
        Level = LogLevel.Warning,
        Message = "PostgreSQL's log may be incomplete or repeated on standard error, because copying it from {Path} failed: {Problem}"
    )]
    public static partial void PostmasterOutputFailed(ILogger logger, string path, string problem);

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

    [LoggerMessage(
        EventId = 4760,
        Level = LogLevel.Information,
        Message = "Committed an empty transaction on the leader, so that it flushes the WAL up to the minimum recovery point {Lsn}"
    )]
    public static partial void LeaderWalFlushed(ILogger logger, Lsn lsn);

    // Event id 4006 is retired.
    [LoggerMessage(EventId = 4007, Level = LogLevel.Information, Message = "Reloading the configuration of PostgreSQL")]
    public static partial void Reloading(ILogger logger);

    [LoggerMessage(EventId = 4008, Level = LogLevel.Warning, Message = "{Step} failed: {Detail}")]
    public static partial void StepFailed(ILogger logger, string step, string detail);

    [LoggerMessage(
        EventId = 4041,
        Level = LogLevel.Information,
        Message = "{Step} was interrupted by the shutdown: {Detail}"
    )]
    public static partial void StepInterrupted(ILogger logger, string step, string detail);

    [LoggerMessage(EventId = 4009, Level = LogLevel.Information, Message = "{Step} done in {Seconds:0.00} s")]
    public static partial void StepDone(ILogger logger, string step, double seconds);

    [LoggerMessage(EventId = 4010, Level = LogLevel.Warning, Message = "Killing all processes of {DataDirectory}")]
    public static partial void Killing(ILogger logger, string dataDirectory);

    [LoggerMessage(EventId = 4011, Level = LogLevel.Error, Message = "Polling PostgreSQL failed unexpectedly")]
    public static partial void PollFailed(ILogger logger, Exception exception);

    [LoggerMessage(
        EventId = 4012,
        Level = LogLevel.Warning,
        Message = "Parameter {Parameter} stays at {Value}, because the primary had that value. Applying the configured value will need a restart"
    )]
    public static partial void ParameterRaised(ILogger logger, string parameter, string value);

    [LoggerMessage(
        EventId = 4013,
        Level = LogLevel.Warning,
        Message = "Set the files of {DataDirectory} aside in {Target}"
    )]
    public static partial void MovedAside(ILogger logger, string dataDirectory, string target);

    [LoggerMessage(
        EventId = 4043,
        Level = LogLevel.Warning,
        Message = "The old data cannot be kept during the rebuild: {Reason}"
    )]
    public static partial void OldDataNotKept(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 4014,
        Level = LogLevel.Warning,
        Message = "Removed the contents of {DataDirectory}: {Reason}"
    )]
    public static partial void Removed(ILogger logger, string dataDirectory, string reason);

    [LoggerMessage(
        EventId = 4031,
        Level = LogLevel.Warning,
        Message = "Skipped {Directory}, the target of {Link}: the server in {DataDirectory} also uses it"
    )]
    public static partial void SharedDirectorySkipped(
        ILogger logger,
        string directory,
        string link,
        string dataDirectory
    );

    [LoggerMessage(
        EventId = 4020,
        Level = LogLevel.Warning,
        Message = "Killed {Count} PostgreSQL processes whose postmaster died while no agent was running"
    )]
    public static partial void OrphanedBackendsKilled(ILogger logger, int count);

    [LoggerMessage(
        EventId = 4015,
        Level = LogLevel.Warning,
        Message = "Killed {Tool}, which a previous agent left running on the data directory"
    )]
    public static partial void OrphanedToolKilled(ILogger logger, string tool);

    // The message is Patroni's, because existing tools search for it.
    [LoggerMessage(EventId = 4032, Level = LogLevel.Information, Message = "replica has been created using {Method}")]
    public static partial void ReplicaCreated(ILogger logger, string method);

    [LoggerMessage(
        EventId = 4033,
        Level = LogLevel.Error,
        Message = "Error creating replica using method {Method}: {Problem}. Trying the next of postgresql.create_replica_methods: {Next}"
    )]
    public static partial void MethodFailed(ILogger logger, string method, string problem, string next);

    [LoggerMessage(
        EventId = 4034,
        Level = LogLevel.Warning,
        Message = "{Setting}: the command did not succeed and left {Process} running. That process was killed, because it could corrupt the data directory"
    )]
    public static partial void LeftoverProcessKilled(ILogger logger, string setting, string process);

    [LoggerMessage(
        EventId = 4035,
        Level = LogLevel.Warning,
        Message = "Keeping the files in {DataDirectory} for postgresql.{Method}, which has keep_data. global/pg_control was removed, so no server can start from them"
    )]
    public static partial void FilesKept(ILogger logger, string dataDirectory, string method);

    [LoggerMessage(
        EventId = 4038,
        Level = LogLevel.Information,
        Message = "Replica creation in progress: {Megabytes} MB are in {DataDirectory}"
    )]
    public static partial void ReplicaCreationProgress(ILogger logger, long megabytes, string dataDirectory);

    [LoggerMessage(
        EventId = 4040,
        Level = LogLevel.Warning,
        Message = "No progress of {Work} for {Seconds} s. It will be canceled after {Limit} s; see haagentctl doctor"
    )]
    public static partial void WorkStalled(ILogger logger, string work, long seconds, long limit);

    [LoggerMessage(
        EventId = 4036,
        Level = LogLevel.Information,
        Message = "Recovering the backup restored into {DataDirectory}"
    )]
    public static partial void RecoveryStarted(ILogger logger, string dataDirectory);

    [LoggerMessage(EventId = 4890, Level = LogLevel.Information, Message = "The restored server reports: {Message}")]
    public static partial void RecoveryStopped(ILogger logger, string message);

    [LoggerMessage(
        EventId = 4891,
        Level = LogLevel.Warning,
        Message = "The recovery is paused at its target, and the server accepts read-only connections with the passwords of the backup. "
            + "To complete the bootstrap, run SELECT pg_wal_replay_resume() or pg_ctl promote -D {DataDirectory}. "
            + "To choose another target, stop the agent, change the target, and start the agent again"
    )]
    public static partial void RecoveryPaused(ILogger logger, string dataDirectory);

    [LoggerMessage(
        EventId = 4892,
        Level = LogLevel.Information,
        Message = "{Setting}: the command wrote no data ({Detail}). Running it once more {State} {DataDirectory}"
    )]
    public static partial void CommandRepeated(
        ILogger logger,
        string setting,
        string detail,
        string state,
        string dataDirectory
    );

    [LoggerMessage(
        EventId = 4039,
        Level = LogLevel.Information,
        Message = "The recovery has reached its target, and PostgreSQL was stopped. It will be restarted as the primary"
    )]
    public static partial void RecoveryFinished(ILogger logger);

    [LoggerMessage(
        EventId = 4037,
        Level = LogLevel.Information,
        Message = "Recovery in progress: the last restartpoint is at {Position}"
    )]
    public static partial void RecoveryProgress(ILogger logger, string position);

    [LoggerMessage(
        EventId = 4016,
        Level = LogLevel.Error,
        Message = "postgresql.authentication.superuser.username = '{User}': PostgreSQL rejected the login ({Detail}). "
            + "The server's role and WAL position are unknown, so this node will not be promoted, and keeps the leader lock if it holds it. "
            + "Correct postgresql.authentication.superuser and reload, or correct the user's password or pg_hba.conf"
    )]
    public static partial void LoginRefused(ILogger logger, string user, string detail);

    // Event id 4017 is retired.
    [LoggerMessage(
        EventId = 4018,
        Level = LogLevel.Information,
        Message = "Copied the WAL before the switch point from the previous timeline into the incomplete segment {Segment}"
    )]
    public static partial void SwitchSegmentCompleted(ILogger logger, string segment);

    [LoggerMessage(
        EventId = 4210,
        Level = LogLevel.Information,
        Message = "Promoting to timeline {Next}: {Skipped} timeline IDs are skipped, because other servers of this cluster have used them. "
            + "To restore an earlier backup, set recovery_target_timeline = '{Next}', because PostgreSQL does not search past a gap in the timeline IDs"
    )]
    public static partial void TimelinesSkipped(ILogger logger, Timeline next, int skipped);

    [LoggerMessage(
        EventId = 4211,
        Level = LogLevel.Warning,
        Message = "The DCS key haagent/timelines reports timelines up to {Next} as used, but this server is on timeline {Current}. "
            + "The value is implausible, so PostgreSQL chooses the next timeline itself. Delete haagent/timelines from the DCS"
    )]
    public static partial void TimelineImplausible(ILogger logger, Timeline next, Timeline current);

    [LoggerMessage(
        EventId = 5300,
        Level = LogLevel.Warning,
        Message = "PostgreSQL has paused replay: {Parameter} is {Value} here and {Needed} on the primary. Restarting with the larger value"
    )]
    public static partial void ReplayPaused(ILogger logger, string parameter, string value, long needed);

    // This message and the next are Patroni's, because existing tools search for them.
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
    public static partial void ParameterPendingRestart(ILogger logger, string parameter, string old, string @new);

    [LoggerMessage(EventId = 4205, Level = LogLevel.Information, Message = "Changed {Parameter}")]
    public static partial void MaskedParameterChanged(ILogger logger, string parameter);

    [LoggerMessage(EventId = 4206, Level = LogLevel.Information, Message = "Cleared {Parameter}")]
    public static partial void MaskedParameterCleared(ILogger logger, string parameter);

    [LoggerMessage(
        EventId = 4207,
        Level = LogLevel.Information,
        Message = "Changed {Parameter} (restart might be required)"
    )]
    public static partial void MaskedParameterPendingRestart(ILogger logger, string parameter);

    [LoggerMessage(
        EventId = 4201,
        Level = LogLevel.Error,
        Message = "PostgreSQL did not start with the configured settings ({Detail}), but started with the last accepted pg_hba.conf. If a line of "
            + "postgresql.pg_hba is the cause, a separate warning identifies it"
    )]
    public static partial void StartedWithLastHba(ILogger logger, string detail);

    [LoggerMessage(
        EventId = 4960,
        Level = LogLevel.Warning,
        Message = "The node record {Path} cannot be read, and will be replaced. In synchronous mode, the data is kept if it has diverged: {Detail}"
    )]
    public static partial void NodeRecordUnreadable(ILogger logger, string path, string detail);

    // This message and the end of the next one are Patroni's.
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
    public static partial void ChangedExternally(ILogger logger, string parameters);

    [LoggerMessage(
        EventId = 4250,
        Level = LogLevel.Warning,
        Message = "PostgreSQL cannot stop, because a replica has stopped reading WAL. Terminating its connection ({WalSender}). The replica should "
            + "reconnect by itself; check its host if it does not"
    )]
    public static partial void HungWalSenderTerminated(ILogger logger, string walSender);

    [LoggerMessage(
        EventId = 4730,
        Level = LogLevel.Warning,
        Message = "Sent SIGCONT to a WAL sender that a signal had stopped, because commits may be waiting for it: {WalSender}"
    )]
    public static partial void WalSenderResumed(ILogger logger, string walSender);

    [LoggerMessage(
        EventId = 4735,
        Level = LogLevel.Warning,
        Message = "Terminated {Session}, because its transaction blocked WAL replay while writes were waiting"
    )]
    public static partial void ReplayBlockerTerminated(ILogger logger, string session);

    [LoggerMessage(
        EventId = 4736,
        Level = LogLevel.Warning,
        Message = "Dropping the unused logical slot {Slot} at {Lsn}: see docs/failures/replication-slots.md"
    )]
    public static partial void DroppingLogicalSlot(ILogger logger, string slot, Lsn lsn);

    [LoggerMessage(
        EventId = 4767,
        Level = LogLevel.Warning,
        Message = "{Path} was changed or removed outside the agent. Applying the configuration again"
    )]
    public static partial void FileDrifted(ILogger logger, string path);

    [LoggerMessage(EventId = 5303, Level = LogLevel.Debug, Message = "restore_command responds in {Seconds:0.###} s")]
    public static partial void ArchiveMeasured(ILogger logger, double seconds);
}
