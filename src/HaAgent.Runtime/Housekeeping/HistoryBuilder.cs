using System.Collections.Immutable;
using System.Globalization;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>
/// Builds the content of <c>/history</c> from the local timeline history file. The last line of that file describes
/// this node's promotion.
/// </summary>
internal static class HistoryBuilder
{
    /// <summary>
    /// Returns the lines of the history file. The last line gets the file's modification time and this node's name.
    /// Earlier lines keep the timestamps and leader names that the DCS already has for them.
    /// </summary>
    /// <param name="stored">The current content of <c>/history</c>.</param>
    /// <param name="maxLines">The maximum number of lines, counted from the newest; 0 for the key's own limit.</param>
    public static ImmutableArray<HistoryLine> Build(
        HistoryFile file,
        ImmutableArray<HistoryLine> stored,
        NodeName self,
        int maxLines
    )
    {
        var promotedAt = file.ModifiedAt.ToString("yyyy-MM-dd'T'HH:mm:ss.ffffffzzz", CultureInfo.InvariantCulture);
        var known = stored.ToLookup(line => (line.ParentTimeline, line.SwitchPoint));
        var lines = file.Lines.Select(
            (line, i) =>
                i == file.Lines.Length - 1
                    ? line with
                    {
                        Timestamp = promotedAt,
                        NewLeader = self.Value,
                    }
                    : WithDetails(line, known[(line.ParentTimeline, line.SwitchPoint)].FirstOrDefault())
        );
        return [.. lines.TakeLast(maxLines is > 0 and < HistoryRecord.MaxLines ? maxLines : HistoryRecord.MaxLines)];
    }

    private static HistoryLine WithDetails(HistoryLine line, HistoryLine? stored) =>
        stored is null ? line : line with { Timestamp = stored.Timestamp, NewLeader = stored.NewLeader };
}
