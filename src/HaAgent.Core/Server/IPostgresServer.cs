using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Server;

/// <summary>The local PostgreSQL. It holds no policy: it looks, and does the one thing it is asked to do.</summary>
/// <remarks>
/// No method throws for an expected failure. Methods that take <c>stop</c> end child processes as a tree when it is signalled
/// and throw <see cref="OperationCanceledException"/>. Nothing here may block the caller's thread on disk or SQL.
/// </remarks>
public interface IPostgresServer : IAsyncDisposable
{
    /// <summary>The newest reading, without waiting.</summary>
    PostgresReading Latest { get; }

    /// <summary>Raised on any thread when a reading differs in more than its date: process gone, role changed, ...</summary>
    event Action? Changed;

    /// <summary>Starts a probe unless one is in flight. It posts to <see cref="Latest"/>.</summary>
    void ProbeSoon();

    /// <summary>A reading measured after the call; shared by all who ask meanwhile. Without an answer in time its SQL part is unknown.</summary>
    Task<PostgresReading> ProbeAsync(Instant notAfter, CancellationToken stop);

    /// <summary>Creates the cluster: initdb with the configured options. Leaves nothing behind on failure but a moved-aside directory.</summary>
    Task<StepResult> InitializeAsync(CancellationToken stop);

    /// <summary>After the first start: the configured superuser, replication and rewind users, and the post_bootstrap command.</summary>
    Task<StepResult> FinishInitializeAsync(CancellationToken stop);

    /// <summary>Writes the configuration and starts the postmaster, not as a child of the agent. Ends when it accepts connections or failed.</summary>
    /// <param name="plan">As what, and whom to follow.</param>
    /// <param name="notAfter">Compared with the clock immediately before the process is created: later means <see cref="StartOutcome.TooLate"/>.</param>
    /// <param name="timeout">How long to wait for readiness; past it the outcome is <see cref="StartOutcome.StillStarting"/>.</param>
    Task<StartResult> StartAsync(StartPlan plan, Instant notAfter, TimeSpan timeout, CancellationToken stop);

    /// <summary>Signals the postmaster; false when there is none. A single-user process is never signalled.</summary>
    bool Signal(StopMode mode);

    /// <summary>The last rung: stops the postmaster where it stands, kills every process of the data directory, then the postmaster.</summary>
    void Kill();

    /// <summary>True as soon as no postmaster of this data directory exists.</summary>
    Task<bool> WaitForExitAsync(Instant notAfter, CancellationToken stop);

    /// <summary>True as soon as no client backend is left (or no postmaster); seen in /proc, not by SQL.</summary>
    Task<bool> WaitForNoClientBackendsAsync(Instant notAfter, CancellationToken stop);

    /// <summary>True as soon as the control file says one of <paramref name="states"/>; false at the deadline or when the process ended in another state.</summary>
    Task<bool> WaitForControlStateAsync(ImmutableArray<ControlState> states, Instant notAfter, CancellationToken stop);

    /// <summary>What a stop under way waits for, in words for the operator. Never empty.</summary>
    Task<string> WhatKeepsAStopAsync(Instant notAfter, CancellationToken stop);

    /// <summary>
    /// Ends the connections to replicas that take nothing any more, where a stop under way waits for them. PostgreSQL itself would wait for
    /// <c>wal_sender_timeout</c>, and nobody could write meanwhile. Takes a few seconds.
    /// </summary>
    Task EndHungWalSendersAsync(CancellationToken stop);

    /// <summary>The facts of the control file and of the last records that a hand-over and a rewind need. Null when unreadable.</summary>
    Task<ControlFacts?> ReadControlAsync(CancellationToken stop);

    /// <summary>
    /// Issues the promotion, and returns when it has begun or after 2 s; the end of recovery is seen by <see cref="WaitForControlStateAsync"/>.
    /// </summary>
    /// <param name="next">The number of the timeline that begins with it: all between this server's and this one are taken by others.</param>
    Task<StepResult> PromoteAsync(Timeline next, Instant notAfter, CancellationToken stop);

