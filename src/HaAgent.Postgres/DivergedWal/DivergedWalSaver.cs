using System.Diagnostics.CodeAnalysis;
using HaAgent.Core.Server;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Rejoin;

namespace HaAgent.Postgres.DivergedWal;

/// <summary>Saves WAL that the leader lacks outside the data directory, and deletes old saves.</summary>
/// <remarks>See docs/adr/0030-save-diverged-wal.md.</remarks>
internal sealed class DivergedWalSaver : IDisposable
{
    private static readonly TimeSpan PruneInterval = TimeSpan.FromMinutes(1);

    private readonly ServerContext _context;

    [SuppressMessage("Usage", "CA2213", Justification = "A prune may still hold it, and it has no wait handle.")]
    private readonly SemaphoreSlim _storeLock = new(1, 1);
    private readonly ITimer _pruneTimer;

    public DivergedWalSaver(ServerContext context)
    {
        _context = context;
        _pruneTimer = context.Clock.CreateTimer(_ => PruneUnlessBusy(), null, TimeSpan.Zero, PruneInterval);
    }

    private DivergedWalOptions Options => _context.Options.DivergedWal;

    private string WalDirectory => Path.Combine(_context.DataDirectory, "pg_wal");

    /// <inheritdoc cref="IPostgresServer.SaveDivergedWalAsync"/>
    public async Task<StepResult> SaveAsync(DivergenceFacts facts, CancellationToken stop)
    {
        var began = _context.Now;
        await _storeLock.WaitAsync(stop);
        string? problem;
        try
        {
            problem = await Steps.TryAsync(() => TrySaveAsync(facts, stop));
        }
        finally
        {
            Prune(); // also frees the space of a save that failed or was canceled
            _storeLock.Release();
        }

        if (problem is null)
        {
            return StepResult.Ok(_context.Now - began);
        }

        if (Options.IsRequired)
        {
            DivergedWalLog.Failed(_context.Log, problem, "The repair waits: haagent.diverged_wal.required is on");
            return StepResult.Failed($"the diverged WAL could not be saved: {problem}", _context.Now - began);
        }

        DivergedWalLog.Failed(_context.Log, problem, "A rewind or removal of the data directory discards it");
        return StepResult.Ok(_context.Now - began);
    }

    /// <remarks>Does not wait for a running prune, which a hung disk could block forever.</remarks>
    public void Dispose() => _pruneTimer.Dispose();

    /// <returns>The problem, or null.</returns>
    private async Task<string?> TrySaveAsync(DivergenceFacts facts, CancellationToken stop)
    {
        // After an interrupted rewind or removal, pg_wal is no longer the local history. It was saved before.
        if (Options.MaxSize == 0 || _context.RewindMarker.Exists || !Directory.Exists(WalDirectory))
        {
            return null;
        }

        var all = WalSegment.List(WalDirectory);
        var timeline = facts.Local.Timeline.IsKnown ? facts.Local.Timeline : all.LastOrDefault()?.Timeline ?? default;
        var history = TimelineHistory.ReadFile(_context.DataDirectory, timeline)?.Lines ?? [];
        var branch = DivergedBranch.Find(timeline, history, facts);
        var segments = all.FindAll(branch.Contains);
        var store = DivergedWalStore.Locate(_context.Options);

        // Report gaps only once. The first attempt has saved any segments that were recycled since.
        var isFirstAttempt = store is null || store.Find(branch.Key).Count == 0;
        foreach (var (start, end) in isFirstAttempt ? branch.Gaps(segments, facts.Local.Lsn) : [])
        {
            DivergedWalLog.Missing(_context.Log, start, end);
        }

        if (segments.Count == 0)
        {
            return null;
        }

        if (store is null)
        {
            return DivergedWalStore.NoLocation;
        }

        return IsInsideDataDirectory(store.Root)
            ? $"{store.Root} is inside the data directory or its pg_wal. Change haagent.diverged_wal.dir"
            : await SaveSegmentsAsync(store, branch, segments, stop);
    }

