using System.Globalization;
using HaAgent.Core.Model;
using HaAgent.Postgres.Config;

namespace HaAgent.Postgres.Rejoin;

/// <summary>
/// History files without a history. PostgreSQL gives a promoted server the first number that has no history file. So each of these files keeps
/// it from using a number that another server has used.
/// </summary>
/// <remarks>
/// A running standby ignores such a file: "new timeline 2 is not a child of database system timeline 1". But a standby that starts would take it
/// for the newest timeline and never finish its start. So the files are removed before a start, unless a real, newer history follows them. Then
/// they must stay, because replicas that follow through the gap ask this server for each file.
/// </remarks>
internal static class TakenTimelines
{
    /// <summary>More numbers than this are not skipped. The key in the store must then be damaged, and that must not stop a promotion.</summary>
    public const uint Most = 1000;

    private const string Mark = "# haagent: ";

    /// <summary>Makes <paramref name="next"/> the number that PostgreSQL takes, unless it knows of a newer timeline itself.</summary>
    /// <param name="current">Of the control file: no number up to it is touched.</param>
    /// <param name="next">At most <see cref="Most"/> above it.</param>
    /// <returns>How many numbers are skipped.</returns>
    /// <exception cref="IOException">A file could not be written.</exception>
    public static int PassOver(string dataDirectory, Timeline current, Timeline next)
    {
        var passed = 0;
        for (var taken = current.Value + 1; taken < next.Value; taken++)
        {
            var path = PathOf(dataDirectory, new(taken));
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

    /// <summary>Removes the files that no promotion has needed.</summary>
    /// <exception cref="IOException">A file could not be read or removed.</exception>
    public static void RemoveUnused(string dataDirectory)
    {
        var folder = Path.Combine(dataDirectory, "pg_wal");
        if (!Directory.Exists(folder))
        {
            return;
        }

        // The names are hexadecimal numbers of one length: their order is that of the timelines.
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
