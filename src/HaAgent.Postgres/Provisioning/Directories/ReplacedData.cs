using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Server.Processes;

namespace HaAgent.Postgres.Provisioning.Directories;

/// <summary>Keeps the old data of a rebuilt member until its replacement streams, or needs the space.</summary>
/// <remarks>Data of an unexpected database system is no replacement, and never causes a deletion.</remarks>
internal sealed class ReplacedData : IDisposable
{
    /// <summary>A base backup must not be able to use up the disk's reserve between two checks.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly ServerStorage _context;
    private readonly DataDirectoryReader _reader;
    private readonly ITimer _timer;
    private readonly Lock _gate = new();
    private volatile string? _systemBeingCopied;

    public ReplacedData(ServerStorage context)
    {
        _context = context;
        _reader = new(context.Options, context.CreationMarker, context.RewindMarker);
        _timer = context.Clock.CreateTimer(_ => Poll(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Schedules a check. No timer runs while no data is kept.</summary>
    public void Wake() => _timer.Change(PollInterval, Timeout.InfiniteTimeSpan);

    /// <summary>Moves the contents of the data directory aside, or else logs why that is impossible.</summary>
    /// <param name="replacementSystem">The replacement's system identifier; null for that of the present data.</param>
    public void KeepIfPossible(List<LinkedDirectory> linked, string? replacementSystem)
    {
        var system = replacementSystem ?? (_reader.Read() as DataDirectory.Initialized)?.SystemIdentifier ?? "";
        try
        {
            lock (_gate)
            {
                // The first complete copy is the original. The later ones are replacements that have never streamed.
                foreach (var copy in FindCopiesFor(system).SkipWhile(copy => !copy.IsComplete).Skip(1))
                {
                    TryDelete(copy, "it is the result of a failed rebuild");
                }

                KeptCopy.Create(_context, linked, system);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            PgLog.OldDataNotKept(_context.Log, e.Message);
        }

        Wake();
    }

    /// <summary>Runs a replica creation method, and deletes the kept data if that method needs the space.</summary>
    /// <param name="system">The system identifier of the data that the method copies.</param>
    /// <returns>The method's error message, or null on success.</returns>
    public async Task<ErrorMessage?> MakeRoomForAsync(string system, Func<Task<ErrorMessage?>> method)
    {
        _systemBeingCopied = system;
        Wake();
        try
        {
            // The free space does not show a quota or a lack of inodes, and a failed method has removed its files.
            var problem = await StepRunner.TryAsync(method);
            if (problem is not null && ToolMessages.IsOutOfSpace(problem.Text))
            {
                lock (_gate)
                {
                    MakeRoom(FindCopiesFor(system).LastOrDefault());
                }
            }

            return problem;
        }
        finally
        {
            _systemBeingCopied = null;
        }
    }

    public void Dispose() => _timer.Dispose();

    private void Poll()
    {
        try
        {
            lock (_gate)
            {
                if (KeptCopy.FindAll(_context.DataDirectory) is [])
                {
                    return;
                }

                DeleteObsoleteCopies();
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            ReportOnce("checking the data from before a rebuild", e);
        }

        Wake();
    }

    private void DeleteObsoleteCopies()
    {
        var liveSystem = _reader.Read() is DataDirectory.Initialized { IsDamaged: false, IsUnfinished: false } live
            ? live.SystemIdentifier
            : null;
        var reading = _context.Readings.Latest;
        if (reading.IsRunning && reading.Sql is SqlReading.Answered { IsStreaming: true })
        {
            FindCopiesFor(liveSystem).ForEach(copy => TryDelete(copy, "its replacement is streaming"));
        }
        else
        {
            MakeRoom(FindCopiesFor(_systemBeingCopied ?? liveSystem).FindLast(copy => copy.IsOnFullDisk));
        }
    }

    private List<KeptCopy> FindCopiesFor(string? system) =>
        KeptCopy
            .FindAll(_context.DataDirectory)
            .FindAll(copy => copy.ReplacementSystem == system && copy.Newer is null);

    private void MakeRoom(KeptCopy? copy)
    {
        if (copy is not null)
        {
            TryDelete(copy, "its replacement needs the space");
        }
    }

    private void TryDelete(KeptCopy copy, string reason)
    {
        try
        {
            copy.Delete(_context, reason);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            ReportOnce($"removing {copy.Location}", e);
        }
    }

    private void ReportOnce(string step, Exception error)
    {
        if (_context.IsFirstReport(step))
        {
            PgLog.StepFailed(_context.Log, step, error.Message);
        }
    }
}