    Task<StepResult> CheckpointAsync(TimeSpan timeout, CancellationToken stop);

    /// <summary>
    /// Makes a copy of the cluster by the configured methods, in their order, until one succeeds. Leaves an empty directory when all have failed.
    /// </summary>
    Task<StepResult> CloneAsync(CopyPlan plan, CancellationToken stop);

    /// <summary>What <paramref name="leader"/> says of its timelines, and where this server stands. No judgement.</summary>
    Task<DivergenceFacts> CompareAsync(Upstream leader, CancellationToken stop);

    /// <summary>Queries every host of a standby cluster's source, then reads the end of the local WAL.</summary>
    Task<SourceSurvey> SurveySourceAsync(Upstream source, CancellationToken stop);

    /// <summary>
    /// Copies the local WAL that the leader lacks out of the data directory. Safe to repeat, and safe beside a running
    /// standby. <see cref="RewindAsync"/> does this by itself.
    /// </summary>
    /// <param name="facts">From <see cref="CompareAsync"/>.</param>
    /// <returns>Not done only if the save failed and <c>haagent.diverged_wal.required</c> is on.</returns>
    Task<StepResult> SaveDivergedWalAsync(DivergenceFacts facts, CancellationToken stop);

    /// <summary>
    /// Makes a server that does not run ready for pg_rewind, by itself: one that crashed recovers first, which may take hours.
    /// </summary>
    /// <returns>Why it cannot be rewound; null when it can.</returns>
    Task<RewindResult?> PrepareRewindAsync(CancellationToken stop);

    /// <summary>pg_rewind from <paramref name="leader"/>, after whatever <see cref="PrepareRewindAsync"/> has left to do.</summary>
    Task<RewindResult> RewindAsync(Upstream leader, CancellationToken stop);

    /// <summary>Removes the data directory, or moves it aside to <c>.failed</c> when a server in it ever accepted connections.</summary>
    Task<StepResult> DiscardDataDirectoryAsync(DiscardReason reason, CancellationToken stop);

    /// <summary>Makes configuration and recovery settings what they should be; reloads a running server if anything differs.</summary>
    Task<ApplyResult> ApplyAsync(ApplyPlan plan, CancellationToken stop);

    /// <summary>
    /// Sets <c>synchronous_standby_names</c> of a running server, over the operator's own value, and waits until it is in force. It stays through
    /// restarts as a primary. It ends with the synchronous mode: the next <see cref="ApplyAsync"/> gives the operator's own value again.
    /// </summary>
    /// <param name="names">Empty: a commit waits for nobody.</param>
    /// <returns>Not done: it may come into force later, or <c>ALTER SYSTEM</c> has set another value. A reading tells what is in force.</returns>
    /// <remarks>A standby has a placeholder from its start on, and gets its names right before its promotion: so its first commit waits already.</remarks>
    Task<StepResult> SetCommitNamesAsync(string names, CancellationToken stop);

    /// <summary>Creates, drops and advances replication slots.</summary>
    /// <remarks>
    /// A logical slot is only ready when all transactions of that moment have ended, and moving one reads the WAL up to there. What is not done within a
    /// minute goes on in the server.
    /// </remarks>
    Task<StepResult> ChangeSlotsAsync(ImmutableArray<SlotChange> changes, CancellationToken stop);

    /// <summary>Asks the running primary about logical slots; and looks whether this server could use those that it does not have.</summary>
    /// <param name="own">The physical slot there through which WAL comes to this server.</param>
    Task<LeaderSlots> AskSlotsAsync(
        Upstream leader,
        string own,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken stop
    );

