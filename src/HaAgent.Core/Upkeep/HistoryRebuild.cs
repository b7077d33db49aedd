using System.Collections.Immutable;
using System.Globalization;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Upkeep;

/// <summary>
/// Builds the content of <c>/history</c> from the local history file, whose last line is this node's promotion.
/// </summary>
internal static class HistoryRebuild
{
    /// <summary>Merges the file with the timestamps and leader names that are already stored.</summary>
    /// <param name="keep">The maximum number of lines, counted from the newest; 0 for no limit.</param>
    public static ImmutableArray<HistoryLine> From(
        HistoryFile file,
        ImmutableArray<HistoryLine> stored,
        NodeName self,
        int keep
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
                    : Known(line, stored)
        );
        var all = lines.ToImmutableArray();
        return keep > 0 && all.Length > keep ? all[^keep..] : all;
    }

    private static HistoryLine Known(HistoryLine line, ImmutableArray<HistoryLine> stored)
    {
        var known = stored.FirstOrDefault(old =>
            old.ParentTimeline == line.ParentTimeline && old.SwitchPoint == line.SwitchPoint
        );
        return known is null ? line : line with { Timestamp = known.Timestamp, NewLeader = known.NewLeader };
    }
}
