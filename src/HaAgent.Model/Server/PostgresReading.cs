using System.Collections.Immutable;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>
/// The result of one probe of the local PostgreSQL server. Each part has its own value for "unknown".
/// </summary>
/// <param name="ServerVersion">
/// The server's version, such as 150018. If no server is running, the version of the binaries; 0 if unknown.
/// </param>
public sealed record PostgresReading(DataDirectory Directory, ServerProcess Process, SqlReading Sql, int ServerVersion)
{
    public static readonly PostgresReading NotProbed = new(
        new DataDirectory.Unreadable("not probed yet"),
        new ServerProcess.None(),
        new SqlReading.Unknown("not queried yet"),
        0
    );

    /// <summary>
    /// The size of the data directory during replica creation; null at other times or before the first measurement.
    /// </summary>
    public ByteCount? CopiedBytes { get; init; }

    /// <summary>
    /// What <c>pg_basebackup</c> has copied, and its estimate of the total. Null unless it runs and has reported them.
    /// </summary>
    public (ByteCount Done, ByteCount Total)? BaseBackup { get; init; }

    /// <summary>
    /// The progress of a server that is starting; null at other times or before the first measurement.
    /// </summary>
    public StartupProgress? Startup { get; init; }

    /// <summary>The steps and jobs that have shown no progress in their last sample.</summary>
    public ImmutableArray<Stall> Stalls { get; init; } = [];

    /// <summary>
    /// Whether SIGKILL is pending for every remaining process of the server. A process that is blocked on a hung disk
    /// exits only when the disk responds, but it never runs again, so it cannot acknowledge a commit.
    /// </summary>
    public bool IsKilled { get; init; }

    /// <summary>The number of WAL files from the server's time as primary that the agent has yet to archive.</summary>
    public int UnarchivedWalFiles { get; init; }

    /// <summary>Whether the last rewind or removal of the data was postponed because WAL could not be saved.</summary>
    public bool IsWalSaveBlocked { get; init; }

    /// <summary>How the running server's files differed from what the agent wrote, at the last comparison.</summary>
    public FileDrift Drift { get; init; }

    /// <summary>
    /// Whether <c>data_dir</c> leads to other data than the running server uses, as after a volume was mounted over it.
    /// </summary>
    public bool IsDirectoryReplaced { get; init; }

    /// <summary>Whether pg_rewind was found when <see cref="Drift"/> was last determined.</summary>
    public bool HasRewindTool { get; init; }

    /// <summary>The server's URL, which a reload can change. If null, that of the node's identity applies.</summary>
    public string? ConnUrl { get; init; }

    /// <summary>The URL of the server's pooler, or null if it has none.</summary>
    public string? ProxyUrl { get; init; }

    /// <summary>Whether a server runs or may run. A failed reading never shows that the server has stopped.</summary>
    public bool IsRunning => Process.IsRunning;

    /// <summary>The result of <c>pg_is_in_recovery()</c>; null if unknown.</summary>
    public bool? InRecovery => Sql is SqlReading.Answered answered ? answered.InRecovery : null;
}

/// <summary>Which of the files that the agent wrote have been changed or removed by another program.</summary>
public enum FileDrift
{
    None,

    /// <summary>Only the password file.</summary>
    PasswordFile,

    /// <summary>A configuration file or <c>standby.signal</c>, and possibly the password file too.</summary>
    ServerFiles,
}

/// <summary>The state of the data directory.</summary>
public abstract record DataDirectory
{
    private DataDirectory() { }

    /// <summary>The directory is missing, or contains only hidden entries and <c>lost+found</c>.</summary>
    public sealed record Empty : DataDirectory;

    /// <summary>
    /// The directory cannot be read, for example because of its owner, an I/O error or a hanging disk.
    /// </summary>
    public sealed record Unreadable(string Detail) : DataDirectory;

    /// <summary>The directory is not empty, but has no readable <c>global/pg_control</c> of its own.</summary>
    public sealed record Foreign(string Detail) : DataDirectory;

