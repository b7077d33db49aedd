using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using HaAgent.Model.Values;
using Microsoft.Win32.SafeHandles;

namespace HaAgent.Postgres.Wal.Files;

/// <summary>
/// Reads the WAL pages of one timeline. An instance describes one segment that is in use, which means that the LSN in
/// its first page header matches its file name.
/// </summary>
/// <remarks>
/// All methods block on the disk, and may throw <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>.
/// </remarks>
/// <param name="Start">The LSN of the segment's first byte.</param>
/// <param name="Size">The value of <c>wal_segment_size</c>, in bytes.</param>
/// <param name="Magic">The value of <c>xlp_magic</c>, which depends on the PostgreSQL version.</param>
internal sealed record WalPageReader(
    string WalDirectory,
    Timeline Timeline,
    ulong Start,
    uint Size,
    uint PageSize,
    ushort Magic
)
{
    private const uint MinSegmentBytes = 1 << 20;
    private const uint MinPageBytes = 1 << 10;
    private const uint MaxPageBytes = 1 << 16;

    /// <summary>Replaces the files of the timeline in <see cref="ReadBytes"/>, whose arguments it takes.</summary>
    public Func<ulong, int, byte[]?>? Source { get; init; }

    /// <summary>Returns a reader for the last used segment of the highest timeline, or null if there is none.</summary>
    public static WalPageReader? FindLast(string walDirectory, string? systemIdentifier) =>
        Directory
            .EnumerateFiles(walDirectory)
            .Select(path => Path.GetFileName(path))
            .Where(WalSegment.IsSegmentName)
            .OrderDescending(StringComparer.Ordinal)
            .Select(name => TryOpen(walDirectory, name, systemIdentifier))
            .FirstOrDefault(segment => segment is not null);

    /// <summary>
    /// Returns the last written page of this segment. Pages are written in order, so a binary search finds it.
    /// </summary>
    public WalPage? FindLastPage()
    {
        var last = ReadPage(Start);
        var written = 0UL;
        var unwritten = (ulong)(Size / PageSize);
        while (unwritten - written > 1)
        {
            var middle = (written + unwritten) / 2;
            if (ReadPage(Start + (middle * PageSize)) is { } page)
            {
                written = middle;
                last = page;
            }
            else
            {
                unwritten = middle;
            }
        }

        return last;
    }

    /// <summary>
    /// Reads the page at an LSN from any segment of this timeline. Returns null if that page is missing or was not
    /// written.
    /// </summary>
    public WalPage? ReadPage(ulong lsn)
    {
        if (ReadBytes(lsn, (int)PageSize) is not { } bytes)
        {
            return null;
        }

        var page = new WalPage(bytes);
        return page.Magic == Magic && page.Start == lsn ? page : null;
    }

    /// <summary>Reads a range within one segment. Returns null if the segment is missing or too short.</summary>
    public byte[]? ReadBytes(ulong lsn, int length) =>
        Source is null ? Read(GetSegmentPath(lsn), (long)(lsn % Size), length) : Source(lsn, length);

    /// <summary>Returns the path of this timeline's segment that contains the LSN.</summary>
    public string GetSegmentPath(ulong lsn) => Path.Combine(WalDirectory, WalSegment.GetName(Timeline, lsn, Size));

    private static WalPageReader? TryOpen(string walDirectory, string name, string? systemIdentifier)
    {
        if (Read(Path.Combine(walDirectory, name), offset: 0, WalPage.LongHeaderSize) is not { } header)
        {
            return null;
        }

        var segmentSystemIdentifier = BinaryPrimitives
            .ReadUInt64LittleEndian(header.AsSpan(WalPage.SystemIdentifierOffset))
            .ToString(CultureInfo.InvariantCulture);
        var size = BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(WalPage.SegmentSizeOffset));
        var pageSize = BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(WalPage.PageSizeOffset));
        var isForeign = systemIdentifier is not null && segmentSystemIdentifier != systemIdentifier;
        if (isForeign || !AreValidSizes(size, pageSize))
        {
            return null;
        }

        var page = new WalPage(header);
        var start = WalSegment.ParseStart(name, size);
        return page.Start == start
            ? new WalPageReader(walDirectory, WalSegment.ParseTimeline(name), start, size, pageSize, page.Magic)
            : null;
    }

    private static bool AreValidSizes(uint segment, uint page)
    {
        var isSegmentValid = BitOperations.IsPow2(segment) && segment >= MinSegmentBytes;
        var isPageValid = BitOperations.IsPow2(page) && page is >= MinPageBytes and <= MaxPageBytes;
        return isSegmentValid && isPageValid;
    }

    /// <summary>Reads a byte range. Returns null if the file is missing or too short.</summary>
    public static byte[]? Read(string path, long offset, int length)
    {
        try
        {
            using var file = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
            return Read(file, offset, length);
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    /// <summary>Reads a byte range. Returns null if the file is too short.</summary>
    public static byte[]? Read(SafeFileHandle file, long offset, int length)
    {
        var bytes = new byte[length];
        return RandomAccess.Read(file, bytes, offset) == length ? bytes : null;
    }
}