    private async Task<string?> SaveSegmentsAsync(
        DivergedWalStore store,
        DivergedBranch branch,
        List<WalSegment> segments,
        CancellationToken stop
    )
    {
        store.Prune(Options, _context.Clock.GetUtcNow(), _context.Log);
        var segmentSize = segments[0].Size;
        var budget = Options.MaxSize - RemoveAlreadySaved(store, branch, segments);
        var wanted = TakeMostValuable(branch, segments, budget / segmentSize);
        foreach (var range in branch.RangesOf(segments.Except(wanted)))
        {
            DivergedWalLog.OverLimit(_context.Log, range.Start, range.End);
        }

        // The file system may be that of the data directory, and pg_rewind destroys the data if it runs out of space.
        var free = new DriveInfo(UnixFile.NearestFolder(store.Root)).AvailableFreeSpace;
        var fitting = TakeMostValuable(branch, wanted, free / 2 / segmentSize);
        if (fitting.Count > 0)
        {
            await WriteAsync(store, branch, fitting, stop);
        }

        return branch.RangesOf(wanted.Except(fitting)) is [var first, ..] left
            ? $"{store.Root} has too little free space for the WAL from {first.Start} to {left[^1].End}"
            : null;
    }

    /// <summary>Removes the segments that an earlier attempt has saved from <paramref name="segments"/>.</summary>
    /// <returns>The total size of the saves that contain them, in bytes.</returns>
    private long RemoveAlreadySaved(DivergedWalStore store, DivergedBranch branch, List<WalSegment> segments)
    {
        var size = 0L;
        foreach (var save in store.Find(branch.Key))
        {
            if (segments.RemoveAll(segment => segment.HasCopyIn(save.FullName)) > 0)
            {
                save.LastWriteTimeUtc = _context.Clock.GetUtcNow().UtcDateTime; // the age counts from the last attempt
                size += DivergedWalStore.SizeOf(save);
                DivergedWalLog.AlreadySaved(_context.Log, save.FullName);
            }
        }

        return size;
    }

    /// <summary>
    /// Selects up to <paramref name="limit"/> segments: those directly after the fork point, or the newest if the fork
    /// point is unknown.
    /// </summary>
    private static List<WalSegment> TakeMostValuable(DivergedBranch branch, List<WalSegment> segments, long limit)
    {
        var count = (int)Math.Clamp(limit, 0, segments.Count);
        return branch.Fork.IsKnown ? segments[..count] : segments[^count..];
    }

    private async Task WriteAsync(
        DivergedWalStore store,
        DivergedBranch branch,
        List<WalSegment> segments,
        CancellationToken stop
    )
    {
        var (staging, final) = store.Begin(branch.Key, _context.Clock.GetUtcNow());
        var histories = new DirectoryInfo(WalDirectory)
            .GetFiles("*.history")
            .Select(file => (file.FullName, file.Name));
        foreach (var (source, name) in segments.Select(segment => (segment.FilePath, segment.Name)).Concat(histories))
        {
            await DivergedWalStore.CopyAsync(source, Path.Combine(staging, name), stop);
        }

        var reader = new WalRangeReader(_context.Runner, _context.Configuration.Tool("pg_waldump"));
        var ranges = new List<WalRange>();
        foreach (var range in branch.RangesOf(segments))
        {
            if (await reader.TrimAsync(staging, range, segments[0].Size, stop) is { } trimmed)
            {
                ranges.Add(trimmed);
            }
        }

        if (ranges.Count == 0)
        {
            Directory.Delete(staging, recursive: true); // the local WAL ends at the fork point
            return;
        }

        var commands = ranges.Select(range => reader.CommandLine(final, range) + "\n");
        AtomicFile.Write(Path.Combine(staging, "README"), "# Diverged WAL. Read it with:\n" + string.Concat(commands));
        store.Commit(staging, final);
        if (!branch.Fork.IsKnown)
        {
            DivergedWalLog.ForkUnknown(_context.Log);
        }

        foreach (var range in ranges)
        {
            var command = reader.CommandLine(final, range);
            DivergedWalLog.Saved(_context.Log, range.Timeline, range.Start, range.End, final, command);
        }
    }

    /// <summary>Resolves symbolic links, which the check of the configuration cannot do.</summary>
    private bool IsInsideDataDirectory(string path)
    {
        var resolved = UnixFile.Canonical(UnixFile.NearestFolder(path)) ?? path;
        string[] rewound = [_context.DataDirectory, WalDirectory];
        return rewound.Any(folder => DivergedWalOptions.IsWithin(resolved, UnixFile.Canonical(folder) ?? folder));
    }

    private void PruneUnlessBusy()
    {
        if (!_storeLock.Wait(0))
        {
            return;
        }

        try
        {
            Prune();
        }
        finally
        {
            _storeLock.Release();
        }
    }

    private void Prune()
    {
        try
        {
            DivergedWalStore.Locate(_context.Options)?.Prune(Options, _context.Clock.GetUtcNow(), _context.Log);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (_context.IsNews(e.Message))
            {
                DivergedWalLog.PruneFailed(_context.Log, e.Message);
            }
        }
    }
}