    /// <summary>The directory holds a PostgreSQL cluster.</summary>
    /// <param name="SystemIdentifier">The system identifier in decimal.</param>
    /// <param name="State">The cluster state in <c>global/pg_control</c>.</param>
    /// <param name="Checkpoint">The position of the latest checkpoint record.</param>
    /// <param name="HasStandbySignal">
    /// Whether <c>standby.signal</c> exists, so that the server will start as a standby.
    /// </param>
    /// <param name="HasBackupLabel">Whether the directory is a base backup that was never started.</param>
    /// <param name="IsUnfinished">Whether the agent's marker file shows that the directory is incomplete.</param>
    /// <param name="Identity">The device and inode of the directory; the default if unknown.</param>
    public sealed record Initialized(
        string SystemIdentifier,
        ControlState State,
        WalPosition Checkpoint,
        bool HasStandbySignal,
        bool HasBackupLabel,
        bool IsUnfinished,
        FileIdentity Identity = default
    ) : DataDirectory
    {
        /// <summary>Whether a rewind was interrupted. A server must not be started from such a directory.</summary>
        public bool IsDamaged { get; init; }

        /// <summary>
        /// Identifies this copy of the data. The ID survives a reboot or a remount, but differs in a copied or restored
        /// directory. Empty if unknown.
        /// </summary>
        public string CopyId { get; init; } = "";

        /// <summary>
        /// The end of the WAL in <c>pg_wal</c> on the newest timeline, including an incomplete last record. Null unless
        /// the WAL was read while no server was running; <see cref="WalPosition.Unknown"/> if there is no readable WAL.
        /// For a restored backup without WAL, it is the position of the backup's checkpoint.
        /// </summary>
        public WalPosition? WalEnd { get; init; }

        /// <summary>
        /// The WAL of a primary that needs crash recovery; null for any other server, or if the WAL cannot be read.
        /// The value is final only if <see cref="WalEnd"/> is set too. It is also present, as an estimate, while a
        /// postmaster recovers from the crash of one of its children.
        /// </summary>
        public CrashedWal? CrashedWal { get; init; }

        /// <summary>Whether the server last ran as a primary, and is not set up to start in recovery.</summary>
        public bool WasPrimary =>
            this is { HasStandbySignal: false, HasBackupLabel: false }
            && State is not (ControlState.ShutDownInRecovery or ControlState.InArchiveRecovery);

        /// <summary>Whether the directory belongs to a primary that has not shut down cleanly.</summary>
        public bool IsCrashedPrimary =>
            this is { HasStandbySignal: false, HasBackupLabel: false }
            && State is ControlState.InProduction or ControlState.ShuttingDown or ControlState.InCrashRecovery;
    }
}

/// <summary>Identifies a file or directory for as long as its file system stays mounted.</summary>
/// <param name="Device">The major and minor device number.</param>
public readonly record struct FileIdentity(ulong Device, ulong Inode)
{
    public bool IsKnown => this != default;
}

/// <summary><c>DBState</c> of PostgreSQL's <c>catalog/pg_control.h</c>; the numbers are those on disk.</summary>
public enum ControlState
{
    StartingUp = 0,
    ShutDown = 1,
    ShutDownInRecovery = 2,
    ShuttingDown = 3,
    InCrashRecovery = 4,
    InArchiveRecovery = 5,
    InProduction = 6,
}

/// <summary>The postmaster of the data directory.</summary>
public abstract record ServerProcess
{
    private ServerProcess() { }

    /// <summary>Whether a postmaster runs, or must be assumed to run.</summary>
    public bool IsRunning => this is Running or Unknown;

    /// <summary>Distinguishes postmasters: the PID, 0 if none runs, or an impossible PID if it is unknown.</summary>
    public int GetPostmasterId() =>
        this switch
        {
            Running running => running.Pid,
            Unknown => int.MaxValue,
            _ => 0,
        };

