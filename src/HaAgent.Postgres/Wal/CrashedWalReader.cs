using System.Buffers.Binary;
using System.Numerics;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Postgres.Wal;

/// <summary>Finds the end of the last complete record of a crashed primary, and the size of its redo.</summary>
/// <remarks>
/// The last page can contain records that were only partly copied or written. Like crash recovery, this class therefore
/// verifies checksums. Unlike crash recovery, it begins near the end of the WAL. Damage to earlier WAL would end crash
/// recovery sooner, so the result can be too high, but never too low. Byte offsets in <c>XLogRecord</c>
/// (<c>access/xlogrecord.h</c>): xl_tot_len 0, xl_info 16, xl_rmid 17, xl_crc 20.
/// </remarks>
internal sealed class CrashedWalReader
{
    private const int RecordHeaderSize = 24;
    private const int ChecksumOffset = 20;
    private const byte XlogResourceManager = 0;
    private const byte XlogSwitch = 0x40;

    /// <summary>Limits the backward search for a complete record. A record can be a gigabyte long.</summary>
    private const ulong MaxSearchBytes = 16 << 20;

    /// <summary>How many segments are examined for unused space. All earlier ones are assumed to be full.</summary>
    private const int MaxMeasuredSegments = 64;

    private readonly WalPageReader _wal;
    private WalPage? _lastReadPage;

    private CrashedWalReader(WalPageReader wal) => _wal = wal;

    /// <summary>Reads the WAL. Performs blocking I/O.</summary>
    /// <param name="redo">The redo pointer in the control file.</param>
    /// <returns>The result, or null if no complete record is found after the redo pointer.</returns>
    /// <exception cref="IOException">The WAL cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">Permission to read the WAL was denied.</exception>
    public static CrashedWal? Read(string dataDirectory, string systemIdentifier, Lsn redo)
    {
        if (WalPageReader.FindLast(Path.Combine(dataDirectory, "pg_wal"), systemIdentifier) is not { } wal)
        {
            return null;
        }

        var reader = new CrashedWalReader(wal);
        return reader.FindFinalLsn() is { } final && final > redo.Value
            ? new CrashedWal(new WalPosition(wal.Timeline, new Lsn(final)), reader.MeasureRedo(redo.Value, final))
            : null;
    }

    private ulong? FindFinalLsn()
    {
        if (_wal.FindLastPage() is not { } last)
        {
            return null;
        }

        for (var page = last; page is not null; page = _wal.ReadPage(page.Start - _wal.PageSize))
        {
            if (page.FirstRecord < page.End && FindEndOfRecords(page.FirstRecord) is { } end)
            {
                return end;
            }

            if (last.Start - page.Start >= MaxSearchBytes)
            {
                break;
            }
        }

        return null;
    }

    /// <summary>Returns the end of the valid records that begin at an LSN, or null if the first is invalid.</summary>
    private ulong? FindEndOfRecords(ulong first)
    {
        ulong? end = null;
        while (FindEndOfRecord(end ?? first) is { } next)
        {
            end = next;
        }

        return end;
    }

    /// <summary>Returns the end of the record at an LSN, or null if that record is incomplete or invalid.</summary>
    private ulong? FindEndOfRecord(ulong position)
    {
        if (GetPage(position) is not { } page || (position == page.Start && page.ContinuesRecord))
        {
            return null;
        }

        // Records are aligned to 8 bytes, so the length is always on the first page.
        var start = Math.Max(position, page.DataStart);
        var length = BinaryPrimitives.ReadUInt32LittleEndian(page.SliceFrom(start));
        if (length < RecordHeaderSize || ReadRecord(page, start, length) is not var (record, end))
        {
            return null;
        }

        if (!HasValidChecksum(record))
        {
            return null;
        }

        var isSwitch = record[17] == XlogResourceManager && (record[16] & 0xF0) == XlogSwitch;
        return isSwitch ? (end + _wal.Size - 1) / _wal.Size * _wal.Size : WalPage.Align(end);
    }

    /// <summary>Returns the bytes of a record and the LSN after them, or null if a page of it is missing.</summary>
    private (byte[] Record, ulong End)? ReadRecord(WalPage page, ulong position, uint length)
    {
        using var record = new MemoryStream();
        while (true)
        {
            var data = page.SliceFrom(position);
            var count = (int)Math.Min(data.Length, length - record.Length);
            record.Write(data[..count]);
            if (record.Length == length)
            {
                return (record.ToArray(), position + (ulong)count);
            }

            if (GetPage(page.End) is not { } next || next.ContinuedLength != length - record.Length)
            {
                return null;
            }

            (page, position) = (next, next.DataStart);
        }
    }

    private WalPage? GetPage(ulong lsn)
    {
        var start = lsn - (lsn % _wal.PageSize);
        return _lastReadPage = _lastReadPage?.Start == start ? _lastReadPage : _wal.ReadPage(start);
    }

    private static bool HasValidChecksum(ReadOnlySpan<byte> record)
    {
        var crc = UpdateChecksum(UpdateChecksum(uint.MaxValue, record[RecordHeaderSize..]), record[..ChecksumOffset]);
        return ~crc == BinaryPrimitives.ReadUInt32LittleEndian(record[ChecksumOffset..]);
    }

    private static uint UpdateChecksum(uint crc, ReadOnlySpan<byte> bytes)
    {
        foreach (var value in bytes)
        {
            crc = BitOperations.Crc32C(crc, value);
        }

        return crc;
    }

    /// <summary>
    /// Returns the amount of WAL between two LSNs. A base backup or <c>archive_timeout</c> leaves the rest of a segment
    /// unused, and that space takes no time to replay.
    /// </summary>
    private ByteCount MeasureRedo(ulong redo, ulong final)
    {
        var size = final - redo;
        var segmentEnd = final - (final % _wal.Size);
        for (var count = 0; count < MaxMeasuredSegments && segmentEnd > redo; count++, segmentEnd -= _wal.Size)
        {
            var segment = _wal with { Start = segmentEnd - _wal.Size };
            if (_wal.ReadPage(segmentEnd - _wal.PageSize) is null && segment.FindLastPage() is { } last)
            {
                size -= segmentEnd - Math.Max(last.End, redo);
            }
        }

        return new ByteCount((long)size);
    }
}
