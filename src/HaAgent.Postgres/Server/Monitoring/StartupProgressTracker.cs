using System.Text.RegularExpressions;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Processes;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>Measures the progress of a server that cannot be queried because it is still starting.</summary>
/// <remarks>
/// The server's log may be translated or sent elsewhere, so progress is taken from <c>/proc</c> and <c>pg_wal</c>. A
/// standby that retries to get missing WAL also runs and reads files now and then. Progress therefore means a new
/// highest WAL position, or a process that is busy in two consecutive samples.
/// </remarks>
internal sealed partial class StartupProgressTracker
{
    /// <summary>Polls can follow each other closely, and two such polls would see the same short activity.</summary>
    private static readonly TimeSpan MinSampleInterval = TimeSpan.FromSeconds(1);

    /// <summary>The name of a WAL segment begins with the timeline ID, followed by the position.</summary>
    private const int TimelineDigits = 8;

    private (int Pid, Instant At, StartupSample Highest, StartupProgress Progress)? _last;

    /// <summary>Reads the state of the server's processes from <c>/proc</c>.</summary>
    /// <param name="walEnd">The end of the WAL in <c>pg_wal</c>, or unknown.</param>
    public static StartupSample Sample(int postmasterPid, List<ProcEntry> children, string clusterName, Lsn walEnd)
    {
        // The checkpointer does the work at the end of crash recovery, and the postmaster does it before recovery.
        var workers = children.FindAll(child =>
            BackendTitle.IsStartup(child.Title, clusterName) || BackendTitle.IsCheckpointer(child.Title, clusterName)
        );
        var activities = workers
            .Select(worker => worker.Pid)
            .DefaultIfEmpty(postmasterPid)
            .Select(ProcScan.GetActivity)
            .ToList();
        var segment = workers
            .Select(worker => SegmentName().Match(worker.Title))
            .FirstOrDefault(match => match.Success);
        return new StartupSample(
            segment?.Value,
            walEnd,
            activities.Exists(activity => activity.IsBusy),
            activities.Sum(activity => activity.Counter)
        );
    }

    /// <summary>Records a sample of the given postmaster, and returns its progress.</summary>
    public StartupProgress Update(int pid, Instant at, StartupSample sample)
    {
        if (_last is not { } last || last.Pid != pid)
        {
            _last = (pid, at, sample, new StartupProgress(at, sample.WalSegment));
            return _last.Value.Progress;
        }

        if (at < last.At + MinSampleInterval)
        {
            return last.Progress;
        }

        var before = last.Highest;
        var isNewSegment =
            string.CompareOrdinal(sample.WalSegment?[TimelineDigits..], before.WalSegment?[TimelineDigits..]) > 0;

        // Arriving WAL is no progress if the startup process is stopped or hangs in the kernel.
        var hasRun = sample.ActivityCounter != before.ActivityCounter;
        var hasWorked = sample.WalEnd > before.WalEnd || (sample.IsBusy && before.IsBusy);
        var highest = sample with
        {
            WalSegment = isNewSegment ? sample.WalSegment : before.WalSegment,
            WalEnd = Lsn.Max(sample.WalEnd, before.WalEnd),
        };
        var advancedAt = isNewSegment || (hasRun && hasWorked) ? at : last.Progress.AdvancedAt;
        _last = (pid, at, highest, new StartupProgress(advancedAt, highest.WalSegment));
        return _last.Value.Progress;
    }

    /// <summary>Forgets the samples, because the server is not starting.</summary>
    public void Reset() => _last = null;

    [GeneratedRegex("[0-9A-F]{24}$")]
    private static partial Regex SegmentName();
}

/// <summary>The state of a starting server at one moment.</summary>
/// <param name="WalSegment">The segment in the title of the startup process; null if the title names none.</param>
/// <param name="WalEnd">The end of the WAL in <c>pg_wal</c>, or unknown.</param>
/// <param name="IsBusy">Whether a process is running or waiting for the disk, as opposed to sleeping.</param>
/// <param name="ActivityCounter">A number that changes whenever one of the processes has run.</param>
internal readonly record struct StartupSample(string? WalSegment, Lsn WalEnd, bool IsBusy, long ActivityCounter);
