using System.Diagnostics.CodeAnalysis;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Postgres.Wal.Diverged;

/// <summary>
/// Copies diverged WAL, which the leader does not have, to a directory outside the data directory. Each such copy is
/// called a save. Old saves are deleted periodically.
/// </summary>
/// <remarks>
/// After an asynchronous failover, that WAL is the only record of the lost commits. Files are copied, not linked,
/// because <c>pg_rewind</c> overwrites them in place.
/// </remarks>
internal sealed class DivergedWalSaver : IDisposable
{
    private const string UnwritableDirectory = "the diverged WAL cannot be copied to haagent.diverged_wal.dir";

    private static readonly TimeSpan PruneInterval = TimeSpan.FromMinutes(1);

    private readonly ServerContext _context;

    [SuppressMessage("Usage", "CA2213", Justification = "A prune may still hold it, and it has no wait handle.")]
    private readonly SemaphoreSlim _archiveLock = new(1, 1);
    private readonly ITimer _pruneTimer;

    public DivergedWalSaver(ServerContext context)
    {
        _context = context;
        _pruneTimer = context.Clock.CreateTimer(_ => PruneUnlessBusy(), null, TimeSpan.Zero, PruneInterval);
    }

    private DivergedWalOptions Options => _context.Options.DivergedWal;

    private string WalDirectory => Path.Combine(_context.DataDirectory, "pg_wal");

    /// <inheritdoc cref="IServerData.SaveDivergedWalAsync"/>
    public async Task<StepResult> SaveAsync(
        DivergenceFacts facts,
        bool leaderHasAllCommits,
        CancellationToken cancellationToken
    )
    {
        var startedAt = _context.Now;
        await _archiveLock.WaitAsync(cancellationToken);
        Shortfall? shortfall = null;
        ErrorMessage? problem;
        try
        {
            problem = await StepRunner.TryAsync(async () =>
            {
                shortfall = await TrySaveAsync(facts, cancellationToken);
                return shortfall?.Detail;
            });
        }
        finally
        {
            Prune(); // also frees the space of a save that failed or was canceled
            _archiveLock.Release();
        }

        if (problem is null)
        {
            return StepResult.Ok(_context.Now - startedAt);
        }

        var isRequired = Options.IsRequired ?? !leaderHasAllCommits;
        if (isRequired && _context.WalSave.TryBeginWait(shortfall?.Cause ?? UnwritableDirectory))
        {
            DivergedWalLog.Failed(
                _context.Log,
                problem.Text,
                $"The repair waits until that WAL is saved. To discard it instead, run \"{_context.WalSave.Command}\""
            );
            return StepResult.Failed($"the diverged WAL could not be saved: {problem}", _context.Now - startedAt);
        }

        DivergedWalLog.Failed(_context.Log, problem.Text, "A rewind or reinitialization will discard that WAL");
        return StepResult.Ok(_context.Now - startedAt);
    }

    /// <summary>
    /// Stops the periodic pruning. Does not wait for a running prune, which a hung disk could block forever.
    /// </summary>
    public void Dispose() => _pruneTimer.Dispose();

    /// <summary>Saves the diverged WAL, if there is any.</summary>
    /// <returns>Null if all diverged WAL that is still in <c>pg_wal</c> has been saved.</returns>
    private async Task<Shortfall?> TrySaveAsync(DivergenceFacts facts, CancellationToken cancellationToken)
    {
        // If the rewind marker exists, a rewind or removal of the data directory was interrupted. In that case pg_wal
        // no longer holds the local history, and the WAL was already saved before that operation began.
        if (Options.MaxSize == 0 || _context.RewindMarker.Exists || !UnixFileSystem.Exists(WalDirectory))
        {
            return null;
        }

        var allSegments = WalSegment.List(WalDirectory);
        var timeline = facts.Local.Timeline.IsKnown
            ? facts.Local.Timeline
            : allSegments.LastOrDefault()?.Timeline ?? default;
        var history = TimelineHistory.ReadFile(_context.DataDirectory, timeline)?.Lines ?? [];
        var branch = DivergedBranch.Find(timeline, history, facts);
        var segments = allSegments.FindAll(branch.Contains);
        var archive = DivergedWalArchive.Locate(_context.Options);

        // Report missing WAL only the first time a branch is saved. Segments that PostgreSQL has recycled since then
        // are not lost, because the earlier save contains them.
        var isFirstSave = archive is null || archive.Find(branch.Key).Count == 0;
        foreach (var (start, end) in isFirstSave ? branch.FindGaps(segments, facts.Local.Lsn) : [])
        {
            DivergedWalLog.Missing(_context.Log, start, end);
        }

        if (segments.Count == 0)
        {
            return null;
        }

        if (archive is null)
        {
            return new(UnwritableDirectory, DivergedWalArchive.NoLocationMessage);
        }

        return archive.IsInside(_context.DataDirectory, WalDirectory)
            ? new(
                UnwritableDirectory,
                $"{archive.Root} is inside the data directory or its pg_wal. Change haagent.diverged_wal.dir"
            )
            : await SaveSegmentsAsync(archive, branch, segments, cancellationToken);
    }

