using System.Collections.Immutable;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Repair;

/// <summary>
/// Detects whether the local data directory has less WAL than this node once had, for example after a restore from a
/// backup.
/// </summary>
/// <remarks>See docs/develop/adr/0027-write-gate.md.</remarks>
public sealed record DataEvidence
{
    /// <summary>
    /// The record in which the node persists what it knows about its data. The record is empty until the agent has seen
    /// a data directory and the DCS.
    /// </summary>
    public NodeRecord Record { get; internal init; } = new();

    /// <summary>
    /// Where the local WAL ends, if it ends before <see cref="NodeRecord.HighestPosition"/>; otherwise null.
    /// </summary>
    public WalPosition? WalEndIfBehind { get; internal init; }

    /// <summary>
    /// Where and when the running standby's WAL was found damaged; null if it was not, or has been fetched again.
    /// </summary>
    public (Lsn Lsn, Instant FoundAt)? Damage { get; private init; }

    /// <summary>
    /// When <see cref="NodeRecord.HighestPosition"/> last advanced. A probe that began before that time cannot prove
    /// that WAL is missing: of two concurrent probes, the one that began later may have run first.
    /// </summary>
    private Instant PositionAdvancedAt { get; init; }

    /// <summary>
    /// Where the WAL of verified data ended after a clean shutdown; null once a server or a job has run again. It is
    /// not saved, because a saved value could be restored together with an older copy of the data.
    /// </summary>
    private WalPosition? VerifiedEnd { get; init; }

    /// <summary>Where the WAL files ended before the server's last start; unknown if they were not read.</summary>
    internal WalPosition EndOfFiles { get; private init; }

    internal static DataEvidence From(NodeRecord record) => new() { Record = record };

    internal DataEvidence WithRecord(NodeRecord record) => this with { Record = record };

    /// <summary>
    /// Records which copy of the data is in the data directory. If the copy differs from the recorded one, for example
    /// because a backup was restored, the data is marked as unverified.
    /// </summary>
    internal DataEvidence WithCopyId(string copyId)
    {
        if (copyId.Length == 0 || copyId == Record.CopyId)
        {
            return this;
        }

        // If the old data was newer than the leader's, replacing it was the operator's decision. The new data is then
        // not required to reach the recorded position.
        var kept = Record.HasNewerHistory
            ? WithRecord(Record with { RememberedTimeline = default }).WithoutPosition()
            : this with
            {
                Damage = null,
                EndOfFiles = default,
            };
        return kept.WithRecord(
            kept.Record with
            {
                CopyId = copyId,
                IsUnverified = true,
                HasNewerHistory = false,
                WasUnreadable = false,
                PredatesRecovery = false,
            }
        );
    }

    /// <summary>Records a position up to which the leader or the local server reports flushed WAL.</summary>
    internal DataEvidence WithReportedPosition(WalPosition flushed, Instant at)
    {
        var reached = WalPosition.Max(Record.HighestPosition, flushed);
        return reached == Record.HighestPosition
            ? this
            : WithRecord(Record with { HighestPosition = reached }) with
            {
                PositionAdvancedAt = at,
            };
    }

    /// <summary>Compares the running server's WAL with the recorded position, and notes damaged WAL.</summary>
    internal DataEvidence WithProbe(SqlReading.Answered sql, Instant now)
    {
        // Just before a promotion ends, the server shows the new timeline with the LSN that it received on the old one.
        var isOnNewTimeline = sql.Timeline > Record.HighestPosition.Timeline;
        var isReplayingReceivedWal = sql.HasMoreToReplay && !sql.IsStreaming;
        if (isOnNewTimeline && isReplayingReceivedWal && sql.Received == Record.HighestPosition.Lsn)
        {
            return this;
        }

        if (sql.HasDamagedWal || HasRecoveryEndedEarly(sql))
        {
            return WithReportedPosition(sql.HasDamagedWal ? sql.WalPosition : EndOfFiles, now) with
            {
                Damage = Damage?.Lsn == sql.Replayed ? Damage : (sql.Replayed, now),
                WalEndIfBehind = new WalPosition(sql.Timeline, sql.Replayed),
            };
        }

        // Only replay proves that damaged WAL has been replaced.
        if (sql.InRecovery && Damage is { } damage && sql.Replayed <= damage.Lsn)
        {
            return this;
        }

        var durable = sql.Flushed.IsKnownRecordEnd ? Lsn.Max(sql.Flushed, sql.Replayed) : sql.Replayed;
        return WithWalEnd(sql.WalPosition, sql.IsReplayingLocalWal ? null : sql.QueriedAt, durable, now);
    }