    /// <summary>No postmaster is running.</summary>
    /// <param name="Since">When a probe first found no postmaster; null before the first probe.</param>
    public sealed record None(Instant? Since = null) : ServerProcess;

    /// <summary>The postmaster is running.</summary>
    /// <param name="Since">When this agent started or first saw the postmaster.</param>
    public sealed record Running(int Pid, Instant Since) : ServerProcess;

    /// <summary>
    /// The shared memory or the socket shows a server, but its processes cannot be identified or signaled.
    /// </summary>
    public sealed record Unknown : ServerProcess;

    /// <summary>A single-user backend is using the directory. The backend must not be signaled.</summary>
    public sealed record SingleUser(int Pid) : ServerProcess;
}

/// <summary>The result of the probe query, or the reason why there is none.</summary>
public abstract record SqlReading
{
    private SqlReading() { }

    /// <summary>
    /// The query has not run yet, has timed out or has failed. The server counts as neither healthy nor dead (S6 in
    /// docs/develop/invariants.md).
    /// </summary>
    public sealed record Unknown(string Detail) : SqlReading;

    /// <summary>The server is starting up or shutting down and rejects connections (SQLSTATE 57P03).</summary>
    public sealed record Rejecting(Instant QueriedAt) : SqlReading;

    /// <summary>The server answered the probe query.</summary>
    public sealed record Answered : SqlReading
    {
        /// <summary>The time just before the query was sent.</summary>
        public required Instant QueriedAt { get; init; }
        public required bool InRecovery { get; init; }

        /// <summary>
        /// On a primary, the timeline of the current WAL file. On a standby, the timeline of the WAL receiver. If there
        /// is no receiver, the timeline of the last checkpoint or of the minimum recovery point, whichever is higher.
        /// </summary>
        public Timeline Timeline { get; init; }

        /// <summary>The flush LSN of a primary, or of a standby's WAL receiver if one has run.</summary>
        public Lsn Flushed { get; init; }

        /// <summary>
        /// The greater of the flush LSN and the write LSN of a standby's WAL receiver; unknown until a WAL receiver has
        /// run.
        /// </summary>
        public Lsn Received { get; init; }
        public Lsn Replayed { get; init; }

        /// <summary>The end of WAL that a standby's upstream server last reported. Used to compute the lag.</summary>
        public Lsn LatestEnd { get; init; }
        public DateTimeOffset? ReplayedAt { get; init; }
        public bool ReplayPaused { get; init; }

        /// <summary>
        /// Whether a standby is still replaying the WAL that it had at startup. The standby then has more WAL than
        /// <see cref="Position"/> shows.
        /// </summary>
        public bool IsReplayingLocalWal { get; init; }

        /// <summary>Whether a standby has found no usable WAL, and waits <c>wal_retrieve_retry_interval</c>.</summary>
        public bool IsWaitingToRetry { get; init; }

        /// <summary>Whether a standby has received WAL that it has not replayed yet.</summary>
        public bool HasMoreToReplay => InRecovery && Received > Replayed;

        /// <summary>
        /// What <c>pg_wal</c> holds at <see cref="Replayed"/>. Null unless replay has stood still since the previous
        /// probe and the files have been read.
        /// </summary>
        public NextWalRecord? NextRecord { get; init; }

        /// <summary>Whether a standby cannot replay the WAL that it has received, because the files are bad.</summary>
        public bool HasDamagedWal => NextRecord is { IsValid: false } && !HasReplayedTo(Received);

        /// <summary>Returns whether a standby has replayed every complete WAL record before an LSN.</summary>
        /// <remarks>
        /// Received WAL can end inside a record only at a page boundary. At any other LSN, a last record that seems
        /// incomplete has a damaged length field.
        /// </remarks>
        public bool HasReplayedTo(Lsn lsn) =>
            Replayed >= lsn || (NextRecord is { IsValid: false } next && next.End >= lsn && !lsn.IsKnownRecordEnd);

