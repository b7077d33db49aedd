using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Wal.Files;
using Microsoft.Win32.SafeHandles;

namespace HaAgent.Postgres.Wal.Archiving;

/// <summary>The segments that a primary has received before its promotion, and regards as archived.</summary>
/// <remarks>
/// If the former primary's host is lost, these are the only copies of the WAL that it had not archived. Methods block
/// on the disk, and throw <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>.
/// </remarks>
internal sealed class InheritedSegments : IDisposable
{
    private const int MaxOpenFiles = 512;

    /// <summary>An open file keeps its disk space, so an outage of the archive must not keep it open.</summary>
    private static readonly TimeSpan MaxHoldTime = TimeSpan.FromMinutes(10);

    private readonly ServerContext _context;
    private readonly ArchiveBacklog _backlog;
    private readonly BacklogArchiver _archiver;
    private readonly ITimer _releaseTimer;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, SafeFileHandle> _held = [];

    public InheritedSegments(ServerContext context, ArchiveBacklog backlog, BacklogArchiver archiver)
    {
        _context = context;
        _backlog = backlog;
        _archiver = archiver;
        var never = Timeout.InfiniteTimeSpan;
        _releaseTimer = context.Clock.CreateTimer(_ => Release(), null, never, never);
    }

    private string WalDirectory => _backlog.Kept.WalDirectory;

    /// <summary>The server's timeline; unknown unless it runs as a primary.</summary>
    public Timeline PrimaryTimeline =>
        _context.Readings.Latest is { IsRunning: true, Sql: SqlReading.Answered { InRecovery: false } sql }
            ? sql.Timeline
            : Timeline.Unknown;

    /// <summary>Opens the newest segments before a promotion, whose checkpoint recycles them. Does not throw.</summary>
    /// <remarks>
    /// A recycled file keeps its content until the server writes that far. The links of <see cref="KeptWalDirectory"/>
    /// cannot be used here, because a running server could recycle one at the moment at which it is created.
    /// </remarks>
    public void Hold()
    {
        lock (_gate)
        {
            Release();
            _releaseTimer.Change(MaxHoldTime, Timeout.InfiniteTimeSpan);
            var names = OptionalRead.Run(() => _backlog.Kept.ListDone().Where(WalSegment.IsSegmentName).ToList()) ?? [];
            foreach (var name in names.OrderDescending(StringComparer.Ordinal).Take(MaxOpenFiles))
            {
                if (OptionalRead.Run(() => Open(name)) is { } file)
                {
                    _held[name] = file;
                }
            }
        }
    }

    /// <summary>Closes the files of <see cref="Hold"/>.</summary>
    public void Release()
    {
        lock (_gate)
        {
            foreach (var file in _held.Values)
            {
                file.Dispose();
            }

            _held.Clear();
        }
    }

    /// <summary>
    /// Returns the segments of the primary's history that end after an LSN, and at or before a switch point, oldest
    /// first. Omits those that the server's own archiver has queued.
    /// </summary>
    public List<string> List(Lsn after)
    {
        lock (_gate)
        {
            if (ReadHistory() is not { } history)
            {
                return [];
            }

            return
            [
                .. from name in KeptWalDirectory.ListWalFiles(WalDirectory).Union(_held.Keys)
                where history.Inherits(name) && history.GetStart(name) + history.Wal.Size > after.Value
                where !_backlog.Kept.IsReady(name)
                orderby history.GetStart(name)
                select name,
            ];
        }
    }

    /// <summary>Copies segments to the backlog, as many as fit into half of the free space.</summary>
    /// <param name="names">Segments from <see cref="List"/> that the archive lacks.</param>
    /// <returns>The segments that have been added, or that cannot be added because they are not intact.</returns>
    public Task<List<string>> AddToBacklogAsync(List<string> names, CancellationToken cancellationToken) =>
        _archiver.SuspendForAsync(() => Task.FromResult(AddToBacklog(names, cancellationToken)), cancellationToken);

    public void Dispose() => _releaseTimer.Dispose();

    private List<string> AddToBacklog(List<string> names, CancellationToken cancellationToken)
    {
        var handled = new List<string>();
        var room = new DriveInfo(WalDirectory).AvailableFreeSpace / 2;
        var countBefore = _backlog.Refresh().Count;
        foreach (var name in names)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (ReadHistory() is not { } history || !history.Inherits(name) || room < history.Wal.Size)
            {
                break;
            }

            if (_backlog.Add(name, copy => CopyAndVerify(history, name, copy)))
            {
                room -= history.Wal.Size;
            }
            else
            {
                ArchivingLog.NotIntact(_context.Log, name);
            }

            handled.Add(name);
        }

        if (_backlog.Refresh().Count - countBefore is > 0 and var count)
        {
            ArchivingLog.Kept(_context.Log, count, _backlog.Kept.Root);
        }

        return handled;
    }

    /// <summary>Verifies the copy instead of its source, which the server may be overwriting.</summary>
    private bool CopyAndVerify(History history, string name, string copyPath)
    {
        const int BufferSize = 1 << 20;
        var start = history.GetStart(name);
        var mode = AtomicFile.GetDefaultMode(copyPath, _context.DataDirectory);
        using (var target = UnixFileSystem.CreateFile(copyPath, mode, FileMode.Create))
        {
            for (var offset = 0L; offset < history.Wal.Size; offset += BufferSize)
            {
                if (Read(name, offset, BufferSize) is not { } bytes)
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
                : Read(history.GetName(lsn - offset), (long)offset, length);
        }
    }

    private byte[]? Read(string name, long offset, int length)
    {
        lock (_gate)
        {
            return _held.TryGetValue(name, out var file)
                ? WalPageReader.Read(file, offset, length)
                : WalPageReader.Read(Path.Combine(WalDirectory, name), offset, length);
        }
    }

    private SafeFileHandle Open(string name) =>
        File.OpenHandle(Path.Combine(WalDirectory, name), share: FileShare.ReadWrite | FileShare.Delete);

    /// <summary>Returns null unless the server is a primary that may archive.</summary>
    private History? ReadHistory()
    {
        var timeline = PrimaryTimeline;
        if (!timeline.IsKnown || _context.Configuration.IsArchivingSuspended)
        {
            return null;
        }

        var lines = TimelineHistory.ReadFile(_context.DataDirectory, timeline)?.Lines ?? [];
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
