using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;

namespace HaAgent.Postgres.Wal.Files;

/// <summary>
/// Writes placeholder history files, so that a promotion does not reuse a timeline ID that another server has used.
/// PostgreSQL chooses the first ID that has no history file.
/// </summary>
/// <remarks>
/// A running standby ignores a placeholder ("new timeline 2 is not a child of database system timeline 1"), but a
/// starting standby would treat the placeholder as the latest timeline and never finish starting. Placeholders are
/// therefore removed before a start, unless a higher timeline has a real history file. In that case they must stay,
/// because a replica that follows this server across the skipped IDs requests the history file of each ID.
/// </remarks>
internal static class TimelinePlaceholders
{
    /// <summary>
    /// The maximum number of IDs to skip. A larger gap indicates that the record of used timelines in the DCS is
    /// corrupt. The caller then promotes without skipping any IDs.
    /// </summary>
    public const uint MaxSkipped = 1000;

    private const string CommentPrefix = "# haagent: ";

    /// <summary>
    /// Makes PostgreSQL choose <paramref name="next"/> at the promotion, unless a history file already exists for that
    /// timeline.
    /// </summary>
    /// <param name="current">The timeline in the control file. Only higher IDs get a placeholder.</param>
    /// <param name="next">Must not exceed <paramref name="current"/> by more than <see cref="MaxSkipped"/>.</param>
    /// <returns>The number of placeholders written.</returns>
    /// <exception cref="IOException">A file could not be written.</exception>
    public static int SkipTo(string dataDirectory, Timeline current, Timeline next)
    {
        var skipped = 0;
        for (var taken = current.Value + 1; taken < next.Value; taken++)
        {
            var path = GetPath(dataDirectory, new Timeline(taken));
            if (!UnixFileSystem.Exists(path))
            {
                AtomicFile.WriteData(
                    path,
                    $"{CommentPrefix}another server has used timeline {taken}. This file keeps PostgreSQL from using the number again.\n",
                    dataDirectory
                );
                skipped++;
            }
        }

        return skipped;
    }

    /// <summary>Removes the placeholders whose timeline is higher than that of every real history file.</summary>
    /// <exception cref="IOException">A file could not be read or removed.</exception>
    public static void RemoveUnused(string dataDirectory)
    {
        var walDirectory = Path.Combine(dataDirectory, "pg_wal");
        if (!Directory.Exists(walDirectory))
        {
            return;
        }

        // The names are fixed-width hexadecimal numbers, so they sort in timeline order.
        foreach (var path in Directory.GetFiles(walDirectory, "*.history").OrderDescending(StringComparer.Ordinal))
        {
            if (!IsPlaceholder(path))
            {
                return;
            }

            File.Delete(path);
        }
    }

    /// <summary>Returns the placeholder that stands for a skipped ID in the archive.</summary>
    /// <remarks>Backup tools may reject a history file without lines, so it describes an empty branch.</remarks>
    /// <param name="history">The history of that timeline, or else of a later one.</param>
    public static string FormatForArchive(Timeline skipped, IEnumerable<HistoryLine> history)
    {
        var lines = history
            .Where(line => line.ParentTimeline < skipped)
            .Select(line => $"{line.ParentTimeline}\t{line.SwitchPoint}\tskipped\n");
        return $"{CommentPrefix}the cluster has skipped timeline {skipped}.\n{string.Concat(lines)}";
    }

    /// <exception cref="IOException">The path names a history file that cannot be read.</exception>
    public static bool IsPlaceholder(string path) =>
        TimelineHistory.IsFileName(path) && IsPlaceholderText(File.ReadAllText(path));

    public static bool IsPlaceholderText(string content) => content.StartsWith(CommentPrefix, StringComparison.Ordinal);

    private static string GetPath(string dataDirectory, Timeline timeline) =>
        Path.Combine(dataDirectory, "pg_wal", TimelineHistory.GetFileName(timeline));
}
