using System.Collections.Immutable;
using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>The result of the probe query, or the reason why there is none.</summary>
public closed record SqlReading
{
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
        /// The roles and databases among those, as targets of <c>ALTER</c>, such as <c>ROLE app IN DATABASE shop</c>.
        /// </summary>
        public ImmutableArray<string> LocalCommitTargets { get; init; } = [];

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
