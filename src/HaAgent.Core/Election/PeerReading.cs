using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Election;

/// <summary>What one member answered to <c>GET /patroni</c>, the answer of elections.</summary>
public sealed record PeerReading(NodeName Name, Instant AskedAt, PeerAnswer Answer);

public abstract record PeerAnswer
{
    private PeerAnswer() { }

    /// <param name="Position">The furthest of received and replayed; for a primary its flush position.</param>
    public sealed record Answered(
        bool InRecovery,
        Lsn Position,
        Timeline Timeline,
        Tags Tags,
        bool WatchdogFailed,
        string State,
        string Role
    ) : PeerAnswer
    {
        /// <summary>It has received more than it shows, and would have to replay that before it could lead.</summary>
        public bool ReplayPaused { get; init; }

        /// <summary>It has started and replays its own WAL: it has more than <paramref name="Position"/>. A Patroni never says so.</summary>
        public bool ReplaysOwnWal { get; init; }

        /// <summary>It has received more than it has replayed. Its WAL may be of a newer timeline, then, than the one that it tells.</summary>
        public bool HasMoreToReplay { get; init; }

        /// <summary>Its WAL receiver is connected and streaming.</summary>
        public bool IsStreaming { get; init; }

        /// <summary>The timeline of the last leader that the member knows of; null for Patroni.</summary>
        public Timeline? ClusterTimeline { get; init; }
    }

    /// <summary>No usable answer. <paramref name="Why"/> tells a refusal (nobody listens there) from silence.</summary>
    public sealed record Unreachable(PeerSilence Why) : PeerAnswer;
}

public enum PeerSilence
{
    /// <summary>The host refused the connection: no agent listens there.</summary>
    Refused,

    /// <summary>No answer in time: nothing is known (S6).</summary>
    TimedOut,

    /// <summary>It is alive, but the two do not come together under TLS: it may be ahead, and cannot say so.</summary>
    TlsFailed,

    /// <summary>It answered without a position: its PostgreSQL cannot be asked at present.</summary>
    NoPosition,
}
