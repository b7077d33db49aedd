using System.Collections.Immutable;
using System.Data.Common;
using System.Globalization;
using System.Text.Json;
using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Postgres.Sql;

/// <summary>Converts the result row of <see cref="PostgresQueries.Probe"/> to a reading.</summary>
internal static class ProbeRow
{
    /// <returns>The reading, <c>server_version_num</c>, and whether the timeline came from a WAL receiver.</returns>
    public static (SqlReading.Answered Reading, int Version, bool HasReceiver) Read(DbDataReader row, Instant askedAt)
    {
        var inRecovery = row.GetBoolean(ProbeColumn.InRecovery);
        var ofControlFile = Tli(row, ProbeColumn.CheckpointTimeline);
        var receivedTimeline = Tli(row, ProbeColumn.ReceivedTimeline);
        var timeline = inRecovery
            ? GetStandbyTimeline(row, receivedTimeline, ofControlFile)
            : new Timeline(
                uint.Parse(
                    row.GetString(ProbeColumn.PrimaryTimeline),
                    NumberStyles.AllowHexSpecifier,
                    CultureInfo.InvariantCulture
                )
            );
        var restoreCommand = row.GetString(ProbeColumn.RestoreCommand);
        var reading = new SqlReading.Answered
        {
            AskedAt = askedAt,
            InRecovery = inRecovery,
            Timeline = timeline,
            Flushed = Position(row, ProbeColumn.FlushLsn),
            Received = Position(row, ProbeColumn.ReceiveLsn),
            Replayed = Position(row, ProbeColumn.ReplayLsn),
            LatestEnd = Position(row, ProbeColumn.LatestEndLsn),
            ReplayedAt = Moment(row, ProbeColumn.ReplayTimestamp),
            ReplayPaused = row.GetBoolean(ProbeColumn.IsReplayPaused),
            ReplaysOwnWal = row.GetBoolean(ProbeColumn.IsReplayingLocalWal),
            ReplicationState = inRecovery ? GetReplicationState(row, restoreCommand) : null,
            RestoreCommand = restoreCommand.Length > 0 ? restoreCommand : null,
            PostmasterStartTime = Moment(row, ProbeColumn.PostmasterStartTime),
            CheckpointOnCurrentTimeline = !inRecovery && ofControlFile == timeline,
            SynchronousCommit = row.GetString(ProbeColumn.SynchronousCommit),
            SynchronousStandbyNames = row.GetString(ProbeColumn.SynchronousStandbyNames),
            CheckpointerWaits =
                !row.IsDBNull(ProbeColumn.IsCheckpointerIdle) && row.GetBoolean(ProbeColumn.IsCheckpointerIdle),
            WalSenders = Senders(row, ProbeColumn.WalSendersJson),
            Slots = Slots(row, ProbeColumn.SlotsJson),
        };
        return (reading, row.GetInt32(ProbeColumn.ServerVersion), receivedTimeline.IsKnown);
    }

    private static Timeline GetStandbyTimeline(DbDataReader row, Timeline received, Timeline checkpoint) =>
        received.IsKnown ? received : Timeline.Max(checkpoint, Tli(row, ProbeColumn.MinRecoveryTimeline));

    private static string? GetReplicationState(DbDataReader row, string restoreCommand)
    {
        if (!row.IsDBNull(ProbeColumn.ReceiverStatus) && row.GetString(ProbeColumn.ReceiverStatus) == "streaming")
        {
            return "streaming";
        }

        return restoreCommand.Length > 0 ? "in archive recovery" : null;
    }

    private static ImmutableArray<WalSender> Senders(DbDataReader row, int column) =>
        Rows(row, column, entry => new WalSender(
            entry[0].GetInt32(),
            Text(entry[1]) ?? "",
            Text(entry[2]) ?? "",
            Text(entry[3]),
            Text(entry[4]) ?? "",
            Text(entry[5]) ?? "",
            entry[6].ValueKind == JsonValueKind.Number ? entry[6].GetInt32() : 0,
            Position(entry[7])
        )
        {
            Written = Position(entry[8]),
            Replayed = Position(entry[9]),
            Slot = Text(entry[10]),
        });

