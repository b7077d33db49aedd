using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Sync;

/// <summary>Tracks the short stalls of one replication connection, and the backoff that they have caused.</summary>
/// <remarks>See docs/adr/0100-replace-a-stalled-standby.md.</remarks>
/// <param name="Confirmed">The LSN that the standby has confirmed.</param>
internal sealed record StandbyStall(Lsn Confirmed)
{
    /// <summary>The initial timeout. It allows for one TCP retransmission.</summary>
    public static readonly TimeSpan MinTimeout = TimeSpan.FromMilliseconds(500);

    private const int BackoffFactor = 4;

    /// <summary>The timeout is reset after this long without a stall.</summary>
    private static readonly TimeSpan BackoffDuration = TimeSpan.FromMinutes(5);

    /// <summary>How long after a stall the standby does not displace another one.</summary>
    private static readonly TimeSpan ReturnDelay = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Whether commits have waited for the whole timeout, while this standby confirmed nothing and another one was
    /// ahead of it. It stays true until the standby advances.
    /// </summary>
    public bool HasTimedOut { get; private init; }

    /// <summary>The primary's LSN at the start of the stall. A standby that lacks it would block commits too.</summary>
    public Lsn Awaited { get; private init; }

    private Instant? OvertakenSince { get; init; }

    private Instant? LastStalledAt { get; init; }

    private TimeSpan Timeout { get; init; } = MinTimeout;

    /// <summary>Returns whether the last stall is too recent for this standby to displace another one.</summary>
    public bool IsRecent(Instant now) => now < LastStalledAt + ReturnDelay;

    /// <summary>Applies a probe of the primary.</summary>
    /// <param name="isOvertaken">Whether commits are waiting, and another standby is ahead of this one.</param>
    public StandbyStall WithProbe(Lsn confirmed, bool isOvertaken, SqlReading.Answered sql)
    {
        var now = sql.QueriedAt;
        var next =
            confirmed == Confirmed
                ? this
                : new(confirmed) { LastStalledAt = LastStalledAt, Timeout = GetNextTimeout(now) };
        Instant? since = isOvertaken || next.HasTimedOut ? next.OvertakenSince ?? now : null;
        var timeout = now < LastStalledAt + BackoffDuration ? next.Timeout : MinTimeout;
        return next with
        {
            Awaited = next.OvertakenSince is null ? sql.Position : next.Awaited,
            OvertakenSince = since,
            Timeout = timeout,
            HasTimedOut = now >= since + timeout,
            LastStalledAt = now >= since + MinTimeout ? now : LastStalledAt,
        };
    }

    /// <summary>Backs off if the standby was only slow. A longer timeout would not have helped in an outage.</summary>
    private TimeSpan GetNextTimeout(Instant now) =>
        HasTimedOut && now < OvertakenSince + WalSenderProgress.StallTimeout ? Timeout * BackoffFactor : Timeout;
}
