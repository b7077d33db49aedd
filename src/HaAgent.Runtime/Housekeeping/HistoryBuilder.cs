using System.Collections.Immutable;
using System.Globalization;
using HaAgent.Model.Cluster;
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
    /// <param name="maxLines">The maximum number of lines, counted from the newest; 0 for no limit.</param>
    public static ImmutableArray<HistoryLine> Build(
        HistoryFile file,
        ImmutableArray<HistoryLine> stored,
        NodeName self,
        int maxLines
    )
    {
        var promotedAt = file.ModifiedAt.ToString("yyyy-MM-dd'T'HH:mm:ss.ffffffzzz", CultureInfo.InvariantCulture);
        var lines = file.Lines.Select(
            (line, i) =>
                i == file.Lines.Length - 1
                    ? line with
                    {
                        Timestamp = promotedAt,
                        NewLeader = self.Value,
                    }
                    : WithStoredDetails(line, stored)
        );
        var all = lines.ToImmutableArray();
        return maxLines > 0 && all.Length > maxLines ? all[^maxLines..] : all;
    }

    private static HistoryLine WithStoredDetails(HistoryLine line, ImmutableArray<HistoryLine> stored)
    {
        var known = stored.FirstOrDefault(old =>
            old.ParentTimeline == line.ParentTimeline && old.SwitchPoint == line.SwitchPoint
        );
        return known is null ? line : line with { Timestamp = known.Timestamp, NewLeader = known.NewLeader };
    }
}
