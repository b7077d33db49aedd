using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>
/// Observes and controls the local PostgreSQL server. An implementation makes no decisions of its own.
/// </summary>
/// <remarks>
/// Expected failures are returned, not thrown. Canceling a call terminates its child processes and their descendants,
/// and throws <see cref="OperationCanceledException"/>. No method or property blocks the calling thread on disk I/O or
/// SQL. Deadlines are on the monotonic clock.
/// </remarks>
public interface IPostgresServer : IAsyncDisposable
{
    /// <summary>The result of the most recent probe. Never blocks.</summary>
    PostgresReading Latest { get; }

    /// <summary>
    /// Raised on an arbitrary thread when anything but the timestamp of the reading changes, for example when the
    /// postmaster exits or the role changes.
    /// </summary>
    event Action? Changed;

    /// <summary>
    /// Starts a probe of the server unless a probe is already running. The result appears in <see cref="Latest"/>.
    /// </summary>
    void RequestProbe();

    /// <summary>Returns a reading taken after this call began. Concurrent callers share one probe.</summary>
    /// <returns>
    /// The reading. Its SQL part is <see cref="SqlReading.Unknown"/> if the server does not respond before the
    /// deadline.
    /// </returns>
    Task<PostgresReading> ProbeAsync(Instant deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Runs one round of the write probe: writes a temporary file to the disk and, if the server is running, opens a
    /// new connection. Generates no WAL.
    /// </summary>
    /// <remarks>
    /// A check that has not completed by the deadline keeps running, and the next call waits for the same check. Calls
    /// must not overlap.
    /// </remarks>
    Task<WriteProbeResult> ProbeWritesAsync(Instant deadline);

    /// <summary>
    /// Creates a new cluster by running initdb or the configured bootstrap method. On failure, the data directory is
    /// removed or renamed.
    /// </summary>
    Task<StepResult> InitializeAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Completes a bootstrap after the first start: creates the superuser and the replication and rewind users, and
    /// runs <c>post_bootstrap</c>.
    /// </summary>
    Task<StepResult> CompleteBootstrapAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Writes the configuration and starts the postmaster, detached from the agent. Completes when the server accepts
    /// connections, fails or times out.
    /// </summary>
    /// <param name="plan">The role and the upstream server.</param>
    /// <param name="deadline">
    /// Checked immediately before the process is created. If it has passed, the outcome is
    /// <see cref="StartOutcome.DeadlinePassed"/>.
    /// </param>
    /// <param name="timeout">
    /// How long to wait for connections to be accepted. After that, the outcome is
    /// <see cref="StartOutcome.StillStarting"/>.
    /// </param>
    Task<StartResult> StartAsync(
        StartPlan plan,
        Instant deadline,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Requests a fast shutdown through <c>pg_ctl</c> and returns at once. The postmaster is signaled directly if
    /// <c>pg_ctl</c> fails, or has not finished after 5 s or half of the time until the deadline.
    /// </summary>
    /// <param name="deadline">When the caller will escalate the shutdown.</param>
    void RequestFastShutdown(Instant deadline);

    /// <summary>
    /// Sends a shutdown signal directly to the postmaster, for fencing and for the escalation of a shutdown. A
    /// single-user backend is never signaled.
    /// </summary>
    /// <returns>False if there is no postmaster.</returns>
    bool Signal(StopMode mode);

    /// <summary>
    /// Suspends the postmaster, sends SIGKILL to all other processes of this server, and then kills the postmaster.
    /// This is the last step of fencing.
    /// </summary>
    /// <remarks>If processes remain that cannot exit, <see cref="PostgresReading.IsKilled"/> becomes true.</remarks>
    void Kill();

    /// <summary>Waits until no postmaster is running in the data directory.</summary>
    /// <returns>False if the deadline passes first.</returns>
    Task<bool> WaitForExitAsync(Instant deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Waits until no client backend is left or the postmaster has exited. Reads <c>/proc</c> and uses no SQL.
    /// </summary>
    /// <returns>False if the deadline passes first.</returns>
    Task<bool> WaitForNoClientBackendsAsync(Instant deadline, CancellationToken cancellationToken);

    /// <summary>Waits until <c>pg_control</c> shows one of <paramref name="states"/>.</summary>
    /// <returns>False if the deadline passes first, or if the postmaster exits in another state.</returns>
    Task<bool> WaitForControlStateAsync(
        ImmutableArray<ControlState> states,
        Instant deadline,
        CancellationToken cancellationToken
    );

    /// <summary>Describes what a shutdown in progress is waiting for.</summary>
    /// <returns>Text for the operator; never empty.</returns>
    Task<string> DescribeShutdownWaitAsync(Instant deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Terminates WAL senders that block a shutdown because their standbys have stopped receiving. Takes a few seconds.
    /// </summary>
    /// <remarks>
    /// PostgreSQL itself would wait for <c>wal_sender_timeout</c>, and the cluster would accept no writes during that
    /// time.
    /// </remarks>
    /// <param name="keepLast">Whether to spare the only remaining WAL sender, whose standby may yet recover.</param>
    Task TerminateHungWalSendersAsync(bool keepLast, CancellationToken cancellationToken);

    /// <summary>
    /// Reads what a handover or a rewind needs to know from <c>pg_control</c> and the last WAL records.
    /// </summary>
    /// <returns>The facts, or null if they cannot be read.</returns>
    Task<ControlFacts?> ReadControlAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Archives the last WAL segment of a primary that has shut down, which contains the shutdown checkpoint. The data
    /// directory becomes that of a standby, because no more WAL may be written to an archived segment. Does nothing if
    /// archiving is off.
    /// </summary>
    Task<StepResult> ArchiveShutdownCheckpointAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Requests a promotion through <c>pg_ctl</c>, which is killed at the deadline. Returns when the promotion has
    /// finished, or 2 s after <c>pg_ctl</c> has ended. Use <see cref="WaitForControlStateAsync"/> to wait for the end
    /// of recovery.
    /// </summary>
    /// <param name="next">
    /// The ID of the new timeline. The IDs between the server's current timeline and this one are skipped, because
    /// other servers have used them.
    /// </param>
    Task<StepResult> PromoteAsync(Timeline next, Instant deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Returns an opaque value that changes while the startup process works, and stays the same while that process is
    /// stopped, blocked, or waiting for one command. Reads only <c>/proc</c>.
    /// </summary>
    Task<long> SampleRecoveryActivityAsync();

    /// <summary>Sends SIGCONT to a WAL sender if a signal has stopped it. Has no effect on a running process.</summary>
    Task ResumeWalSenderAsync(int pid);

    /// <summary>Runs <c>CHECKPOINT</c>. The step fails if it takes longer than <paramref name="timeout"/>.</summary>
    Task<StepResult> CheckpointAsync(TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>
    /// Creates a replica by trying the configured methods in order until one succeeds. If all fail, the data directory
    /// is left empty.
    /// </summary>
    Task<StepResult> CreateReplicaAsync(ReplicaCreationPlan plan, CancellationToken cancellationToken);

    /// <summary>
    /// Collects the timeline history of <paramref name="leader"/> and the local WAL position for a divergence check.
    /// </summary>
    Task<DivergenceFacts> CollectDivergenceFactsAsync(Upstream leader, CancellationToken cancellationToken);

    /// <summary>
    /// In a standby cluster, queries every host of the source cluster, then reads the end of the local WAL.
    /// </summary>
    Task<SourceSurvey> SurveySourceAsync(Upstream source, CancellationToken cancellationToken);

    /// <summary>Asks another member's server, at its <c>conn_url</c>, whether it is in recovery.</summary>
    Task<RemoteServerState> QueryRemoteRoleAsync(string connUrl, TimeSpan timeout);

    /// <summary>
    /// Copies the local WAL that the leader lacks to a place outside the data directory. The call is idempotent and is
    /// safe while a standby runs. <see cref="RewindAsync"/> saves this WAL automatically.
    /// </summary>
    /// <param name="facts">The result of <see cref="CollectDivergenceFactsAsync"/>.</param>
    /// <returns>Failure only if the WAL could not be saved and <c>haagent.diverged_wal.required</c> is on.</returns>
    Task<StepResult> SaveDivergedWalAsync(DivergenceFacts facts, CancellationToken cancellationToken);

    /// <summary>
    /// Prepares a stopped server for pg_rewind without contacting the leader. A crashed server first runs crash
    /// recovery, which may take hours.
    /// </summary>
    /// <returns>The reason why the server cannot be rewound; null if it can.</returns>
    Task<RewindResult?> PrepareRewindAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Runs pg_rewind against <paramref name="leader"/>, after any steps of <see cref="PrepareRewindAsync"/> that are
    /// still needed.
    /// </summary>
    Task<RewindResult> RewindAsync(Upstream leader, CancellationToken cancellationToken);

    /// <summary>
    /// Removes the data directory. With <see cref="DiscardReason.CreationFailed"/>, the directory is renamed with the
    /// suffix <c>.failed</c> instead if a server might have accepted connections with it. With any other reason, the
    /// files are kept if the first replica creation method reuses them.
    /// </summary>
    Task<StepResult> DiscardDataDirectoryAsync(DiscardReason reason, CancellationToken cancellationToken);

    /// <summary>
    /// Writes the configuration and recovery settings, and reloads a running server if anything changed.
    /// </summary>
    Task<ApplyResult> ApplyAsync(ApplyPlan plan, CancellationToken cancellationToken);

    /// <summary>
    /// Sets <c>synchronous_standby_names</c> on the running server and waits until the value is in effect. The value
    /// overrides the operator's setting and is kept when the server restarts as primary. Once synchronous mode is off,
    /// <see cref="ApplyAsync"/> restores the operator's setting.
    /// </summary>
    /// <param name="names">The parameter value; empty for asynchronous commits.</param>
    /// <returns>
    /// Failure if the value is not in effect. The value might take effect later, or <c>ALTER SYSTEM</c> might override
    /// it; the next probe shows the actual value.
    /// </returns>
    /// <remarks>
    /// A standby starts with a placeholder name and gets the real names just before its promotion, so even its first
    /// commit as primary waits for standbys.
    /// </remarks>
    Task<StepResult> SetSyncStandbyNamesAsync(string names, CancellationToken cancellationToken);

    /// <summary>Creates, drops and advances replication slots.</summary>
    /// <remarks>
    /// Creating a logical slot waits for all running transactions, and advancing one reads the WAL up to the target.
    /// The call returns after a minute at most; unfinished work continues in the server.
    /// </remarks>
    Task<StepResult> ChangeSlotsAsync(ImmutableArray<SlotChange> changes, CancellationToken cancellationToken);

    /// <summary>
    /// Queries the primary for its logical slots. For each slot that this server lacks, checks whether a copy would be
    /// usable.
    /// </summary>
    /// <param name="physicalSlot">The name of the physical slot on the primary that supplies this server's WAL.</param>
    Task<LeaderSlots> QueryLeaderSlotsAsync(
        Upstream leader,
        string physicalSlot,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken cancellationToken
    );

    /// <summary>Fetches missing WAL from the primary for the local copy of a logical slot.</summary>
    /// <returns>The state of the copy afterwards. Errors are returned, not thrown.</returns>
    /// <remarks>
    /// The replica keeps running. One call takes at most a minute, and the next call continues the work.
    /// </remarks>
    Task<SlotWalFetch> FetchSlotWalAsync(Upstream leader, string slot, CancellationToken cancellationToken);

    /// <summary>
    /// Copies logical slots from the leader into the data directory. The local server must be stopped.
    /// </summary>
    Task<StepResult> CopySlotsAsync(
        Upstream leader,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Returns the free space on the file system of <c>pg_wal</c>; null if reading it failed or timed out.
    /// </summary>
    Task<ByteCount?> GetFreeWalSpaceAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Resumes WAL replay that PostgreSQL paused because parameters such as <c>max_connections</c> are lower than on
    /// the primary. A pause that the operator requested is left in place. If replay is not paused, terminates the
    /// sessions that block it.
    /// </summary>
    Task<StepResult> ResumeReplayAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Makes a standby look for WAL now, in <c>pg_wal</c> and on its upstream server, instead of after
    /// <c>wal_retrieve_retry_interval</c>.
    /// </summary>
    Task WakeRecoveryAsync(CancellationToken cancellationToken);

    /// <summary>Flushes the WAL of the stopped server to disk, and reads the first chunk of a range of it.</summary>
    /// <returns>The chunk, which may end before <paramref name="finalLsn"/>; null if the WAL cannot be read.</returns>
    Task<WalChunk?> ReadWalAsync(WalPosition start, Lsn finalLsn, CancellationToken cancellationToken);

    /// <summary>
    /// Writes a chunk to <c>pg_wal</c> of the running standby and flushes it. After the last chunk, waits briefly for
    /// the standby to replay the WAL.
    /// </summary>
    /// <returns>Failure if the server is not a standby, or if the chunk does not continue the local WAL.</returns>
    Task<StepResult> AppendWalAsync(WalChunk chunk, CancellationToken cancellationToken);

    /// <summary>Reads the history file of a timeline.</summary>
    /// <returns>The file's lines and modification time; null if the file does not exist.</returns>
    Task<HistoryFile?> ReadHistoryAsync(Timeline timeline, CancellationToken cancellationToken);
}

/// <summary>The result of one operation on the server.</summary>
/// <param name="Detail">What failed, including the tool's output, for the operator; empty on success.</param>
public sealed record StepResult(bool Succeeded, string Detail, TimeSpan Duration)
{
    /// <summary>Whether the step may still take effect although it has failed.</summary>
    public bool IsOutcomeUnknown { get; init; }

    /// <summary>The result of a step that threw an exception. The exception has been logged.</summary>
    internal static StepResult InternalError { get; } = Failed("internal error");

    public static StepResult Ok(TimeSpan duration) => new(true, "", duration);

    public static StepResult Failed(string detail, TimeSpan duration = default) => new(false, detail, duration);
}

/// <summary>The shutdown modes of PostgreSQL. See "Shutting Down the Server" in the PostgreSQL manual.</summary>
public enum StopMode
{
    /// <summary>SIGTERM: waits for clients to disconnect.</summary>
    Smart,

    /// <summary>SIGINT: aborts transactions, writes a shutdown checkpoint and exits.</summary>
    Fast,

    /// <summary>SIGQUIT: exits without a checkpoint. The next start runs crash recovery.</summary>
    Immediate,
}

public enum StartOutcome
{
    Running,
    StillStarting,
    Failed,
    DeadlinePassed,
}

public sealed record StartResult(StartOutcome Outcome, string Detail);

/// <summary>Describes how to create a replica.</summary>
/// <param name="Source">The server to copy; if null, only methods that need no source server are tried.</param>
/// <param name="ForceBaseBackup">Whether to use pg_basebackup regardless of the configured methods.</param>
/// <param name="SystemIdentifier">
/// The system identifier that the new data directory must have; empty if unknown.
/// </param>
public sealed record ReplicaCreationPlan(Upstream? Source, bool ForceBaseBackup = false, string SystemIdentifier = "");

/// <summary>Describes how to start the server.</summary>
/// <param name="AsPrimary">True to start read-write, false to start in recovery.</param>
/// <param name="Follow">The server to stream from; null for none.</param>
/// <param name="ExpectedDirectory">If set, the start fails unless the data directory still has this identity.</param>
/// <param name="SyncStandbyNames">
/// For a primary, the initial <c>synchronous_standby_names</c>; null keeps the current value. See
/// <see cref="IPostgresServer.SetSyncStandbyNamesAsync"/>.
/// </param>
public sealed record StartPlan(
    bool AsPrimary,
    Upstream? Follow,
    FileIdentity ExpectedDirectory = default,
    string? SyncStandbyNames = null
)
{
    /// <summary>
    /// Whether the standby starts with an empty <c>restore_command</c> and <c>recovery_end_command</c>. The configured
    /// commands return when the configuration is next applied.
    /// </summary>
    public bool SkipsRecoveryCommands { get; init; }
}

/// <summary>Describes the configuration to apply.</summary>
/// <param name="Follow">The server that a standby streams from; null for none. Ignored on a primary.</param>
/// <param name="Force">Whether to rewrite the files and reload even if nothing changed, as after SIGHUP.</param>
/// <param name="IsStarting">
/// Whether the server is still starting up. If so, it is signaled to reload but is not queried.
/// </param>
public sealed record ApplyPlan(bool IsPrimary, Upstream? Follow, bool Force, bool IsStarting = false);

/// <summary>The result of applying a configuration.</summary>
/// <param name="Reloaded">Whether the server was signaled to reload.</param>
/// <param name="PendingRestart">The changed parameters that require a restart.</param>
public sealed record ApplyResult(
    bool Succeeded,
    bool Reloaded,
    ImmutableArray<PendingParameter> PendingRestart,
    string Detail
);

/// <summary>Another server, used as the source for streaming, a base backup or pg_rewind.</summary>
/// <param name="ConnUrl">The server's PostgreSQL URL. For a member, the URL comes from its member key.</param>
/// <param name="Remote">
/// Set if the server is the remote primary of a standby cluster. <see cref="ConnUrl"/> may then list several hosts.
/// </param>
public sealed record Upstream(NodeName Name, string ConnUrl, StandbyCluster? Remote = null)
{
    /// <summary>Whether the server can be contacted. False if WAL comes only from an archive.</summary>
    public bool HasAddress => ConnUrl.Length > 0;
}

/// <summary>Data from <c>pg_control</c> and the last WAL records.</summary>
/// <param name="FinalPosition">
/// The LSN that a standby must have received to have every commit: the shutdown checkpoint, or the WAL switch record
/// just before it if archiving forced one. Unknown unless the shutdown was clean.
/// </param>
/// <param name="MinimumRecoveryEnd">The minimum recovery point of a standby; otherwise unknown.</param>
/// <param name="EndOfCheckpoint">
/// The LSN at which the record after the shutdown checkpoint would begin; may be unknown.
/// </param>
/// <param name="HasChecksumsOrWalLogHints">
/// Whether data checksums or <c>wal_log_hints</c> are on, as pg_rewind requires.
/// </param>
public sealed record ControlFacts(
    string SystemIdentifier,
    ControlState State,
    WalPosition Checkpoint,
    Lsn FinalPosition,
    WalPosition MinimumRecoveryEnd,
    Lsn EndOfCheckpoint,
    bool HasChecksumsOrWalLogHints
);

/// <summary>The inputs for deciding whether the local timeline has diverged from the leader's history.</summary>
public sealed record DivergenceFacts
{
    /// <summary>Why the facts could not be collected; empty on success.</summary>
    public string Error { get; init; } = "";
    public string LeaderSystemIdentifier { get; init; } = "";
    public bool LeaderInRecovery { get; init; }
    public Timeline LeaderTimeline { get; init; }
    public ImmutableArray<HistoryLine> LeaderHistory { get; init; } = [];
    public WalPosition Local { get; init; }

    /// <summary>
    /// Whether the local timeline and the leader's timeline with the same ID are identical, judged by their switch
    /// points and WAL records. Null if the leader has no such timeline or no WAL is left to compare.
    /// </summary>
    public bool? IsSameTimeline { get; init; }

    /// <summary>
    /// True if <see cref="Local"/> is the position of a standby, running or stopped. False if it is the position of a
    /// primary's shutdown checkpoint.
    /// </summary>
    public bool LocalInRecovery { get; init; }

    /// <summary>The end of the local shutdown checkpoint record; may be unknown.</summary>
    public Lsn LocalEndOfCheckpoint { get; init; }

    /// <summary>
    /// Whether the running standby waits for an incomplete record at the switch point, and <c>pg_wal</c> now has the
    /// files with which a restart skips that record.
    /// </summary>
    public bool IsTimelineSwitchPrepared { get; init; }
}

public enum RewindOutcome
{
    Done,

    /// <summary>pg_rewind found that nothing had to be done.</summary>
    NotNeeded,

    /// <summary>The rewind failed although the leader was healthy, so a retry will not help.</summary>
    Failed,

    /// <summary>
    /// Nothing was changed, and the cause may be temporary, such as an unreachable leader or a full disk. The rewind
    /// will be retried.
    /// </summary>
    NotStarted,

    /// <summary>pg_rewind is missing, or neither data checksums nor <c>wal_log_hints</c> are on.</summary>
    NotPossible,
}

public sealed record RewindResult(RewindOutcome Outcome, string Detail);

public enum DiscardReason
{
    /// <summary>This agent failed to finish creating the data directory.</summary>
    CreationFailed,
    RewindFailed,
    DivergedTimelines,

    /// <summary>An operator requested a reinitialization.</summary>
    Requested,
}

/// <summary>A change to one replication slot of the local server.</summary>
public abstract record SlotChange(string Name)
{
    public sealed record CreatePhysical(string Name) : SlotChange(Name);

    /// <summary>Creates a logical slot at the current end of the WAL. Only valid on a primary.</summary>
    public sealed record CreateLogical(string Name, string Database, string Plugin) : SlotChange(Name);

    public sealed record Drop(string Name) : SlotChange(Name);

    /// <summary>Advances an inactive physical slot, so that it retains no more WAL than its consumer needs.</summary>
    public sealed record Advance(string Name, Lsn To) : SlotChange(Name);

    /// <summary>Advances the local copy of a logical slot whose subscriber is connected to another server.</summary>
    public sealed record AdvanceLogical(string Name, string Database, Lsn To) : SlotChange(Name);
}

public sealed record HistoryFile(ImmutableArray<HistoryLine> Lines, DateTimeOffset ModifiedAt);
