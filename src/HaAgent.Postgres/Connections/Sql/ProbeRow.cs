using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Postgres.Connections.Sql;

/// <summary>Parses the result row of <see cref="PostgresQueries.Probe"/>, the query for the server's status.</summary>
internal static class ProbeRow
{
    private const string RetryWaitEvent = "RecoveryRetrieveRetryInterval";

    /// <summary>Parses the row, in which SQL NULL is null.</summary>
    /// <returns>The reading, <c>server_version_num</c>, and whether the timeline came from a WAL receiver.</returns>
    public static (SqlReading.Answered Reading, int Version, bool HasReceiver) Read(object?[] row, Instant queriedAt)
    {
        var inRecovery = (bool)row[ProbeColumn.InRecovery]!;
        var checkpointTimeline = ReadTimeline(row, ProbeColumn.CheckpointTimeline);
        var receivedTimeline = ReadTimeline(row, ProbeColumn.ReceivedTimeline);
        var timeline = inRecovery
            ? GetStandbyTimeline(row, receivedTimeline, checkpointTimeline)
            : WalSegment.ParseTimeline((string)row[ProbeColumn.PrimaryTimeline]!);
        var restoreCommand = (string)row[ProbeColumn.RestoreCommand]!;
        var reading = new SqlReading.Answered
        {
            QueriedAt = queriedAt,
            InRecovery = inRecovery,
            Timeline = timeline,
            Flushed = ReadLsn(row, ProbeColumn.FlushLsn),
            Received = ReadLsn(row, ProbeColumn.ReceiveLsn),
            Replayed = ReadLsn(row, ProbeColumn.ReplayLsn),
            LatestEnd = ReadLsn(row, ProbeColumn.LatestEndLsn),
            ReplayedAt = ReadTimestamp(row, ProbeColumn.ReplayTimestamp),
            ReplayPaused = (bool)row[ProbeColumn.IsReplayPaused]!,
            IsReplayingLocalWal = inRecovery && !HasReachedEndOfLocalWal(row),
            IsWaitingToRetry = row[ProbeColumn.StartupWaitEvent] is RetryWaitEvent,
            ReplicationState = inRecovery ? GetReplicationState(row, restoreCommand) : ReplicationState.None,
            IsWalReceiverHung = (bool)row[ProbeColumn.IsWalReceiverHung]!,
            ReplayBlocker = (string?)row[ProbeColumn.ReplayBlocker],
            RestoreCommand = restoreCommand.Length > 0 ? restoreCommand : null,
            PostmasterStartTime = ReadTimestamp(row, ProbeColumn.PostmasterStartTime),
            SynchronousCommit = (string)row[ProbeColumn.SynchronousCommit]!,
            HasLocalCommitOverride = row[ProbeColumn.HasLocalCommitOverride] is true,
            LocalCommitTargets = ReadJsonRows(row, ProbeColumn.LocalCommitTargetsJson, entry => $"{entry[0]}"),
            MeetsRewindRequirements = row[ProbeColumn.MeetsRewindRequirements] is true,
            SynchronizedStandbySlots =
            [
                .. $"{row[ProbeColumn.SynchronizedStandbySlots]}".Split(
                    [',', ' ', '"'],
                    StringSplitOptions.RemoveEmptyEntries
                ),
            ],
            SynchronousStandbyNames = (string)row[ProbeColumn.SynchronousStandbyNames]!,
            IsCheckpointerIdle = row[ProbeColumn.IsCheckpointerIdle] is true,
            HasWaitingCommits = row[ProbeColumn.HasWaitingCommits] is true,
            CheckpointerPid = (int?)row[ProbeColumn.CheckpointerPid],
            WalSenders = ReadWalSenders(row, ProbeColumn.WalSendersJson),
            Slots = ReadSlots(row, ProbeColumn.SlotsJson),
        };
        return (reading, (int)row[ProbeColumn.ServerVersion]!, receivedTimeline.IsKnown);
    }

    /// <summary>A standby requests streaming, or waits to retry, only at the end of its local WAL.</summary>
    private static bool HasReachedEndOfLocalWal(object?[] row) =>
        row[ProbeColumn.FlushLsn] is not null
        || row[ProbeColumn.StartupWaitEvent] is RetryWaitEvent or "RecoveryWalStream";

    private static Timeline GetStandbyTimeline(object?[] row, Timeline received, Timeline checkpoint) =>
        received.IsKnown ? received : Timeline.Max(checkpoint, ReadTimeline(row, ProbeColumn.MinRecoveryTimeline));

    private static ReplicationState GetReplicationState(object?[] row, string restoreCommand)
    {
        if (row[ProbeColumn.ReceiverStatus] is "streaming")
        {
            return ReplicationState.Streaming;
        }

        return restoreCommand.Length > 0 ? ReplicationState.InArchiveRecovery : ReplicationState.None;
    }

    private static ImmutableArray<WalSender> ReadWalSenders(object?[] row, int column) =>
        ReadJsonRows(row, column, entry => new WalSender(
            entry[WalSenderField.Pid].GetInt32(),
            ReadString(entry[WalSenderField.User]) ?? "",
            ReadString(entry[WalSenderField.ApplicationName]) ?? "",
            ReadString(entry[WalSenderField.ClientAddress]),
            ParseWalSenderState(ReadString(entry[WalSenderField.State])),
            ParseSyncState(ReadString(entry[WalSenderField.SyncState])),
            entry[WalSenderField.SyncPriority].ValueKind == JsonValueKind.Number
                ? entry[WalSenderField.SyncPriority].GetInt32()
                : 0,
            ReadLsn(entry[WalSenderField.FlushLsn])
        )
        {
            StateText = ReadString(entry[WalSenderField.State]) ?? "",
            SyncStateText = ReadString(entry[WalSenderField.SyncState]) ?? "",
            Written = ReadLsn(entry[WalSenderField.WriteLsn]),
            Replayed = ReadLsn(entry[WalSenderField.ReplayLsn]),
            Slot = ReadString(entry[WalSenderField.SlotName]),
            IsPhysical = entry[WalSenderField.IsPhysical].ValueKind == JsonValueKind.True,
        });

