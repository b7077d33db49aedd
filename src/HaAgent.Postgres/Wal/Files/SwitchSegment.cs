using HaAgent.Platform.FileSystem;

namespace HaAgent.Postgres.Wal.Files;

/// <summary>The first segment of a timeline, which repeats its parent's segment up to the switch point.</summary>
/// <remarks>
/// A WAL receiver fills that segment from its beginning. If it is killed before the switch point, recovery prefers the
/// new file to the parent's complete one, and every start fails with "previous recovered WAL file came from timeline".
/// </remarks>
internal static class SwitchSegment
{
    /// <summary>Enough for a page header, or for the length of a record, and neither can be zero.</summary>
    private const int HeaderBytes = 8;

    /// <summary>
    /// Removes the newest segment of a stopped server if it ends before the switch point, and the parent's segment has
    /// all of its content. Returns its name if it was removed.
    /// </summary>
    /// <exception cref="IOException">A file could not be read or removed.</exception>
    public static string? RemoveIfIncomplete(string dataDirectory)
    {
        var directory = Path.Combine(dataDirectory, "pg_wal");
        var names = Directory.Exists(directory) ? Directory.GetFiles(directory).Select(Path.GetFileName) : [];
        if (names.OfType<string>().Where(WalSegment.IsSegmentName).Max(StringComparer.Ordinal) is not { } name)
        {
            return null;
        }

        var timeline = WalSegment.ParseTimeline(name);
        var segment = Path.Combine(directory, name);
        var size = (ulong)new FileInfo(segment).Length;
        if (
            size == 0
            || TimelineHistory.ReadFile(dataDirectory, timeline) is not { Lines: [.., var origin] }
            || name != WalSegment.GetName(timeline, origin.SwitchPoint.Value, size)
        )
        {
            return null;
        }

        var parent = Path.Combine(directory, WalSegment.GetName(origin.ParentTimeline, origin.SwitchPoint.Value, size));
        if (!File.Exists(parent) || !IsShortCopy(segment, parent, (int)(origin.SwitchPoint.Value % size)))
        {
            return null;
        }

        File.Delete(segment);
        UnixFileSystem.FsyncDirectory(directory);
        return name;
    }

    private static bool IsShortCopy(string segment, string parent, int switchOffset)
    {
        // Nearly every segment has WAL of its own timeline, and need not be read further.
        using var file = File.OpenHandle(segment);
        Span<byte> header = stackalloc byte[HeaderBytes];
        if (header[..RandomAccess.Read(file, header, switchOffset)].ContainsAnyExcept((byte)0))
        {
            return false;
        }

        var written = File.ReadAllBytes(segment).AsSpan().TrimEnd((byte)0);
        var original = File.ReadAllBytes(parent);
        var shared = original.AsSpan(0, Math.Min(switchOffset, original.Length)).TrimEnd((byte)0);
        return written.Length < shared.Length && shared.StartsWith(written);
    }
}
