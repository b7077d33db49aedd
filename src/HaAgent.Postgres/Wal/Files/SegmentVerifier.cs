using HaAgent.Model.Values;

namespace HaAgent.Postgres.Wal.Files;

/// <summary>Checks that a segment is complete. It blocks and throws like <see cref="WalPageReader"/>.</summary>
internal static class SegmentVerifier
{
    /// <summary>Returns whether valid records fill the segment that <paramref name="wal"/> describes.</summary>
    /// <remarks>
    /// If a record crosses into a segment that no longer exists, only its page headers can be checked. They show
    /// whether the file has been recycled or was written only in part.
    /// </remarks>
    public static bool IsIntact(WalPageReader wal)
    {
        var end = new Lsn(wal.Start + wal.Size);
        var records = new WalRecordReader(wal);
        if (records.FindFirst(new Lsn(wal.Start)) is not { } record)
        {
            return false;
        }

        var previousPage = record.Previous.Value - (record.Previous.Value % wal.PageSize);
        var continuesRecord = wal.ReadPage(wal.Start) is { ContinuesRecord: true };
        if (continuesRecord && wal.ReadPage(previousPage) is not null && records.Read(record.Previous) is null)
        {
            return false;
        }

        while (record.End < end)
        {
            if (records.ReadNext(record) is not { } next)
            {
                return records.FindMissingPage(record.End) is { } missing && missing >= end;
            }

            record = next;
        }

        return !record.IsSwitch || HasOnlyZerosAfter(wal, record);
    }

    /// <summary>
    /// A standby can replay a switch record without having received the zeros after it. The archive would then refuse
    /// the former primary's segment, whose checksum differs.
    /// </summary>
    private static bool HasOnlyZerosAfter(WalPageReader wal, WalRecord switchRecord)
    {
        var lastByte = switchRecord.Position.Value + WalRecordHeader.Size - 1;
        var nextPage = lastByte - (lastByte % wal.PageSize) + wal.PageSize;
        for (var lsn = nextPage; lsn < wal.Start + wal.Size; lsn += wal.PageSize)
        {
            if (wal.ReadBytes(lsn, (int)wal.PageSize) is not { } page || page.ContainsAnyExcept((byte)0))
            {
                return false;
            }
        }

        return true;
    }
}
