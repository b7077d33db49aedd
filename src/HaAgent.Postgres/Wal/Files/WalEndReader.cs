using System.Buffers.Binary;
using HaAgent.Model.Values;

namespace HaAgent.Postgres.Wal.Files;

/// <summary>Finds the end of the WAL of a stopped server by reading only its last pages.</summary>
/// <remarks>
/// The result must never be lower than a flush LSN that the server reported, so the higher LSN is chosen when in doubt.
/// </remarks>
internal static class WalEndReader
{
    /// <summary>Limits the backward search for the start of a record. A record can be a gigabyte long.</summary>
    private const int MaxPages = 128;

    /// <summary>
    /// Returns the end of WAL. Performs blocking I/O, so call it only on the thread that is reserved for disk access.
    /// </summary>
    /// <returns>
    /// The timeline and LSN, or <see cref="WalPosition.Unknown"/> if the WAL is missing or unreadable. I/O errors are
    /// not thrown.
    /// </returns>
    public static WalPosition Read(string dataDirectory, string systemIdentifier)
    {
        try
        {
            if (SwitchSegment.FindIncomplete(dataDirectory) is { } incomplete)
            {
                return incomplete.End;
            }

            var segment = WalPageReader.FindLast(Path.Combine(dataDirectory, "pg_wal"), systemIdentifier);
            if (segment?.FindLastPage() is not { } last)
            {
                return WalPosition.Unknown;
            }

            var end = FindEndOfRecords(ReadLastPages(segment, last), segment.Size);

            // If the records end before the last page, an earlier page is corrupt, so assume that the last page is
            // full.
            return new WalPosition(segment.Timeline, new Lsn(end > last.Start ? end : last.End));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return WalPosition.Unknown;
        }
    }

    /// <summary>
    /// Returns the last page. If that page continues a record, the earlier pages of the record are included, provided
    /// that the start of the record can be found.
    /// </summary>
    /// <remarks>
    /// The start of the continued record is needed because that record might be an XLOG_SWITCH, and because
    /// <c>xl_prev</c> of the next record must point to it.
    /// </remarks>
    private static List<WalPage> ReadLastPages(WalPageReader segment, WalPage last)
    {
        List<WalPage> pages = [last];
        while (pages[0].ContinuesRecord && pages.Count < MaxPages)
        {
            if (segment.ReadPage(pages[0].Start - segment.PageSize) is not { } previous)
            {
                break;
            }

            pages.Insert(0, previous);
            if (previous.FirstRecord < previous.End)
            {
                return pages;
            }
        }

        return [last];
    }

    private static ulong FindEndOfRecords(List<WalPage> pages, uint segmentSize)
    {
        var limit = pages[^1].End;
        var position = pages[0].FirstRecord;
        ulong? previous = null;
        while (position < limit)
        {
            var header = ReadRecordHeader(pages, position);
            if (!IsRecord(header, position, previous))
            {
                return position;
            }

            if (GetEndOfRecord(pages, position, BinaryPrimitives.ReadUInt32LittleEndian(header)) is not { } end)
            {
                return limit;
            }

            if (WalRecordHeader.GetXlogKind(header) == WalRecordHeader.XlogSwitch)
            {
                return (end + segmentSize - 1) / segmentSize * segmentSize;
            }

            previous = position;
            position = end;
        }

        return limit;
    }

    /// <summary>
    /// Returns the record header, which may span two pages. The result is shorter if the second page was not written.
    /// </summary>
    private static byte[] ReadRecordHeader(List<WalPage> pages, ulong position)
    {
        var header = new List<byte>(WalRecordHeader.Size);
        foreach (var page in pages.Where(page => page.End > position))
        {
            var data = page.SliceFrom(Math.Max(position, page.DataStart));
            header.AddRange(data[..Math.Min(data.Length, WalRecordHeader.Size - header.Count)]);
        }

        return [.. header];
    }

    /// <summary>Returns whether the bytes are the header of a record, as opposed to zeros or stale data.</summary>
    /// <remarks>
    /// A primary fills the rest of its last page with zeros. A standby writes only the bytes that it receives, so
    /// records from the earlier use of a recycled segment may follow. Only <c>xl_prev</c> identifies those records as
    /// stale.
    /// </remarks>
    private static bool IsRecord(ReadOnlySpan<byte> header, ulong position, ulong? previous)
    {
        if (BinaryPrimitives.ReadUInt32LittleEndian(header) < WalRecordHeader.Size)
        {
            return false;
        }

        if (header.Length < WalRecordHeader.PreviousOffset + sizeof(ulong))
        {
            return true;
        }

        var previousLink = BinaryPrimitives.ReadUInt64LittleEndian(header[WalRecordHeader.PreviousOffset..]);
        return previous is null ? previousLink < position : previousLink == previous;
    }

    /// <summary>
    /// Returns the LSN after a record of this length, or null if the record continues beyond the last page.
    /// </summary>
    private static ulong? GetEndOfRecord(List<WalPage> pages, ulong position, uint length)
    {
        var remaining = WalPage.Align(length);
        foreach (var page in pages.Where(page => page.End > position))
        {
            var start = Math.Max(position, page.DataStart);
            if (remaining <= page.End - start)
            {
                return start + remaining;
            }

            remaining -= page.End - start;
        }

        return null;
    }
}
