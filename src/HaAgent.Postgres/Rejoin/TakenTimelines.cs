using System.Globalization;
using HaAgent.Core.Model;
using HaAgent.Postgres.Config;

namespace HaAgent.Postgres.Rejoin;

/// <summary>
/// Writes empty timeline history files, so that a promotion does not reuse a timeline ID that another server has used.
/// PostgreSQL chooses the first ID that has no history file.
/// </summary>
/// <remarks>
/// A running standby ignores a placeholder ("new timeline 2 is not a child of database system timeline 1"), but a
/// starting standby would treat it as the latest timeline and never finish starting. Placeholders are therefore removed
/// before a start, unless a real history file follows them. In that case they must stay, because replicas that follow
/// across the gap request each file from this server.
/// </remarks>
internal static class TakenTimelines
{
    /// <summary>
    /// The maximum number of IDs to skip. A larger gap indicates a corrupt DCS key, which must not prevent a promotion.
    /// </summary>
    public const uint Most = 1000;

    private const string Mark = "# haagent: ";

    /// <summary>
    /// Makes PostgreSQL choose <paramref name="next"/> at the promotion, unless it already knows a newer timeline.
    /// </summary>
    /// <param name="current">The timeline in the control file. Only higher IDs get a placeholder.</param>
    /// <param name="next">At most <see cref="Most"/> above <paramref name="current"/>.</param>
    /// <returns>The number of placeholders written.</returns>
    /// <exception cref="IOException">A file could not be written.</exception>
    public static int PassOver(string dataDirectory, Timeline current, Timeline next)
    {
        var passed = 0;
        for (var taken = current.Value + 1; taken < next.Value; taken++)
        {
            var path = PathOf(dataDirectory, new Timeline(taken));
            if (!File.Exists(path))
            {
                AtomicFile.Write(
                    path,
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"{Mark}another server of this cluster has used timeline {taken}. This file keeps PostgreSQL from using the number again.\n"
                    ),
                    AtomicFile.ModeFor(path, dataDirectory)
                );
                passed++;
            }
        }

        return passed;
    }

    /// <summary>Removes the placeholders that no real history file follows.</summary>
    /// <exception cref="IOException">A file could not be read or removed.</exception>
    public static void RemoveUnused(string dataDirectory)
    {
        var folder = Path.Combine(dataDirectory, "pg_wal");
        if (!Directory.Exists(folder))
        {
            return;
        }

        // The names are fixed-width hexadecimal numbers, so they sort in timeline order.
        foreach (var path in Directory.GetFiles(folder, "*.history").OrderDescending(StringComparer.Ordinal))
        {
            if (!IsOurs(path))
            {
                return;
            }

            File.Delete(path);
        }

        static bool IsOurs(string path)
        {
            using var reader = new StreamReader(path);
            return reader.ReadLine()?.StartsWith(Mark, StringComparison.Ordinal) == true;
        }
    }

    private static string PathOf(string dataDirectory, Timeline timeline) =>
        Path.Combine(dataDirectory, "pg_wal", TimelineHistory.FileName(timeline));
}
