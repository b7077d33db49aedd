using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Globalization;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres.Rejoin;

/// <summary>
/// The leader's history has a timeline with the number of the local one. This class compares the WAL to find out whether it is the same
/// timeline.
/// </summary>
/// <remarks>
/// A timeline begins with a record that holds the time of the promotion, so its first record is unique. The leader must also have the same WAL
/// as the local server directly before the local end, or before the point at which it left that timeline. No standby is further than its
/// primary, because PostgreSQL sends only what is on disk.
/// </remarks>
internal static class SharedTimeline
{
    /// <summary>Of WAL; PostgreSQL can be built with another, and no distribution does.</summary>
    private const int PageSize = 8192;

    /// <summary>Of the first page of a file; the header of others is shorter.</summary>
    private const int LongestPageHeader = 40;

    /// <summary>The offset of <c>xlp_pageaddr</c> in a page.</summary>
    private const int PositionInHeader = 8;

    /// <summary>The first record of a timeline has at least so many bytes. The time of the promotion is among them, and in its checksum.</summary>
    private const int FirstRecord = 48;

    /// <summary>Of a record: its checksum ends there.</summary>
    private const int RecordHeader = 24;

    /// <summary>Fewer bytes could be alike by chance.</summary>
    private const int Enough = 256;

    /// <summary>Of a WAL file; all sizes are multiples of it.</summary>
    private const ulong SmallestFile = 1 << 20;

    /// <param name="timeline">Of the local server.</param>
    /// <param name="newest">Of the leader, with its history in <paramref name="leaders"/>.</param>
    /// <param name="localEnd">The local WAL is known to be complete up to here; unknown: only the beginning is compared.</param>
    /// <returns>Null when the leader's history does not tell where that timeline began, or the WAL that would tell is gone.</returns>
    /// <exception cref="IOException">The local WAL could not be read.</exception>
    /// <exception cref="Npgsql.NpgsqlException">The leader could not be asked.</exception>
    public static async Task<bool?> IsOneAsync(
        string dataDirectory,
        SqlSession leader,
        Timeline timeline,
        Timeline newest,
        ImmutableArray<HistoryLine> leaders,
        Lsn localEnd
    )
    {
        // A line tells where its timeline ended, and the next one began there.
        var next = leaders.TakeWhile(line => line.ParentTimeline != timeline).Count();
        if (next == 0 || (next == leaders.Length && timeline != newest))
        {
            return null;
        }

        var began = leaders[next - 1].SwitchPoint;
        if (
            TimelineHistory.ReadFile(dataDirectory, timeline) is { Lines: [.., var own] }
            && (own.ParentTimeline != leaders[next - 1].ParentTimeline || own.SwitchPoint != began)
        )
        {
            return false;
        }

        var first = began.Value % PageSize == 0 ? LongestPageHeader + RecordHeader : FirstRecord; // no further: there may be no second record yet
        var atStart = await IsAlikeAsync(dataDirectory, leader, timeline, began, first).ConfigureAwait(false);
        var end = next < leaders.Length ? Lsn.Min(localEnd, leaders[next].SwitchPoint) : localEnd;
        if (atStart == false || !end.IsKnown || end <= began)
        {
            return atStart;
        }

        // Compare it even if the beginning is the same: somebody may have written to the copy since.
        var length = (int)Math.Min(PageSize, ((end.Value - 1) % SmallestFile) + 1);
        return length >= Enough
            ? await IsAlikeAsync(dataDirectory, leader, timeline, new(end.Value - (ulong)length), length)
                .ConfigureAwait(false)
            : null;
    }

    /// <summary>Also false when the leader has not written that far. Null when one of the two has removed a part of it.</summary>
    private static async Task<bool?> IsAlikeAsync(
        string dataDirectory,
        SqlSession leader,
        Timeline timeline,
        Lsn from,
        int length
    )
    {
        var row = (
            await leader
                .QueryAsync(
                    PostgresQueries.ReadWal,
                    new Lsn(from.Value + 1).ToString(),
                    length.ToString(CultureInfo.InvariantCulture),
                    new Lsn(from.Value + (ulong)length).ToString(),
                    timeline.Value.ToString("X8", CultureInfo.InvariantCulture)
                )
                .ConfigureAwait(false)
        )[0];
        if (row is not [string file, int offset, byte[] theirs, true] || theirs.Length < length)
        {
            return row is [.., false] ? false : null;
        }

        var path = Path.Combine(dataDirectory, "pg_wal", file);
        if (!File.Exists(path))
        {
            return null;
        }

        var ours = new byte[length];
        using var handle = File.OpenHandle(path);
        if (RandomAccess.Read(handle, ours, offset) != length)
        {
            return null;
        }

        if (!IsPadding(ours, from) || !IsPadding(theirs, from))
        {
            return ours.AsSpan().SequenceEqual(theirs);
        }

        // Padding proves nothing. The page with the switch record does, and it is sent whole.
        for (
            var back = PageSize;
            back <= offset && RandomAccess.Read(handle, ours, offset - back) == length;
            back += PageSize
        )
        {
            var earlier = new Lsn(from.Value - (ulong)back);
            if (!IsPadding(ours, earlier))
            {
                return await IsAlikeAsync(dataDirectory, leader, timeline, earlier, length).ConfigureAwait(false);
            }
        }

        return null;
    }

    /// <summary>
    /// After a switch to the next file, the rest of a file counts as replayed, whether it has arrived or not. Old WAL may lie there. A page that is in use
    /// has its own position in its header.
    /// </summary>
    private static bool IsPadding(byte[] page, Lsn at) =>
        page.Length == PageSize
        && at.Value % PageSize == 0
        && BinaryPrimitives.ReadUInt64LittleEndian(page.AsSpan(PositionInHeader)) != at.Value;
}