    /// <summary>Fetches from the primary the WAL that the local copy of a logical slot needs and lacks.</summary>
    /// <remarks>The replica keeps running. One call takes at most a minute, and the next one continues.</remarks>
    /// <returns>The state of the copy afterwards. Errors are returned, not thrown.</returns>
    Task<SlotWalFetch> FetchSlotWalAsync(Upstream leader, string slot, CancellationToken stop);

    /// <summary>Puts copies of the leader's logical slots in place. No server may run here.</summary>
    Task<StepResult> CopySlotsAsync(Upstream leader, ImmutableArray<PermanentSlot> slots, CancellationToken stop);

    /// <summary>What is free where the WAL lies; null: the disk did not tell in time.</summary>
    Task<ByteCount?> RoomForWalAsync(CancellationToken stop);

    /// <summary>Lets replay go on that PostgreSQL itself has halted, for want of larger limits. A pause that somebody asked for stays.</summary>
    Task<StepResult> ResumeReplayAsync(CancellationToken stop);

    /// <summary>The history file of a timeline, as lines (parent, switch point, reason), and its modification time. Null when there is none.</summary>
    Task<HistoryFile?> ReadHistoryAsync(Timeline timeline, CancellationToken stop);
}

/// <param name="Detail">For the operator: what failed and what the tool said; empty when done.</param>
public sealed record StepResult(bool Done, string Detail, TimeSpan Took)
{
    /// <summary>The step threw an exception, which has been logged.</summary>
    internal static StepResult InternalError { get; } = Failed("internal error");

    public static StepResult Ok(TimeSpan took) => new(true, "", took);

    public static StepResult Failed(string detail, TimeSpan took = default) => new(false, detail, took);
}

public enum StopMode
{
    /// <summary>SIGTERM: wait for clients.</summary>
    Smart,

    /// <summary>SIGINT: roll back, checkpoint, end.</summary>
    Fast,

    /// <summary>SIGQUIT: end at once, recover at the next start.</summary>
    Immediate,
}

public enum StartOutcome
{
    Running,
    StillStarting,
    Failed,
    TooLate,
}

public sealed record StartResult(StartOutcome Outcome, string Detail);

/// <param name="Source">Whom to copy; null: nobody, so that only methods are tried that need no other server.</param>
/// <param name="Plain">By pg_basebackup, whatever is configured.</param>
/// <param name="SystemIdentifier">Of the cluster that it must be a copy of; empty: not known.</param>
public sealed record CopyPlan(Upstream? Source, bool Plain = false, string SystemIdentifier = "");

/// <param name="AsPrimary">Start writable: no signal file. Otherwise in recovery.</param>
/// <param name="Follow">Whom to stream from; null: nobody.</param>
/// <param name="Only">Start from this data directory and fail if another lies there by now; the default: from whatever lies there.</param>
/// <param name="CommitNames">
/// As primary: <c>synchronous_standby_names</c> from the first commit on, as for <see cref="IPostgresServer.SetCommitNamesAsync"/>. Null: as it was.
/// </param>
public sealed record StartPlan(
    bool AsPrimary,
    Upstream? Follow,
    FileIdentity Only = default,
    string? CommitNames = null
);

/// <param name="Follow">For a standby: whom to stream from; null: nobody. Not looked at on a primary.</param>
/// <param name="Force">Rewrite and reload even when nothing differs (SIGHUP).</param>
/// <param name="Starting">The server takes no connections yet: it is told to reload, and asked nothing.</param>
public sealed record ApplyPlan(bool IsPrimary, Upstream? Follow, bool Force, bool Starting = false);

/// <param name="Reloaded">The server was told to reload.</param>
/// <param name="PendingRestart">Parameters that need a restart, with old and new value.</param>
public sealed record ApplyResult(
    bool Done,
    bool Reloaded,
    ImmutableArray<PendingParameter> PendingRestart,
    string Detail
);

public sealed record PendingParameter(string Name, string OldValue, string NewValue);

