using System.Numerics;
using CsCheck;
using HaAgent.Model.Values;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Postgres.Tests.Wal.Files;

/// <summary>Valid WAL with random records, in the format of <c>xlog_internal.h</c> and <c>xlogrecord.h</c>.</summary>
/// <remarks>The offsets are repeated here on purpose, so that a wrong constant in a reader fails a test.</remarks>
internal sealed class GeneratedWal
{
    public const int SegmentSize = 1 << 20;
    public const string SystemIdentifier = "7000000000000000001";

    /// <summary>The age of recycled pages. It is no power of two, so that no bit flip makes them current.</summary>
    public const ulong RecycledAge = 3 * SegmentSize;

    private const int RecordHeaderSize = 24;

    private readonly Random _random;
    private byte[] _bytes = [];
    private int _offset;

    private GeneratedWal(ulong start, int pageSize, RecordShape[] shapes, int seed)
    {
        Start = start;
        PageSize = pageSize;
        _random = new Random(seed);
        Timeline = new Timeline((uint)_random.Next(1, 1000));
        foreach (var shape in shapes)
        {
            Append(shape);
        }
    }

    private enum RecordShape
    {
        Short,
        Long,
        EndsNearPageEnd,
        EndsNearSegmentEnd,
        Commit,
        ShutdownCheckpoint,
        Switch,
    }

    /// <summary>The second segment of the higher start is the first one whose LSN has more than 32 bits.</summary>
    public static Gen<GeneratedWal> Any { get; } =
        Gen.Select(
            Gen.OneOf(5UL * SegmentSize, (1UL << 32) - SegmentSize),
            Gen.Int[10, 16].Select(exponent => 1 << exponent),
            Gen.Enum<RecordShape>().Array[1, 8],
            Gen.Int,
            (start, pageSize, shapes, seed) => new GeneratedWal(start, pageSize, shapes, seed)
        );

    public ulong Start { get; }

    public int PageSize { get; }

    public Timeline Timeline { get; }

    public List<WalRecord> Records { get; } = [];

    public Lsn End => Records[^1].End;

    /// <summary>The offsets from <see cref="Start"/> of the pages that have a header.</summary>
    public List<int> Pages { get; } = [];

    public ulong LastPageStart => Start + (ulong)Pages[^1];

    /// <summary>Returns the content of all segments. The pages after the end are those of a recycled segment.</summary>
    public byte[] GetBytes()
    {
        var bytes = _bytes.ToArray();
        for (var offset = RoundUp(_offset, PageSize); offset < bytes.Length; offset += PageSize)
        {
            _bytes.AsSpan(Pages[^1], PageSize).CopyTo(bytes.AsSpan(offset));
            BitConverter.TryWriteBytes(bytes.AsSpan(offset + 8), Start + (ulong)offset - RecycledAge);
        }

        return bytes;
    }

    /// <summary>Writes the bytes as segments, followed by a recycled segment that is not yet in use.</summary>
    public void WriteSegments(string walDirectory, ReadOnlySpan<byte> bytes)
    {
        Directory.CreateDirectory(walDirectory);
        for (var offset = 0; offset < bytes.Length; offset += SegmentSize)
        {
            File.WriteAllBytes(GetPath(offset), bytes.Slice(offset, Math.Min(SegmentSize, bytes.Length - offset)));
        }

        File.WriteAllBytes(GetPath(_bytes.Length), _bytes.AsSpan(0, PageSize));

        string GetPath(int offset)
        {
            var lsn = Start + (ulong)offset;
            return Path.Combine(walDirectory, $"{Timeline.Value:X8}{lsn >> 32:X8}{(uint)lsn / SegmentSize:X8}");
        }
    }

    public override string ToString() =>
        $"pages of {PageSize} bytes, records at {string.Join(' ', Records.Select(r => r.Position))}, end at {End}";

    /// <summary>Returns a record of the heap's resource manager without data, and with a correct checksum.</summary>
    public static byte[] CreateEmptyRecord(ulong previous) => Seal(new byte[RecordHeaderSize], previous, 10, 0);