    /// <summary>
    /// Returns whether a restarted standby has stopped before the recorded position although its files reach it. A
    /// restored copy, in contrast, lacks those files.
    /// </summary>
    private bool HasRecoveryEndedEarly(SqlReading.Answered sql)
    {
        var recorded = Record.HighestPosition;
        var hasFiles = EndOfFiles.Timeline == recorded.Timeline && EndOfFiles.Lsn >= recorded.Lsn;
        var hasEnded = sql.InRecovery && !sql.IsReplayingLocalWal && sql.QueriedAt >= PositionAdvancedAt;
        var isBehind = sql.Timeline == recorded.Timeline && sql.Position < recorded.Lsn;
        return Damage is null && hasFiles && hasEnded && isBehind;
    }

    internal DataEvidence WithEndOfFiles(WalPosition end) => this with { EndOfFiles = end };

    /// <summary>
    /// Compares the end of the local WAL with the recorded position. Either advances the recorded position or notes
    /// that WAL is missing.
    /// </summary>
    /// <param name="measuredAt">
    /// When <paramref name="end"/> was read; null if the server might have WAL beyond <paramref name="end"/>.
    /// </param>
    /// <param name="durable">
    /// The LSN up to which the local WAL is certain to survive a power loss; can be unknown.
    /// </param>
    /// <param name="now">The current time.</param>
    internal DataEvidence WithWalEnd(WalPosition end, Instant? measuredAt, Lsn durable, Instant now)
    {
        if (!end.Lsn.IsKnown || !end.Timeline.IsKnown)
        {
            return this;
        }

        // The data is not behind if it reaches the recorded LSN or is on a newer timeline. A later leader has started
        // that timeline, which supersedes any WAL that is missing from the old one.
        if (end.Timeline > Record.HighestPosition.Timeline || end.Lsn >= Record.HighestPosition.Lsn)
        {
            var advanced = durable.IsKnownRecordEnd ? WithReportedPosition(end with { Lsn = durable }, now) : this;
            return advanced with { WalEndIfBehind = null, Damage = null };
        }

        // After damage, the recorded position is all that the server had received, so reaching it again is sufficient.
        // In other cases the position is only a lower bound, and the data must be verified by a primary.
        if (Damage is not null)
        {
            return this with { WalEndIfBehind = end };
        }

        var isMeasurementCurrent = measuredAt is { } at && at >= PositionAdvancedAt;
        var isProven = WalEndIfBehind is not null || isMeasurementCurrent;
        return isProven ? WithRecord(Record with { IsUnverified = true }) with { WalEndIfBehind = end } : this;
    }

    /// <summary>
    /// Records the end of the WAL of a server that was shut down cleanly. A copy that ends at the same position as the
    /// verified data that it replaces is verified too.
    /// </summary>
    internal DataEvidence WithCleanShutdown(WalPosition end)
    {
        if (!end.Lsn.IsKnown || WalEndIfBehind is not null || (Record.IsUnverified && end != VerifiedEnd))
        {
            return this;
        }

        return this with
        {
            Record = Record with { IsUnverified = false },
            VerifiedEnd = end,
        };
    }

    /// <summary>Forgets dropped slots, because another program may reuse a name before the next probe.</summary>
    internal DataEvidence WithoutSlots(ImmutableArray<string> names) =>
        WithRecord(Record with { OwnSlots = Record.OwnSlots.RemoveAll(slot => names.Contains(slot.Name)) });

    internal DataEvidence WithoutCleanShutdown() => this with { VerifiedEnd = null };

    /// <summary>
    /// Forgets the recorded position. Used when that position is on a timeline that the cluster has abandoned.
    /// </summary>
    internal DataEvidence WithoutPosition() =>
        WithRecord(Record with { HighestPosition = default, Acknowledged = default }) with
        {
            WalEndIfBehind = null,
            Damage = null,
            EndOfFiles = default,
        };

    internal DataEvidence WithRewindCompleted() => WithRecord(Record with { IsUnverified = true }).WithoutPosition();
}
