using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Server;

/// <summary>What is known of the local PostgreSQL at one moment. Each part says itself what is not known.</summary>
/// <param name="ServerVersion">Of the running server or else of the binary, e.g. 150018; 0 when unknown.</param>
public sealed record PostgresReading(DataDirectory Directory, ServerProcess Process, SqlReading Sql, int ServerVersion)
{
    public static readonly PostgresReading Nothing = new(
        new DataDirectory.Unreadable("not looked at yet"),
        new ServerProcess.None(),
        new SqlReading.Unknown("not asked yet"),
        0
    );

    /// <summary>How much is in the data directory while a copy is being made; null: none is, or nobody has looked yet.</summary>
    public ByteCount? Copied { get; init; }

    public bool IsRunning => Process is ServerProcess.Running;

    /// <summary>Null when not known.</summary>
    public bool? InRecovery => Sql is SqlReading.Answered answered ? answered.InRecovery : null;
}

/// <summary>What lies in the data directory.</summary>
public abstract record DataDirectory
{
    private DataDirectory() { }

    /// <summary>Missing, or no <c>global/pg_control</c> and at most hidden entries and <c>lost+found</c>.</summary>
    public sealed record Empty : DataDirectory;

    /// <summary>It cannot be looked at: a wrong owner, an I/O error, a hanging disk. Nothing is known (S6).</summary>
    public sealed record Unreadable(string Detail) : DataDirectory;

    /// <summary>Not empty and not a data directory, or one whose control file cannot be read.</summary>
    public sealed record Foreign(string Detail) : DataDirectory;

    /// <param name="SystemIdentifier">Decimal, as PostgreSQL prints it.</param>
    /// <param name="State">From <c>global/pg_control</c>.</param>
    /// <param name="Checkpoint">Position and timeline of the latest checkpoint record.</param>
    /// <param name="HasStandbySignal">It will start in recovery.</param>
    /// <param name="HasBackupLabel">A base backup that was never started.</param>
    /// <param name="Unfinished">This agent's own marker says its creation was never completed.</param>
    /// <param name="Identity">Which directory it is, whatever the path; the default when that is not known.</param>
    public sealed record Initialized(
        string SystemIdentifier,
        ControlState State,
        WalPosition Checkpoint,
        bool HasStandbySignal,
        bool HasBackupLabel,
        bool Unfinished,
        FileIdentity Identity = default
    ) : DataDirectory
    {
        /// <summary>A rewind was broken off in it: no server may be started from it.</summary>
        public bool Damaged { get; init; }

        /// <summary>
        /// Identifies this copy of the data: it survives a reboot or a remount, and differs in a copy or a restore.
        /// Empty if it is not known.
        /// </summary>
        public string CopyId { get; init; } = "";

        /// <summary>
        /// The end of the WAL in <c>pg_wal</c> on its newest timeline, including an incomplete last record. Null unless
        /// it was read while no server ran; <see cref="WalPosition.Unknown"/> if there is no readable WAL.
        /// </summary>
        public WalPosition? WalEnd { get; init; }
    }
}

/// <summary>A file or directory for as long as its file system is mounted.</summary>
/// <param name="Device">Major and minor number of the device.</param>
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

    /// <param name="Since">When its end was seen, or when this agent first looked; null: it has not looked yet.</param>
    public sealed record None(Instant? Since = null) : ServerProcess;

    /// <param name="Since">When this agent started or first saw it.</param>
    public sealed record Running(int Pid, Instant Since) : ServerProcess;

    /// <summary>A single-user backend holds the directory; it is nobody's to signal.</summary>
    public sealed record SingleUser(int Pid) : ServerProcess;
}

/// <summary>The dated answer of the probe query, or why there is none.</summary>
public abstract record SqlReading
{
    private SqlReading() { }

    /// <summary>Not asked, no answer in time, or an error. Neither healthy nor dead (S6).</summary>
    public sealed record Unknown(string Detail) : SqlReading;

    /// <summary>The server is up but takes no connections yet, or not any more (SQLSTATE 57P03).</summary>
    public sealed record Rejecting(Instant AskedAt) : SqlReading;

    public sealed record Answered : SqlReading
    {
        /// <summary>Taken before the query left.</summary>
        public required Instant AskedAt { get; init; }
        public required bool InRecovery { get; init; }

        /// <summary>Primary: of the current WAL file. Standby: received by the wal receiver, else of the last checkpoint.</summary>
        public Timeline Timeline { get; init; }

        /// <summary>Primary only: everything before this is on disk.</summary>
        public Lsn Flushed { get; init; }

        /// <summary>Standby only: the furthest of received and written; unknown without a wal receiver so far.</summary>
        public Lsn Received { get; init; }
        public Lsn Replayed { get; init; }