    private void Append(RecordShape shape)
    {
        var position = _offset + GetHeaderSize(_offset);
        var record = new byte[ChooseLength(shape, position)];
        _random.NextBytes(record);
        DateTimeOffset? committedAt = shape == RecordShape.Commit ? WriteCommitTime(record) : null;
        var (resourceManager, info) = shape switch
        {
            RecordShape.Commit => (1, 0x00),
            RecordShape.ShutdownCheckpoint => (0, 0x00),
            RecordShape.Switch => (0, 0x40),
            _ => (10, 0x00),
        };
        var previous = Records.Count > 0 ? Records[^1].Position : new Lsn(Start - 64);
        Write(Seal(record, previous.Value, resourceManager, info));

        var isSwitch = shape == RecordShape.Switch;
        _offset = RoundUp(_offset, isSwitch ? SegmentSize : 8);
        var start = new Lsn(Start + (ulong)position);
        var end = new Lsn(Start + (ulong)_offset);
        Records.Add(
            new(start, previous, end, isSwitch, shape == RecordShape.ShutdownCheckpoint) { CommittedAt = committedAt }
        );
    }

    private int ChooseLength(RecordShape shape, int position)
    {
        // Such a gap splits the header of the next record at each possible offset.
        var gap = 8 * _random.Next(4);
        var restOfPage = PageSize - (position % PageSize);
        var laterPages = (SegmentSize - (position % SegmentSize)) / PageSize;
        var length = shape switch
        {
            RecordShape.Switch => RecordHeaderSize,
            RecordShape.Long => _random.Next(3 * PageSize),
            RecordShape.EndsNearPageEnd => restOfPage - gap,
            RecordShape.EndsNearSegmentEnd => restOfPage + (laterPages * (PageSize - 24)) - gap,
            _ => _random.Next(40, 200),
        };
        return Math.Max(RecordHeaderSize, length);
    }

    private DateTimeOffset WriteCommitTime(byte[] record)
    {
        var microseconds = _random.NextInt64(1L << 50);
        record[RecordHeaderSize] = 255; // XLR_BLOCK_ID_DATA_SHORT, which the length of the data follows.
        record[RecordHeaderSize + 1] = (byte)(record.Length - RecordHeaderSize - 2);
        BitConverter.TryWriteBytes(record.AsSpan(RecordHeaderSize + 2), microseconds);
        return new DateTimeOffset(2000, 1, 1, 0, 0, 0, TimeSpan.Zero).AddTicks(microseconds * 10);
    }

    private void Write(ReadOnlySpan<byte> record)
    {
        var written = 0;
        while (written < record.Length)
        {
            if (_offset % PageSize == 0)
            {
                BeginPage(continuedLength: written > 0 ? record.Length - written : 0);
            }

            var count = Math.Min(record.Length - written, PageSize - (_offset % PageSize));
            record.Slice(written, count).CopyTo(_bytes.AsSpan(_offset));
            written += count;
            _offset += count;
        }
    }

    private void BeginPage(int continuedLength)
    {
        var beginsSegment = _offset % SegmentSize == 0;
        Array.Resize(ref _bytes, RoundUp(_offset + 1, SegmentSize));
        var header = _bytes.AsSpan(_offset);
        BitConverter.TryWriteBytes(header, (ushort)0xD116);
        BitConverter.TryWriteBytes(header[2..], (ushort)((continuedLength > 0 ? 1 : 0) | (beginsSegment ? 2 : 0)));
        BitConverter.TryWriteBytes(header[4..], Timeline.Value);
        BitConverter.TryWriteBytes(header[8..], Start + (ulong)_offset);
        BitConverter.TryWriteBytes(header[16..], continuedLength);
        if (beginsSegment)
        {
            BitConverter.TryWriteBytes(header[24..], ulong.Parse(SystemIdentifier, provider: null));
            BitConverter.TryWriteBytes(header[32..], SegmentSize);
            BitConverter.TryWriteBytes(header[36..], PageSize);
        }

        Pages.Add(_offset);
        _offset += GetHeaderSize(_offset);
    }

    private int GetHeaderSize(int offset) =>
        offset switch
        {
            _ when offset % SegmentSize == 0 => 40,
            _ when offset % PageSize == 0 => 24,
            _ => 0,
        };

    private static byte[] Seal(byte[] record, ulong previous, int resourceManager, int info)
    {
        BitConverter.TryWriteBytes(record, record.Length);
        BitConverter.TryWriteBytes(record.AsSpan(8), previous);
        record[16] = (byte)info;
        record[17] = (byte)resourceManager;
        var crc = uint.MaxValue;
        foreach (var value in (byte[])[.. record.AsSpan(RecordHeaderSize), .. record.AsSpan(0, 20)])
        {
            crc = BitOperations.Crc32C(crc, value);
        }

        BitConverter.TryWriteBytes(record.AsSpan(20), ~crc);
        return record;
    }

    private static int RoundUp(int value, int unit) => (value + unit - 1) / unit * unit;
}
