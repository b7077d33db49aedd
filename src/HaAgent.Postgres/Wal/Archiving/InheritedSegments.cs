using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Postgres.Wal.Archiving;

/// <summary>The segments that a primary has received before its promotion, and regards as archived.</summary>
/// <remarks>
/// If the former primary's host is lost, these are the only copies of the WAL that it had not archived. Methods block
/// on the disk, and throw <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>.
/// </remarks>
internal sealed class InheritedSegments(ServerContext context, ArchiveBacklog backlog, BacklogArchiver archiver)
    : IDisposable
{
    private const int MaxOpenFiles = 512;

    private readonly HeldSegments _held = new(backlog.Kept.WalDirectory, context.Clock);

    private string WalDirectory => backlog.Kept.WalDirectory;

    /// <summary>The server's timeline; unknown unless it runs as a primary.</summary>
    public Timeline PrimaryTimeline =>
        context.Readings.Latest is { IsRunning: true, Sql: SqlReading.Answered { InRecovery: false } sql }
            ? sql.Timeline
            : Timeline.Unknown;

    /// <summary>Holds the newest segments before a promotion, whose checkpoint recycles them. Does not throw.</summary>
    public void Hold()
    {
        var names = OptionalRead.Run(() => backlog.Kept.ListDone().Where(WalSegment.IsSegmentName).ToList()) ?? [];
        _held.Hold(names.OrderDescending(StringComparer.Ordinal).Take(MaxOpenFiles));
    }

    /// <summary>Closes the files of <see cref="Hold"/>.</summary>
    public void Release() => _held.Release();

    /// <summary>
    /// Returns the segments of the primary's history that end after an LSN, and at or before a switch point, oldest
    /// first. Omits those that the server's own archiver has queued.
    /// </summary>
    public List<string> List(Lsn after)
    {
        if (ReadHistory() is not { } history)
        {
            return [];
        }

        return
        [
            .. from name in KeptWalDirectory.ListWalFiles(WalDirectory).Union(_held.GetNames())
            where history.Inherits(name) && history.GetStart(name) + history.Wal.Size > after.Value
            where !backlog.Kept.IsReady(name)
            orderby history.GetStart(name)
            select name,
        ];
    }

    /// <summary>Copies segments to the backlog, as many as fit into half of the free space.</summary>
    /// <param name="names">Segments from <see cref="List"/> that the archive lacks.</param>
    /// <returns>The segments that have been added, or that cannot be added because they are not intact.</returns>
    public Task<List<string>> AddToBacklogAsync(List<string> names, CancellationToken cancellationToken) =>
        archiver.SuspendForAsync(() => Task.FromResult(AddToBacklog(names, cancellationToken)), cancellationToken);

    public void Dispose() => _held.Dispose();

    private List<string> AddToBacklog(List<string> names, CancellationToken cancellationToken)
    {
        var handled = new List<string>();
        var room = new DriveInfo(WalDirectory).AvailableFreeSpace / 2;
        var countBefore = backlog.Refresh().Count;
        foreach (var name in names)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (ReadHistory() is not { } history || !history.Inherits(name) || room < history.Wal.Size)
            {
                break;
            }

            if (backlog.Add(name, copy => CopyAndVerify(history, name, copy)))
            {
                room -= history.Wal.Size;
            }
            else
            {
                ArchivingLog.NotIntact(context.Log, name);
            }

            handled.Add(name);
        }

        if (backlog.Refresh().Count - countBefore is > 0 and var count)
        {
            ArchivingLog.Kept(context.Log, count, backlog.Kept.Root);
        }

        return handled;
    }

    /// <summary>Verifies the copy instead of its source, which the server may be overwriting.</summary>
    private bool CopyAndVerify(History history, string name, string copyPath)
    {
        const int BufferSize = 1 << 20;
        var start = history.GetStart(name);
        var mode = AtomicFile.GetDefaultMode(copyPath, context.DataDirectory);
        using (var target = UnixFileSystem.CreateFile(copyPath, mode, FileMode.Create))
        {
            for (var offset = 0L; offset < history.Wal.Size; offset += BufferSize)
            {
                if (_held.Read(name, offset, BufferSize) is not { } bytes)
                {
                    return false;
                }

                target.Write(bytes);
            }

            target.Flush(flushToDisk: true);
        }

        using var copy = File.OpenHandle(copyPath);
        return SegmentVerifier.IsIntact(history.Wal with { Start = start, Source = ReadAt });

        byte[]? ReadAt(ulong lsn, int length)
        {
            var offset = lsn % history.Wal.Size;
            return lsn - offset == start
                ? WalPageReader.Read(copy, (long)offset, length)
                : _held.Read(history.GetName(lsn - offset), (long)offset, length);
        }
    }

    /// <summary>Returns null unless the server is a primary that may archive.</summary>
    private History? ReadHistory()
    {
        var timeline = PrimaryTimeline;
        if (!timeline.IsKnown || context.Configuration.IsArchivingSuspended)
        {
            return null;
        }

        var lines = TimelineHistory.ReadFile(context.DataDirectory, timeline)?.Lines ?? [];
        return WalPageReader.FindLast(WalDirectory, systemIdentifier: null) is { } wal
            ? new(timeline, lines, wal)
            : null;
    }

    /// <param name="Wal">Any segment of the server. It supplies the sizes and the format.</param>
    private sealed record History(Timeline Timeline, ImmutableArray<HistoryLine> Lines, WalPageReader Wal)
    {
        public ulong GetStart(string name) => WalSegment.ParseStart(name, Wal.Size);

        /// <summary>The segment with a switch point belongs to the later timeline.</summary>
        public string GetName(ulong start) =>
            WalSegment.GetName(TimelineHistory.FindTimelineBefore(Lines, start + Wal.Size, Timeline), start, Wal.Size);

        public bool Inherits(string name) =>
            WalSegment.IsSegmentName(name)
            && WalSegment.ParseTimeline(name) < Timeline
            && name == GetName(GetStart(name));
    }
}
