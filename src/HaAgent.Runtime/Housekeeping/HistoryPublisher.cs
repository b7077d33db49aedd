using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>
/// Writes <c>/history</c> and <c>/haagent/timelines</c>. The latter records the timeline IDs used so far. Both keys are
/// built from the local server's timeline history file.
/// </summary>
internal sealed class HistoryPublisher(IDcs dcs, IServerWal postgres)
{
    /// <summary>
    /// Writes each of the two keys if it is out of date. Timeline 1 has no history file, and its history is empty. On
    /// any other timeline, nothing is written if the file is missing or empty.
    /// </summary>
    /// <returns>
    /// The outcome for each key. A key whose write was skipped is reported as <see cref="WriteOutcome.Written"/>.
    /// </returns>
    public async Task<(WriteOutcome History, WriteOutcome Timelines)> WriteAsync(
        NodeView view,
        HousekeepingTask.WriteHistory task,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        ImmutableArray<HistoryLine> lines = [];
        if (task.Timeline.Value > 1)
        {
            if (await postgres.ReadHistoryAsync(task.Timeline, cancellationToken) is not { Lines.IsEmpty: false } file)
            {
                return (WriteOutcome.Written, WriteOutcome.Written);
            }

            lines = HistoryBuilder.Build(file, task.Stored, view.Self, view.Settings.MaxTimelinesHistory);
        }

        var record = HistoryRecord.Write(lines);
        var history =
            record == HistoryRecord.Write(task.Stored) && !IsUnreadable(view, DcsRecord.History)
                ? WriteOutcome.Written
                : await dcs.WriteAsync(DcsRecord.History, record, expected: null, deadline, cancellationToken);
        return (history, await WriteTimelinesAsync(view, task.Timeline, lines, deadline, cancellationToken));
    }

    private async Task<WriteOutcome> WriteTimelinesAsync(
        NodeView view,
        Timeline timeline,
        ImmutableArray<HistoryLine> lines,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        if (view.Cluster is not { Timelines: var stored } cluster || cluster.FindNewer(DcsRecord.Timelines) is not null)
        {
            return WriteOutcome.Written;
        }

        var isCurrent =
            lines.IsEmpty || (stored.Current == timeline && stored.Leader == view.Self && stored.Highest >= timeline);
        if (isCurrent && !stored.WasLeftByForce(timeline) && !IsUnreadable(view, DcsRecord.Timelines))
        {
            return WriteOutcome.Written;
        }

        var highest = stored.Highest > timeline ? stored.Highest : timeline;
        var parent = lines.IsEmpty
            ? WalPosition.Unknown
            : new WalPosition(lines[^1].ParentTimeline, lines[^1].SwitchPoint);
        var value = TimelineNumbersRecord.Write(
            new TimelineNumbers(highest, timeline, view.Self, parent, stored.Version)
            {
                // A forced failover can end before its promotion, after which the old primary continues.
                LeftByForce = stored.LeftByForce.Remove(timeline),
                Reservation = timeline >= stored.Highest ? stored.Reservation : null,
            }
        );
        return await dcs.WriteAsync(DcsRecord.Timelines, value, stored.Version, deadline, cancellationToken);
    }

    private static bool IsUnreadable(NodeView view, DcsRecord record) => view.Cluster?.IsUnreadable(record) == true;
}
