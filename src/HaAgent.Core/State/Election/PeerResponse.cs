using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Election;

/// <summary>A member's status, or the reason why the status is unavailable.</summary>
public closed record PeerResponse
{
    /// <summary>
    /// The cluster ID of the etcd that the member's agent reads, even if its server is stopped; 0 if it reports none.
    /// </summary>
    public ulong DcsId { get; init; }

    /// <summary>The member reported its status.</summary>
    /// <param name="Position">
    /// The flush LSN of a primary, or the greater of a standby's receive LSN and replay LSN.
    /// </param>
    /// <param name="State">The server's state; null if it is missing or this agent does not recognize it.</param>
    public sealed record Answered(
        bool InRecovery,
        Lsn Position,
        Timeline Timeline,
        Tags Tags,
        bool WatchdogFailed,
        PostgresState? State
    ) : PeerResponse
    {
        /// <summary>The state as it was reported, for the log only; empty if missing.</summary>
        public string StateText { get; init; } = "";

        /// <summary>
        /// Whether WAL replay is paused. The member must replay the WAL that it has received before it can be promoted.
        /// </summary>
        public bool ReplayPaused { get; init; }

        /// <summary>
        /// Whether the member is still replaying the WAL that it had at startup, and so has more WAL than
        /// <see cref="Position"/> shows. Always false if the member runs Patroni.
        /// </summary>
        public bool IsReplayingLocalWal { get; init; }

        /// <summary>
        /// Whether the member has WAL left to replay. That WAL may be on a newer timeline than the reported one.
        /// </summary>
        public bool HasMoreToReplay { get; init; }

        /// <summary>The replay LSN of a standby; unknown for a primary, or if the member does not report it.</summary>
        public Lsn Replayed { get; init; }

        /// <summary>Whether the member's WAL receiver is streaming.</summary>
        public bool IsStreaming { get; init; }

        /// <summary>
        /// Whether the member's WAL receiver has exceeded <c>wal_receiver_timeout</c> without disconnecting. Always
        /// false if the member runs Patroni.
        /// </summary>
        public bool IsWalReceiverHung { get; init; }

        /// <summary>
        /// The oldest session that blocks WAL replay, such as <c>process 4711 (user bi, database shop)</c>; null if
        /// none is known.
        /// </summary>
        public string? ReplayBlocker { get; init; }

        /// <summary>Whether the member's write probe fails. Always false if the member runs Patroni.</summary>
        public bool HasWriteFault { get; init; }

        /// <summary>
        /// Whether the member reaches the DCS, and stays out of the election because of a failsafe promise. Always
        /// false if the member runs Patroni.
        /// </summary>
        public bool IsBoundByPromise { get; init; }

        /// <summary>
        /// The timeline of the last leader according to the member's node record; null if the member runs Patroni.
        /// </summary>
        public Timeline? RememberedTimeline { get; init; }
    }

    /// <summary>The member gave no usable response.</summary>
    public sealed record Unreachable(PeerFailure Failure) : PeerResponse;
}
