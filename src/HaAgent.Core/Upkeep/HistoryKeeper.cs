using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Upkeep;

/// <summary>
/// Writes <c>/history</c> and <c>/haagent/timelines</c> from the local server's timeline history file.
/// </summary>
internal sealed class HistoryKeeper(IDcs dcs, IPostgresServer postgres)
{
    /// <summary>Writes both keys if they are out of date.</summary>
    /// <returns>The outcome for each key; <see cref="WriteOutcome.Written"/> also if no write was needed.</returns>
    public async Task<(WriteOutcome History, WriteOutcome Numbers)> WriteAsync(
        NodeView v,
        Duty.WriteHistory duty,
        Instant notAfter,
        CancellationToken stop
    )
    {
        ImmutableArray<HistoryLine> lines = [];
        if (duty.Timeline.Value > 1)
        {
            if (await postgres.ReadHistoryAsync(duty.Timeline, stop) is not { Lines.IsEmpty: false } file)
            {
                return (WriteOutcome.Written, WriteOutcome.Written);
            }

            lines = HistoryRebuild.From(file, duty.Stored, v.Self, v.Settings.MaxTimelinesHistory);
        }

        var record = HistoryRecordWriter.Write(lines);
        var history =
            record == HistoryRecordWriter.Write(duty.Stored) && !IsUnreadable(v, DcsRecord.History)
                ? WriteOutcome.Written
                : await dcs.WriteAsync(DcsRecord.History, record, expected: null, notAfter, stop);
        return (history, await WriteNumbersAsync(v, duty.Timeline, lines, notAfter, stop));
    }

    private async Task<WriteOutcome> WriteNumbersAsync(
        NodeView v,
        Timeline own,
        ImmutableArray<HistoryLine> lines,
        Instant notAfter,
        CancellationToken stop
    )
    {
        if (v.Cluster is not { Timelines: var seen })
        {
            return WriteOutcome.Written;
        }

        var isCurrent = lines.IsEmpty || (seen.Current == own && seen.Leader == v.Self && seen.Highest >= own);
        if (isCurrent && !IsUnreadable(v, DcsRecord.Timelines))
        {
            return WriteOutcome.Written;
        }

        var highest = seen.Highest > own ? seen.Highest : own;
        var parent = lines.IsEmpty
            ? WalPosition.Unknown
            : new WalPosition(lines[^1].ParentTimeline, lines[^1].SwitchPoint);
        var value = TimelineNumbersWriter.Write(new TimelineNumbers(highest, own, v.Self, parent, seen.Version));
        return await dcs.WriteAsync(DcsRecord.Timelines, value, seen.Version, notAfter, stop);
    }

    private static bool IsUnreadable(NodeView v, DcsRecord record) => v.Cluster?.IsUnreadable(record) == true;
}
