using System.Collections.Immutable;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Sync;

/// <summary>
/// Tracks the WAL senders whose standby is behind and reports no further written WAL. Either the standby or the WAL
/// sender itself hangs. A standby that only replays slowly still writes the WAL that it receives.
/// </summary>
public sealed record WalSenderProgress
{
    public static WalSenderProgress None { get; } = new();

    /// <summary>The written LSN by PID, and since when it has been behind the primary without advancing.</summary>
    private ImmutableDictionary<int, (Lsn Written, Instant Since)> Positions { get; init; } =
        ImmutableDictionary<int, (Lsn Written, Instant Since)>.Empty;

    private Instant ProbedAt { get; init; }

    /// <summary>Returns whether the WAL sender had made no progress for this long at the last probe.</summary>
    public bool HasStalledFor(WalSender sender, TimeSpan duration) =>
        Positions.TryGetValue(sender.Pid, out var position) && ProbedAt >= position.Since + duration;

    internal WalSenderProgress WithProbe(SqlReading.Answered sql)
    {
        if (sql.QueriedAt == ProbedAt)
        {
            return this;
        }

        var positions = sql
            .WalSenders.Where(sender => !sql.InRecovery && sender.Written.IsKnown)
            .Select(sender => KeyValuePair.Create(sender.Pid, Track(sender, sql)));
        return new() { ProbedAt = sql.QueriedAt, Positions = None.Positions.SetItems(positions) };
    }

    private (Lsn Written, Instant Since) Track(WalSender sender, SqlReading.Answered sql) =>
        Positions.TryGetValue(sender.Pid, out var before)
        && before.Written == sender.Written
        && sender.Written < sql.Position
            ? before
            : (sender.Written, sql.QueriedAt);
}