/// <summary>Another server to stream from, clone from or rewind from.</summary>
/// <param name="ConnUrl">As its member key publishes it.</param>
/// <param name="Remote">Set for the primary of another cluster, which this whole cluster follows. Then <paramref name="ConnUrl"/> may name several hosts.</param>
public sealed record Upstream(NodeName Name, string ConnUrl, StandbyCluster? Remote = null)
{
    /// <summary>It can be asked: WAL does not come from an archive alone.</summary>
    public bool HasAddress => ConnUrl.Length > 0;
}

/// <param name="FinalPosition">
/// What a standby must have received to have everything: the shutdown checkpoint, or the WAL switch record right before it when archiving
/// forced one. Unknown unless cleanly shut down.
/// </param>
/// <param name="MinimumRecoveryEnd">Of a standby; unknown otherwise.</param>
/// <param name="EndOfCheckpoint">Where the record after the shutdown checkpoint would begin; unknown when it could not be told.</param>
public sealed record ControlFacts(
    string SystemIdentifier,
    ControlState State,
    WalPosition Checkpoint,
    Lsn FinalPosition,
    WalPosition MinimumRecoveryEnd,
    Lsn EndOfCheckpoint,
    bool ChecksumsOrHints
);

/// <summary>Material for the judgement whether the own history has left the leader's.</summary>
public sealed record DivergenceFacts
{
    /// <summary>Why nothing can be said; empty when all below is known.</summary>
    public string Unknown { get; init; } = "";
    public string LeaderSystemIdentifier { get; init; } = "";
    public bool LeaderInRecovery { get; init; }
    public Timeline LeaderTimeline { get; init; }
    public ImmutableArray<HistoryLine> LeaderHistory { get; init; } = [];
    public WalPosition Local { get; init; }

    /// <summary>
    /// The leader's history has a timeline of the number that the local server is on, and it is the same one: told by where it began and by its
    /// records. Null: there is none, or no WAL is left that would tell.
    /// </summary>
    public bool? IsSameTimeline { get; init; }

    /// <summary>The local position is that of a standby (running or stopped in recovery), not of a shutdown checkpoint.</summary>
    public bool LocalInRecovery { get; init; }

    /// <summary>End of the local shutdown checkpoint record; unknown if it could not be told.</summary>
    public Lsn LocalEndOfCheckpoint { get; init; }
}

public enum RewindOutcome
{
    Done,

    /// <summary>pg_rewind found that nothing had to be done.</summary>
    NotNeeded,

    /// <summary>It failed while the leader was well: repeating it will not help.</summary>
    Failed,

    /// <summary>Nothing was changed, and the reason may pass: the leader was away or refused, a disk was full, an operator can help. So it is tried again.</summary>
    NotBegun,

    /// <summary>The tool or a prerequisite (checksums, wal_log_hints) is missing.</summary>
    NotPossible,
}

public sealed record RewindResult(RewindOutcome Outcome, string Detail);

public enum DiscardReason
{
    /// <summary>Its creation by this agent did not end well.</summary>
    CreationFailed,
    RewindFailed,
    DivergedTimelines,

    /// <summary>An operator wants a new copy.</summary>
    Requested,
}

public abstract record SlotChange(string Name)
{
    public sealed record CreatePhysical(string Name) : SlotChange(Name);

    /// <summary>It begins at the present end of the WAL: only a primary can.</summary>
    public sealed record CreateLogical(string Name, string Database, string Plugin) : SlotChange(Name);

    public sealed record Drop(string Name) : SlotChange(Name);

    /// <summary>Moves an unused slot forward, so that it holds back no more WAL than its owner needs.</summary>
    public sealed record Advance(string Name, Lsn To) : SlotChange(Name);

    /// <summary>Moves a logical slot that its subscriber uses elsewhere.</summary>
    public sealed record AdvanceLogical(string Name, string Database, Lsn To) : SlotChange(Name);
}

public sealed record HistoryFile(ImmutableArray<HistoryLine> Lines, DateTimeOffset ModifiedAt);