        /// <summary>Standby: where the upstream said its WAL ended, last time; for lag.</summary>
        public Lsn LatestEnd { get; init; }
        public DateTimeOffset? ReplayedAt { get; init; }
        public bool ReplayPaused { get; init; }

        /// <summary>Standby only: it has not come to the end of its own WAL since it started. So it has more than <see cref="Position"/> tells.</summary>
        public bool ReplaysOwnWal { get; init; }

        /// <summary>Standby only: of what it has received since it started.</summary>
        public bool HasMoreToReplay => InRecovery && Received > Replayed;

        /// <summary><c>streaming</c>, <c>in archive recovery</c> or null.</summary>
        public string? ReplicationState { get; init; }
        public string? RestoreCommand { get; init; }
        public DateTimeOffset? PostmasterStartTime { get; init; }

        /// <summary>True when the control file's timeline is the current one: the checkpoint after promotion is done.</summary>
        public bool CheckpointOnCurrentTimeline { get; init; }

        /// <summary>What a commit waits for where a session has not set it otherwise: <c>on</c>, <c>remote_apply</c>, ...</summary>
        public string SynchronousCommit { get; init; } = "on";

        /// <summary><c>synchronous_standby_names</c> as in force, whatever file it is from; empty: none.</summary>
        public string SynchronousStandbyNames { get; init; } = "";

        /// <summary>
        /// The checkpointer waits for work or for the next page of a slow checkpoint, so it has read the configuration. It is the one that tells all
        /// sessions whether commits wait for standbys at all. Only known while there are <see cref="SynchronousStandbyNames"/>.
        /// </summary>
        /// <remarks><c>SyncRepUpdateSyncStandbysDefined</c> in PostgreSQL's <c>syncrep.c</c>.</remarks>
        public bool CheckpointerWaits { get; init; }

        public ImmutableArray<WalSender> WalSenders { get; init; } = [];
        public ImmutableArray<SlotReading> Slots { get; init; } = [];

        /// <summary>How far this server is: primary, what is flushed; standby, the furthest of received and replayed.</summary>
        public Lsn Position => InRecovery ? Lsn.Max(Received, Replayed) : Flushed;

        public WalPosition WalPosition => new(Timeline, Position);
    }
}

/// <summary>One connection of a standby, or of a tool. The positions are what it has reported of its own; unknown when it has not.</summary>
/// <param name="State"><c>streaming</c>, <c>catchup</c>, <c>backup</c>, ...</param>
/// <param name="SyncState"><c>sync</c>, <c>quorum</c>, <c>potential</c> or <c>async</c>.</param>
public sealed record WalSender(
    int Pid,
    string User,
    string ApplicationName,
    string? ClientAddress,
    string State,
    string SyncState,
    int SyncPriority,
    Lsn Flushed
)
{
    /// <summary>The replication slot that the connection holds; null if it holds none.</summary>
    public string? Slot { get; init; }

    public Lsn Written { get; init; }
    public Lsn Replayed { get; init; }

    /// <summary>Whether the client streams and reports a flush LSN, so that it can acknowledge commits.</summary>
    public bool CanAcknowledge => State == "streaming" && Flushed.IsKnown;
}

/// <summary>One replication slot of the local server. Positions unknown when null there.</summary>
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
    /// PostgreSQL itself keeps such a logical slot on standbys too (<c>failover</c>, since version 17), if it is told to. Nobody else touches it.
    /// </summary>
    public bool IsFailover { get; init; }

    /// <summary>Left from a time as primary: PostgreSQL is told to keep a copy of the primary's slot, and cannot while this one has its name.</summary>
    public bool BlocksSynchronization { get; init; }

    /// <summary>The oldest transaction whose changes to system tables it needs; null: none.</summary>
    public uint? CatalogXmin { get; init; }

    /// <summary>This is what the operator has described.</summary>
    public bool Is(PermanentSlot wanted)
    {
        ArgumentNullException.ThrowIfNull(wanted);
        return Name == wanted.Name
            && IsPhysical == wanted.IsPhysical
            && Database == wanted.Database
            && Plugin == wanted.Plugin;
    }

    /// <summary>This is the slot, or one of those, that the operator wants to keep.</summary>
    public bool Fits(KeptSlot kept)
    {
        ArgumentNullException.ThrowIfNull(kept);
        return Fits(kept.Name, Name)
            && Fits(kept.Type, IsPhysical ? "physical" : "logical")
            && Fits(kept.Database, Database)
            && Fits(kept.Plugin, Plugin);
    }

    private static bool Fits(string? wanted, string? found) => wanted is null || wanted == found;
}
