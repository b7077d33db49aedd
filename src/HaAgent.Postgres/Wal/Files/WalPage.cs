using System.Buffers.Binary;

namespace HaAgent.Postgres.Wal.Files;

/// <summary>One page of a WAL segment.</summary>
/// <remarks>
/// Byte offsets in <c>XLogPageHeaderData</c> (<c>access/xlog_internal.h</c>): xlp_magic 0, xlp_info 2, xlp_pageaddr 8,
/// xlp_rem_len 16. The layout is the same in PostgreSQL 13 to 19.
/// </remarks>
internal sealed class WalPage(byte[] bytes)
{
    public const int LongHeaderSize = 40;

    private const int ShortHeaderSize = 24;
    private const ushort FirstIsContinuation = 0x1;
    private const ushort HasLongHeader = 0x2;

    public ushort Magic => BinaryPrimitives.ReadUInt16LittleEndian(bytes);

    /// <summary>
    /// The LSN of the page's first byte. A page in a recycled segment keeps its old LSN until it is overwritten.
    /// </summary>
    public ulong Start => BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(8));

    public ulong End => Start + (ulong)bytes.Length;

    /// <summary>The LSN of the first byte after the page header.</summary>
    public ulong DataStart => Start + (ulong)((Info & HasLongHeader) != 0 ? LongHeaderSize : ShortHeaderSize);

    /// <summary>Whether the page begins with the rest of a record from the previous page.</summary>
    public bool ContinuesRecord => (Info & FirstIsContinuation) != 0;

    /// <summary>
    /// The LSN at which the first new record on this page begins, after any continued record. The value is
    /// <see cref="End"/> or higher if the continued record fills the page.
    /// </summary>
    public ulong FirstRecord => DataStart + Align(ContinuedLength);

    /// <summary>The number of bytes of the continued record that remain at the start of the page; 0 if none.</summary>
    public uint ContinuedLength => ContinuesRecord ? BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(16)) : 0;

    private ushort Info => BinaryPrimitives.ReadUInt16LittleEndian(bytes.AsSpan(2));

    /// <summary>PostgreSQL's <c>MAXALIGN</c>.</summary>
    public static ulong Align(ulong length) => (length + 7) & ~7UL;

    /// <summary>The bytes from <paramref name="lsn"/> to the end of the page.</summary>
    public ReadOnlySpan<byte> SliceFrom(ulong lsn) => bytes.AsSpan((int)(lsn - Start));
}