    private static WalSenderState ParseWalSenderState(string? text) =>
        text switch
        {
            "startup" => WalSenderState.Startup,
            "catchup" => WalSenderState.Catchup,
            "streaming" => WalSenderState.Streaming,
            "backup" => WalSenderState.Backup,
            "stopping" => WalSenderState.Stopping,
            _ => WalSenderState.Unknown,
        };

    private static WalSenderSyncState ParseSyncState(string? text) =>
        text switch
        {
            "async" => WalSenderSyncState.Async,
            "potential" => WalSenderSyncState.Potential,
            "quorum" => WalSenderSyncState.Quorum,
            "sync" => WalSenderSyncState.Sync,
            _ => WalSenderSyncState.Unknown,
        };

    private static ImmutableArray<SlotReading> ReadSlots(object?[] row, int column) =>
        ReadJsonRows(row, column, entry => new SlotReading(
            ReadString(entry[SlotField.Name]) ?? "",
            IsPhysical: ReadString(entry[SlotField.Type]) == "physical",
            Active: entry[SlotField.IsActive].GetBoolean(),
            Restart: ReadLsn(entry[SlotField.RestartLsn]),
            ConfirmedFlush: ReadLsn(entry[SlotField.ConfirmedFlushLsn]),
            HasXmin: entry[SlotField.HasXmin].GetBoolean(),
            Database: ReadString(entry[SlotField.Database]),
            Plugin: ReadString(entry[SlotField.Plugin]),
            IsLost: ReadString(entry[SlotField.WalStatus]) == "lost"
        )
        {
            CatalogXmin = ReadString(entry[SlotField.CatalogXmin]) is { } xid
                ? uint.Parse(xid, CultureInfo.InvariantCulture)
                : null,
            XminAge = entry[SlotField.XminAge].GetInt32(),
            IsFailover = entry[SlotField.IsFailover].ValueKind == JsonValueKind.True,
            IsSynchronized = entry[SlotField.IsSynchronized].ValueKind == JsonValueKind.True,
            BlocksSynchronization =
                entry[SlotField.IsFailover].ValueKind == JsonValueKind.True
                && entry[SlotField.IsUnsynchronizedOnStandby].ValueKind == JsonValueKind.True,
        });

    private static ImmutableArray<T> ReadJsonRows<T>(object?[] row, int column, Func<JsonElement, T> read)
    {
        if (row[column] is null)
        {
            return [];
        }

        using var document = JsonDocument.Parse((string)row[column]!);
        return [.. document.RootElement.EnumerateArray().Select(read)];
    }

    private static string? ReadString(JsonElement element) =>
        element.ValueKind == JsonValueKind.String ? element.GetString() : null;

    private static Lsn ReadLsn(JsonElement element) =>
        Lsn.TryParse(ReadString(element), out var lsn) ? lsn : Lsn.Unknown;

    private static Lsn ReadLsn(object?[] row, int column) =>
        Lsn.TryParse((string?)row[column], out var lsn) ? lsn : Lsn.Unknown;

    private static Timeline ReadTimeline(object?[] row, int column) =>
        row[column] is null ? Timeline.Unknown : new Timeline((uint)(int)row[column]!);

    private static DateTimeOffset? ReadTimestamp(object?[] row, int column) =>
        row[column] is null ? null : ReadTimestamp((double)row[column]!);

    /// <summary>
    /// Converts seconds since the Unix epoch to a timestamp. Returns null outside the years 1970 to 9999, because
    /// PostgreSQL's timestamps have a wider range than .NET's and include infinity.
    /// </summary>
    internal static DateTimeOffset? ReadTimestamp(double epochSeconds) =>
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
        public const int StartupWaitEvent = 20;
        public const int CheckpointerPid = 21;
        public const int IsWalReceiverHung = 22;
        public const int ReplayBlocker = 23;
        public const int HasLocalCommitOverride = 24;
        public const int SynchronizedStandbySlots = 25;
        public const int MeetsRewindRequirements = 26;
        public const int HasWaitingCommits = 27;
        public const int LocalCommitTargetsJson = 28;
    }

    /// <summary>The positions in an element of <see cref="ProbeColumn.WalSendersJson"/>.</summary>
    private static class WalSenderField
    {
        public const int Pid = 0;
        public const int User = 1;
        public const int ApplicationName = 2;
        public const int ClientAddress = 3;
        public const int State = 4;
        public const int SyncState = 5;
        public const int SyncPriority = 6;
        public const int FlushLsn = 7;
        public const int WriteLsn = 8;
        public const int ReplayLsn = 9;
        public const int SlotName = 10;
        public const int IsPhysical = 11;
    }

    /// <summary>The positions in an element of <see cref="ProbeColumn.SlotsJson"/>.</summary>
    private static class SlotField
    {
        public const int Name = 0;
        public const int Type = 1;
        public const int IsActive = 2;
        public const int RestartLsn = 3;
        public const int ConfirmedFlushLsn = 4;
        public const int HasXmin = 5;
        public const int Database = 6;
        public const int Plugin = 7;
        public const int WalStatus = 8;
        public const int CatalogXmin = 9;
        public const int IsFailover = 10;
        public const int IsUnsynchronizedOnStandby = 11;
        public const int IsSynchronized = 12;
        public const int XminAge = 13;
    }
}