        public ReplicationState ReplicationState { get; init; }
        public bool IsStreaming => ReplicationState == ReplicationState.Streaming;

        /// <summary>
        /// Whether the WAL receiver counts as streaming, but has received no message for <c>wal_receiver_timeout</c>.
        /// A working receiver requests a reply after half of that time, and disconnects if none arrives. Always false
        /// if the timeout is disabled.
        /// </summary>
        public bool IsWalReceiverHung { get; init; }

        /// <summary>
        /// The oldest session that blocks WAL replay, such as <c>process 4711 (user bi, database shop)</c>; null if
        /// none is known.
        /// </summary>
        public string? ReplayBlocker { get; init; }

        public string? RestoreCommand { get; init; }
        public DateTimeOffset? PostmasterStartTime { get; init; }

        /// <summary>
        /// The default <c>synchronous_commit</c> of the server, for example <c>on</c> or <c>remote_apply</c>.
        /// </summary>
        public string SynchronousCommit { get; init; } = "on";

        /// <summary>
        /// Whether a role, a database or a subscription has a <c>synchronous_commit</c> that waits for no standby.
        /// </summary>
        public bool HasLocalCommitOverride { get; init; }

        /// <summary>
        /// Whether the settings allow pg_rewind: <c>full_page_writes</c> is on, and so is <c>data_checksums</c> or
        /// <c>wal_log_hints</c>.
        /// </summary>
        public bool MeetsRewindRequirements { get; init; }

        /// <summary>The physical slots in <c>synchronized_standby_slots</c>, for which failover slots wait.</summary>
        public ImmutableArray<string> SynchronizedStandbySlots { get; init; } = [];

        /// <summary>
        /// The effective <c>synchronous_standby_names</c>, from any configuration file; may be empty.
        /// </summary>
        public string SynchronousStandbyNames { get; init; } = "";

        /// <summary>
        /// Whether the checkpointer is idle or sleeping between page writes, which shows that it has processed the last
        /// configuration reload. No commit waits for a standby until the checkpointer has seen the new
        /// <c>synchronous_standby_names</c> and set a flag in shared memory. Always false if
        /// <see cref="SynchronousStandbyNames"/> is empty.
        /// </summary>
        /// <remarks>See <c>SyncRepUpdateSyncStandbysDefined</c> in PostgreSQL's <c>syncrep.c</c>.</remarks>
        public bool IsCheckpointerIdle { get; init; }

        /// <summary>Whether any session is waiting for a synchronous standby.</summary>
        public bool HasWaitingCommits { get; init; }

        /// <summary>
        /// The PID of the checkpointer, which changes whenever the server recovers from a crash. Null unless the server
        /// is a primary with <see cref="SynchronousStandbyNames"/>.
        /// </summary>
        public int? CheckpointerPid { get; init; }

        public ImmutableArray<WalSender> WalSenders { get; init; } = [];
        public ImmutableArray<SlotReading> Slots { get; init; } = [];

        /// <summary>The flush LSN of a primary, or the greater of a standby's receive LSN and replay LSN.</summary>
        public Lsn Position => InRecovery ? Lsn.Max(Received, Replayed) : Flushed;

        public WalPosition WalPosition => new(Timeline, Position);
    }
}

/// <summary>The WAL record that a standby has to replay next, as found on its disk.</summary>
/// <param name="IsValid">Whether the record is complete and has a correct checksum.</param>
/// <param name="End">
/// The end of a valid record, or the start of the first missing page of an incomplete one. If the record is absent or
/// corrupt, the replay LSN.
/// </param>
public sealed record NextWalRecord(bool IsValid, Lsn End);

/// <summary>The column <c>pg_stat_replication.state</c>.</summary>
public enum WalSenderState
{
    /// <summary>The column is NULL or has a value that is unknown to the agent.</summary>
    Unknown,
    Startup,
    Catchup,
    Streaming,
    Backup,
    Stopping,
}