    private async Task<Shortfall?> SaveSegmentsAsync(
        DivergedWalArchive archive,
        DivergedBranch branch,
        List<WalSegment> segments,
        CancellationToken cancellationToken
    )
    {
        archive.Prune(Options, _context.Clock.GetUtcNow(), _context.Log);
        var segmentSize = segments[0].Size;
        var savedBytes = ExcludeAlreadySaved(archive, branch, segments);
        var withinSizeLimit = SelectSegments(branch, segments, (Options.MaxSize - savedBytes) / segmentSize);
        foreach (var range in branch.GetRanges(segments.Except(withinSizeLimit)))
        {
            DivergedWalLog.OverLimit(_context.Log, range.Start, range.End);
        }

        // Use at most half of the free space. The data directory may be on the same file system, and pg_rewind leaves
        // the data directory unusable if it runs out of space. Earlier saves count toward that half, or else the
        // attempts of a postponed rewind would fill the disk.
        var freeBytes = new DriveInfo(UnixFileSystem.FindNearestExistingDirectory(archive.Root)).AvailableFreeSpace;
        var withinFreeSpace = SelectSegments(branch, withinSizeLimit, (freeBytes - savedBytes) / 2 / segmentSize);
        if (withinFreeSpace.Count > 0)
        {
            await WriteAsync(archive, branch, withinFreeSpace, cancellationToken);
        }

        if (branch.GetRanges(segments.Except(withinFreeSpace)) is not [var first, ..] unsaved)
        {
            return null;
        }

        var size = Quantities.FormatBytes(savedBytes + (segments.Count * segmentSize));
        var cause =
            withinSizeLimit.Count < segments.Count
                ? $"the diverged WAL ({size}) exceeds haagent.diverged_wal.max_size"
                : $"the diverged WAL ({size}) exceeds half of the space in haagent.diverged_wal.dir";
        return new(cause, $"{cause}, so {archive.Root} lacks the WAL from {first.Start} to {unsaved[^1].End}");
    }

    /// <summary>Removes from <paramref name="segments"/> those that an earlier save already contains.</summary>
    /// <returns>The total size of those earlier saves, in bytes.</returns>
    private long ExcludeAlreadySaved(DivergedWalArchive archive, DivergedBranch branch, List<WalSegment> segments)
    {
        var size = 0L;
        foreach (var save in archive.Find(branch.Key))
        {
            if (segments.RemoveAll(segment => segment.HasCopyIn(save.FullName)) > 0)
            {
                save.LastWriteTimeUtc = _context.Clock.GetUtcNow().UtcDateTime; // restarts the max_age period
                size += DivergedWalArchive.GetSize(save);
                DivergedWalLog.AlreadySaved(_context.Log, save.FullName);
            }
        }

        return size;
    }

    /// <summary>
    /// Selects up to <paramref name="limit"/> segments: those directly after the fork point, or the newest if the fork
    /// point is unknown.
    /// </summary>
    private static List<WalSegment> SelectSegments(DivergedBranch branch, List<WalSegment> segments, long limit)
    {
        var count = (int)Math.Clamp(limit, 0, segments.Count);
        return branch.Fork.IsKnown ? segments[..count] : segments[^count..];
    }

    private async Task WriteAsync(
        DivergedWalArchive archive,
        DivergedBranch branch,
        List<WalSegment> segments,
        CancellationToken cancellationToken
    )
    {
        var (staging, final) = archive.Begin(branch.Key, _context.Clock.GetUtcNow());
        var histories = new DirectoryInfo(WalDirectory)
            .GetFiles("*.history")
            .Select(file => (file.FullName, file.Name));
        foreach (var (source, name) in segments.Select(segment => (segment.FilePath, segment.Name)).Concat(histories))
        {
            await DivergedWalArchive.CopyAsync(source, Path.Combine(staging, name), cancellationToken);
        }

        var ranges = new List<WalRange>();
        foreach (var range in branch.GetRanges(segments))
        {
            // pg_waldump reports an error unless the range ends with a record. If none is found, all of it is kept.
            var wal = WalRecordReader.Open(staging, segments[0].SystemIdentifier, range.Timeline);
            var end = wal?.FindLast(range.End)?.End ?? range.End;
            if (end > range.Start)
            {
                ranges.Add(range with { End = end });
            }
        }

        if (ranges.Count == 0)
        {
            // The segments hold no record after the fork point, so there is nothing to save.
            Directory.Delete(staging, recursive: true);
            return;
        }

        var commands = ranges.Select(range => BuildDumpCommand(final, range) + "\n");
        AtomicFile.Write(Path.Combine(staging, "README"), "# Diverged WAL. Read it with:\n" + string.Concat(commands));
        archive.Commit(staging, final);
        if (!branch.Fork.IsKnown)
        {
            DivergedWalLog.ForkUnknown(_context.Log);
        }

        foreach (var range in ranges)
        {
            var command = BuildDumpCommand(final, range);
            DivergedWalLog.Saved(_context.Log, range.Timeline, range.Start, range.End, final, command);
        }
    }

    private string BuildDumpCommand(string directory, WalRange range)
    {
        var program = ShellArguments.Quote(_context.Configuration.GetToolPath("pg_waldump"));
        return $"{program} --path {ShellArguments.Quote(directory)} --timeline {range.Timeline} "
            + $"--start {range.Start} --end {range.End}";
    }

    private void PruneUnlessBusy()
    {
        if (!_archiveLock.Wait(0))
        {
            return;
        }

        try
        {
            Prune();
        }
        finally
        {
            _archiveLock.Release();
        }
    }

    private void Prune()
    {
        try
        {
            DivergedWalArchive.Locate(_context.Options)?.Prune(Options, _context.Clock.GetUtcNow(), _context.Log);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (_context.IsFirstReport(e.Message))
            {
                DivergedWalLog.PruneFailed(_context.Log, e.Message);
            }
        }
    }

    /// <summary>Why some or all of the diverged WAL is not saved.</summary>
    /// <param name="Cause">See <see cref="PostgresReading.WalSaveObstacle"/>.</param>
    /// <param name="Detail">The text for the log, which may have paths.</param>
    private sealed record Shortfall(string Cause, string Detail);
}