    private static ImmutableArray<SlotReading> Slots(DbDataReader row, int column) =>
        Rows(row, column, entry => new SlotReading(
            Text(entry[0]) ?? "",
            IsPhysical: Text(entry[1]) == "physical",
            Active: entry[2].GetBoolean(),
            Restart: Position(entry[3]),
            ConfirmedFlush: Position(entry[4]),
            HasXmin: entry[5].GetBoolean(),
            Database: Text(entry[6]),
            Plugin: Text(entry[7]),
            IsLost: Text(entry[8]) == "lost"
        )
        {
            CatalogXmin = Text(entry[9]) is { } xid ? uint.Parse(xid, CultureInfo.InvariantCulture) : null,
            IsFailover = entry[10].ValueKind == JsonValueKind.True,
            BlocksSynchronization =
                entry[10].ValueKind == JsonValueKind.True && entry[11].ValueKind == JsonValueKind.True,
        });

    private static ImmutableArray<T> Rows<T>(DbDataReader row, int column, Func<JsonElement, T> read)
    {
        if (row.IsDBNull(column))
        {
            return [];
        }

        using var document = JsonDocument.Parse(row.GetString(column));
        return [.. document.RootElement.EnumerateArray().Select(read)];
    }

    private static string? Text(JsonElement element) =>
        element.ValueKind == JsonValueKind.String ? element.GetString() : null;

    private static Lsn Position(JsonElement element) => Lsn.TryParse(Text(element), out var lsn) ? lsn : Lsn.Unknown;

    private static Lsn Position(DbDataReader row, int column) =>
        !row.IsDBNull(column) && Lsn.TryParse(row.GetString(column), out var lsn) ? lsn : Lsn.Unknown;

    private static Timeline Tli(DbDataReader row, int column) =>
        row.IsDBNull(column) ? Timeline.Unknown : new Timeline((uint)row.GetInt32(column));

    private static DateTimeOffset? Moment(DbDataReader row, int column) =>
        row.IsDBNull(column) ? null : Moment(row.GetDouble(column));

    /// <summary>
    /// Returns null outside the years 1970 to 9999. PostgreSQL's timestamps have a wider range, including infinity.
    /// </summary>
    internal static DateTimeOffset? Moment(double epochSeconds) =>
        epochSeconds >= 0 && epochSeconds < DateTimeOffset.MaxValue.ToUnixTimeSeconds()
            ? DateTimeOffset.UnixEpoch.AddTicks((long)(epochSeconds * TimeSpan.TicksPerSecond))
            : null;

    /// <summary>The column positions in <see cref="PostgresQueries.Probe"/>.</summary>
    private static class ProbeColumn
    {
        public const int InRecovery = 0;
        public const int PrimaryTimeline = 1;
        public const int FlushLsn = 2;
        public const int ReceivedTimeline = 3;
        public const int CheckpointTimeline = 4;
        public const int MinRecoveryTimeline = 5;
        public const int ReceiveLsn = 6;
        public const int ReplayLsn = 7;
        public const int LatestEndLsn = 8;
        public const int ReplayTimestamp = 9;
        public const int IsReplayPaused = 10;
        public const int ReceiverStatus = 11;
        public const int RestoreCommand = 12;
        public const int PostmasterStartTime = 13;
        public const int ServerVersion = 14;
        public const int SynchronousCommit = 15;
        public const int SynchronousStandbyNames = 16;
        public const int IsCheckpointerIdle = 17;
        public const int WalSendersJson = 18;
        public const int SlotsJson = 19;
        public const int IsReplayingLocalWal = 20;
    }
}
