using System.Buffers.Binary;
using System.Globalization;
using HaAgent.Core.Model;

namespace HaAgent.Postgres.Wal;

/// <summary>A WAL segment file that is in use, as opposed to a recycled or preallocated one.</summary>
/// <param name="Size">The value of <c>wal_segment_size</c>, in bytes.</param>
internal sealed record WalSegment(string FilePath, Timeline Timeline, Lsn Start, long Size)
{
    private const int NameLength = 24;

    /// <summary>The offset of <c>xlp_pageaddr</c> in a page header (<c>access/xlog_internal.h</c>).</summary>
    private const int PageAddressOffset = 8;

    /// <summary>The file name without a <c>.partial</c> suffix, as <c>pg_waldump</c> expects it.</summary>
    public string Name => Path.GetFileName(FilePath)[..NameLength];

    public Lsn End => new(Start.Value + (ulong)Size);

    public static bool IsSegmentName(string name) => name.Length == NameLength && name.All(char.IsAsciiHexDigitUpper);

    /// <summary>Returns the segments in a directory, ordered by timeline and LSN.</summary>
    /// <exception cref="IOException">The directory or a segment cannot be read.</exception>
    public static List<WalSegment> List(string walDirectory) =>
        [
            .. Directory
                .EnumerateFiles(walDirectory)
                .Order(StringComparer.Ordinal)
                .Select(TryRead)
                .OfType<WalSegment>()
                .DistinctBy(segment => segment.Name),
        ];

    /// <summary>
    /// Whether <paramref name="directory"/> has a file with the same name and content as this segment.
    /// </summary>
    public bool HasCopyIn(string directory)
    {
        var copy = new FileInfo(Path.Combine(directory, Name));
        if (!copy.Exists || copy.Length != Size)
        {
            return false;
        }

        using var first = File.OpenRead(FilePath);
        using var second = copy.OpenRead();
        // Every segment size is a multiple of the buffer size.
        var (left, right) = (new byte[1 << 16], new byte[1 << 16]);
        for (var offset = 0L; offset < Size; offset += left.Length)
        {
            first.ReadExactly(left);
            second.ReadExactly(right);
            if (!left.AsSpan().SequenceEqual(right))
            {
                return false;
            }
        }

        return true;
    }

    private static WalSegment? TryRead(string path)
    {
        // With archiving on, a promotion renames the last segment of the old timeline to NAME.partial.
        var name = Path.GetFileName(path).Replace(".partial", "", StringComparison.Ordinal);
        if (!IsSegmentName(name))
        {
            return null;
        }

        try
        {
            using var file = File.OpenHandle(path);
            var size = RandomAccess.GetLength(file);
            var start = ((ulong)ParseHex(name, 8) << 32) + (ParseHex(name, 16) * (ulong)size);
            Span<byte> address = stackalloc byte[sizeof(ulong)];
            var isInUse =
                RandomAccess.Read(file, address, PageAddressOffset) == address.Length
                && BinaryPrimitives.ReadUInt64LittleEndian(address) == start;
            return isInUse ? new WalSegment(path, new Timeline(ParseHex(name, 0)), new Lsn(start), size) : null;
        }
        catch (FileNotFoundException)
        {
            return null; // A running server has just recycled or removed the file.
        }
    }

    private static uint ParseHex(string name, int offset) =>
        uint.Parse(name.AsSpan(offset, 8), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
}
