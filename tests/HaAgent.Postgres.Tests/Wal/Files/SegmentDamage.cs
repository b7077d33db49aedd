using CsCheck;

namespace HaAgent.Postgres.Tests.Wal.Files;

internal enum SegmentDamageKind
{
    BitFlip,

    /// <summary>A bit flip in the segment size or the page size, with which the last segment begins.</summary>
    WrongSize,
    ZeroedRange,
    Truncation,
    ZeroedPage,
    RecycledPage,
    SwappedPages,

    /// <summary>A valid record of the segment's earlier use follows the last record, as it can on a standby.</summary>
    StaleRecord,
}

/// <summary>One fault in the files of a <see cref="GeneratedWal"/>.</summary>
/// <param name="Seed">Chooses the place and the extent of the fault.</param>
internal sealed record SegmentDamage(SegmentDamageKind Kind, int Seed)
{
    public static Gen<SegmentDamage> Any { get; } = Of(Enum.GetValues<SegmentDamageKind>());

    public static Gen<SegmentDamage> Of(params SegmentDamageKind[] kinds) =>
        Gen.Select(Gen.OneOf(kinds), Gen.Int, (kind, seed) => new SegmentDamage(kind, seed));

    /// <summary>Returns the damaged content of all segments.</summary>
    public byte[] ApplyTo(GeneratedWal wal)
    {
        var random = new Random(Seed);
        var bytes = wal.GetBytes();
        var offset = ChooseOffset(wal, random);
        var pageOffset = offset / wal.PageSize * wal.PageSize;
        var page = bytes.AsSpan(pageOffset, wal.PageSize);
        switch (Kind)
        {
            case SegmentDamageKind.BitFlip:
                bytes[offset] ^= (byte)(1 << random.Next(8));
                break;
            case SegmentDamageKind.WrongSize:
                bytes[bytes.Length - GeneratedWal.SegmentSize + random.Next(32, 40)] ^= (byte)(1 << random.Next(8));
                break;
            case SegmentDamageKind.ZeroedRange:
                bytes.AsSpan(offset, Math.Min(1 << random.Next(18), bytes.Length - offset)).Clear();
                break;
            case SegmentDamageKind.Truncation:
                return bytes[..offset];
            case SegmentDamageKind.ZeroedPage:
                page.Clear();
                break;
            case SegmentDamageKind.RecycledPage:
                BitConverter.TryWriteBytes(page[8..], wal.Start + (ulong)pageOffset - GeneratedWal.RecycledAge);
                break;
            case SegmentDamageKind.SwappedPages:
                var other = bytes.AsSpan(random.Next(bytes.Length / wal.PageSize) * wal.PageSize, wal.PageSize);
                var copy = other.ToArray();
                page.CopyTo(other);
                copy.CopyTo(page);
                break;
            case SegmentDamageKind.StaleRecord:
                AppendStaleRecord(wal, bytes);
                break;
        }

        return bytes;
    }

    /// <summary>Prefers the headers and the last page, because the readers interpret little else.</summary>
    private static int ChooseOffset(GeneratedWal wal, Random random)
    {
        var record = (int)(wal.Records[random.Next(wal.Records.Count)].Position.Value - wal.Start);
        var page = wal.Pages[random.Next(wal.Pages.Count)];
        var offset = random.Next(4) switch
        {
            0 => record + random.Next(24),
            1 => wal.Pages[^1] + random.Next(40),
            2 => page + random.Next(40),
            _ => page + random.Next(wal.PageSize),
        };
        return Math.Min(offset, wal.Pages[^1] + wal.PageSize - 1);
    }

    private static void AppendStaleRecord(GeneratedWal wal, byte[] bytes)
    {
        var record = GeneratedWal.CreateEmptyRecord(wal.Records[^1].Position.Value - GeneratedWal.RecycledAge);
        var end = (int)(wal.End.Value - wal.Start);
        if (end + record.Length <= wal.Pages[^1] + wal.PageSize)
        {
            record.CopyTo(bytes, end);
        }
    }
}
