using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.Linux;

namespace HaAgent.Postgres.Wal.Files;

/// <summary>
/// Reads timeline history files, whose lines have the form <c>parent TAB switch point TAB reason</c>. See "Timelines"
/// in the PostgreSQL manual.
/// </summary>
internal static class TimelineHistory
{
    public static string GetFileName(Timeline timeline) => $"{timeline.Value:X8}.history";

    public static bool IsFileName(string name) => name.EndsWith(".history", StringComparison.Ordinal);

    /// <summary>Parses a history file, skipping comments, blank lines and malformed lines.</summary>
    public static ImmutableArray<HistoryLine> Parse(string content)
    {
        var lines = ImmutableArray.CreateBuilder<HistoryLine>();
        foreach (var line in content.Split('\n'))
        {
            var fields = line.Split('\t', 3, StringSplitOptions.TrimEntries);
            if (
                fields.Length >= 2
                && TryParseTimeline(fields[0], out var parent)
                && TryParseSwitchPoint(fields[1], out var switchPoint)
            )
            {
                // Escape the reason, because it may contain the name of a restore point, which is arbitrary text, and
                // GET /history publishes it.
                var reason = fields.Length > 2 ? PrintableText.Escape(fields[2]) : "";
                lines.Add(new HistoryLine(new Timeline(parent), switchPoint, reason, null, null));
            }
        }

        return lines.ToImmutable();
    }

    /// <summary>
    /// Reads the history file of a timeline from <c>pg_wal</c>. Returns null if the file is missing or unreadable.
    /// </summary>
    public static HistoryFile? ReadFile(string dataDirectory, Timeline timeline)
    {
        var path = Path.Combine(dataDirectory, "pg_wal", GetFileName(timeline));
        return File.Exists(path)
            ? OptionalRead.Run(() => new HistoryFile(Parse(File.ReadAllText(path)), File.GetLastWriteTimeUtc(path)))
            : null;
    }

    /// <summary>Returns the timeline that has written the WAL just before an LSN.</summary>
    /// <param name="last">The timeline to which the history leads.</param>
    public static Timeline FindTimelineBefore(IEnumerable<HistoryLine> history, ulong lsn, Timeline last)
    {
        // After a restore to a time before a switch point, the later line has the lower LSN, and overrides the other.
        var later = history.Reverse().TakeWhile(line => line.SwitchPoint.Value >= lsn);
        return later.LastOrDefault()?.ParentTimeline ?? last;
    }

    private static bool TryParseTimeline(string text, out uint id) =>
        Digits.TryParse(text, out id) && id is > 0 and < Timeline.MaxId;

    private static bool TryParseSwitchPoint(string text, out Lsn lsn) =>
        Lsn.TryParse(text, out lsn) && lsn.Value is > 0 and <= long.MaxValue;
}
