using HaAgent.Model.Values;

namespace HaAgent.Postgres.Wal.Files;

/// <summary>The first segment of a timeline, which lacks some of the WAL that precedes the switch point.</summary>
/// <remarks>
/// A WAL receiver fills that segment from its beginning, although the previous timeline's segment has the same WAL. If
/// it stops before the switch point, PostgreSQL prefers the new file all the same. A promotion then fails, and so does
/// every start, with "previous recovered WAL file came from timeline".
/// All methods block on the disk, and throw <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>.
/// </remarks>
/// <param name="End">The switch point, on the new timeline.</param>
/// <param name="Offset">Where the missing bytes belong.</param>
internal sealed record SwitchSegment(string FilePath, WalPosition End, int Offset, ReadOnlyMemory<byte> Missing)
{
    /// <summary>Enough for the start of a page header or the length of a record, neither of which is zero.</summary>
    private const int HeaderBytes = 8;

    /// <summary>Returns the newest segment if it holds only a part of the previous timeline's.</summary>
    public static SwitchSegment? FindIncomplete(string dataDirectory)
    {
        var directory = Path.Combine(dataDirectory, "pg_wal");
        var names = Directory.Exists(directory) ? Directory.GetFiles(directory).Select(Path.GetFileName) : [];
        if (names.OfType<string>().Where(WalSegment.IsSegmentName).Max(StringComparer.Ordinal) is not { } name)
        {
            return null;
        }

        var timeline = WalSegment.ParseTimeline(name);
        if (TimelineHistory.ReadFile(dataDirectory, timeline) is not { Lines: [.., var origin] } history)
        {
            return null;
        }

        var segment = new FileInfo(Path.Combine(directory, name));
        var size = segment.Exists ? (ulong)segment.Length : 0;
        var switchPoint = origin.SwitchPoint.Value;
        if (size == 0 || name != WalSegment.GetName(timeline, switchPoint, size))
        {
            return null;
        }

        var previous = TimelineHistory.FindTimelineBefore(history.Lines, switchPoint, timeline);
        var original = Path.Combine(directory, WalSegment.GetName(previous, switchPoint, size));
        return Compare(segment.FullName, original, new(timeline, origin.SwitchPoint), (int)(switchPoint % size));
    }

    /// <summary>Writes the missing bytes. A WAL receiver would write the same, so the server may be running.</summary>
    public void Complete()
    {
        using var file = File.OpenHandle(FilePath, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        RandomAccess.Write(file, Missing.Span, Offset);
        RandomAccess.FlushToDisk(file);
    }

    private static SwitchSegment? Compare(string segment, string original, WalPosition end, int switchOffset)
    {
        // Nearly every segment has WAL of its own timeline, and need not be read further.
        if (
            WalPageReader.Read(segment, switchOffset, HeaderBytes) is not { } header
            || header.ContainsAnyExcept((byte)0)
            || WalPageReader.Read(original, offset: 0, switchOffset) is not { } beforeSwitch
        )
        {
            return null;
        }

        var written = File.ReadAllBytes(segment).AsSpan().TrimEnd((byte)0);
        var shared = beforeSwitch.AsMemory().TrimEnd((byte)0);
        var intact = shared.Span.CommonPrefixLength(written);
        return intact < shared.Length && IsPartialCopy(written, shared.Span)
            ? new(segment, end, intact, shared[intact..])
            : null;
    }

    /// <summary>A power failure can lose any block that was not flushed, not only the last ones.</summary>
    private static bool IsPartialCopy(ReadOnlySpan<byte> copy, ReadOnlySpan<byte> original)
    {
        for (var i = 0; i < copy.Length; i++)
        {
            if (i == original.Length || (copy[i] != 0 && copy[i] != original[i]))
            {
                return false;
            }
        }

        return true;
    }
}