/// <summary>
/// The column <c>pg_stat_replication.sync_state</c>. The values are in ascending order of preference for the selection
/// of synchronous standbys, so do not reorder them.
/// </summary>
public enum WalSenderSyncState
{
    /// <summary>The column is NULL or has a value that is unknown to the agent.</summary>
    Unknown,
    Async,
    Potential,
    Quorum,
    Sync,
}

/// <summary>A row of <c>pg_stat_replication</c>. An LSN is unknown if the client has not reported it.</summary>
public sealed record WalSender(
    int Pid,
    string User,
    string ApplicationName,
    string? ClientAddress,
    WalSenderState State,
    WalSenderSyncState SyncState,
    int SyncPriority,
    Lsn Flushed
)
{
    /// <summary>The state as PostgreSQL reported it, for display only; empty if NULL.</summary>
    public string StateText { get; init; } = "";

    /// <summary>The synchronous state as PostgreSQL reported it, for display only; empty if NULL.</summary>
    public string SyncStateText { get; init; } = "";

    /// <summary>The replication slot that the connection holds; null if it holds none.</summary>
    public string? Slot { get; init; }

    /// <summary>Whether the connection is known to have no database, so that it can never run SQL.</summary>
    public bool IsPhysical { get; init; }

    public Lsn Written { get; init; }
    public Lsn Replayed { get; init; }

    /// <summary>Whether the client streams and reports a flush LSN, so that it can acknowledge commits.</summary>
    public bool CanAcknowledge => State == WalSenderState.Streaming && Flushed.IsKnown;
}

/// <summary>A row of <c>pg_replication_slots</c>. A NULL LSN is represented as unknown.</summary>
public sealed record SlotReading(
    string Name,
    bool IsPhysical,
    bool Active,
    Lsn Restart,
    Lsn ConfirmedFlush,
    bool HasXmin,
    string? Database,
    string? Plugin,
    bool IsLost
)
{
    /// <summary>
    /// Whether this is a failover slot (PostgreSQL 17 and later), which PostgreSQL itself can synchronize to standbys.
    /// The agent does not copy or advance such slots.
    /// </summary>
    public bool IsFailover { get; init; }

    /// <summary>Whether this is a standby's copy of a failover slot, which PostgreSQL has synchronized.</summary>
    public bool IsSynchronized { get; init; }

    /// <summary>The LSN up to which the consumer has confirmed the WAL.</summary>
    public Lsn Position => IsPhysical ? Restart : ConfirmedFlush;

    /// <summary>
    /// Whether the slot is left over from when this server was primary, and prevents PostgreSQL from synchronizing the
    /// new primary's slot of the same name.
    /// </summary>
    public bool BlocksSynchronization { get; init; }

    /// <summary>
    /// Whether a subscriber uses the slot to copy one table. Such a slot is inactive during the copy, and the
    /// subscriber drops it afterward. See "Replication Slot Management" in the PostgreSQL manual.
    /// </summary>
    public bool IsForTableCopy => Name.Split('_') is ["pg", _, "sync", _, _];

    /// <summary>The oldest transaction whose system catalog rows the slot needs; null if there is none.</summary>
    public uint? CatalogXmin { get; init; }

    /// <summary>Whether the slot has the name, type, database and plugin of the configured permanent slot.</summary>
    public bool Matches(PermanentSlot wanted) =>
        Name == wanted.Name
        && IsPhysical == wanted.IsPhysical
        && Database == wanted.Database
        && Plugin == wanted.Plugin;

    /// <summary>Whether the slot matches the pattern. A slot that matches must not be dropped.</summary>
    public bool MatchesPattern(IgnoredSlot pattern) =>
        MatchesPattern(pattern.Name, Name)
        && MatchesPattern(pattern.Type, IsPhysical ? "physical" : "logical")
        && MatchesPattern(pattern.Database, Database)
        && MatchesPattern(pattern.Plugin, Plugin);

    private static bool MatchesPattern(string? wanted, string? found) => wanted is null || wanted == found;
}
