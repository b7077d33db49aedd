using System.Diagnostics.CodeAnalysis;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Postgres.Wal.Archiving;

/// <summary>Archives the <see cref="ArchiveBacklog"/> in the background, until it is empty.</summary>
[SuppressMessage("Usage", "CA2213", Justification = "A pass on a hung disk may still use the fields.")]
internal sealed class BacklogArchiver : IAsyncDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    /// <summary>The timeout doubles whenever it expires, so that a slow command eventually succeeds.</summary>
    private static readonly TimeSpan MinTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromMinutes(16);

    /// <summary>A killed command may leave a partial file in the archive, so it gets this long to finish.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(3);

    /// <summary>Reading <c>archive_command</c> starts two processes, which takes longer than many commands.</summary>
    private static readonly TimeSpan MaxCommandAge = TimeSpan.FromSeconds(1);

    /// <summary>Each retry lists the backlog, so a long one is retried less often.</summary>
    private const int FilesPerExtraSecondOfDelay = 4000;

    private readonly ServerContext _context;
    private readonly ArchiveBacklog _backlog;
    private readonly WalArchiveCommands _commands;
    private readonly TimelineGapFiller _gaps;
    private readonly ITimer _timer;

    /// <summary>Held during a pass over the backlog, and by a job that changes <c>pg_wal</c>.</summary>
    private readonly SemaphoreSlim _gate = new(1, 1);

    /// <summary>The segments whose archived copy was found truncated. Guarded by <see cref="_gate"/>.</summary>
    private readonly HashSet<string> _truncatedFiles = [];
    private volatile CancellationTokenSource _interruption = new();
    private volatile bool _shouldYield;
    private TimeSpan _timeout = MinTimeout;
    private Instant _nextLogAt = Instant.Zero;
    private string _lastFailedFile = "";
    private (string Text, Instant ReadAt)? _command;

    public BacklogArchiver(ServerContext context, ArchiveBacklog backlog, TimelineGapFiller gaps)
    {
        _context = context;
        _backlog = backlog;
        _commands = new WalArchiveCommands(context);
        _gaps = gaps;
        var never = Timeout.InfiniteTimeSpan;
        _timer = context.Clock.CreateTimer(
            _ => context.Observe("archiving the kept WAL", RunPassAsync()),
            null,
            never,
            never
        );
        context.Readings.Changed += WakeOnNewTimeline;
    }

    /// <summary>Begins a pass. No timer runs while the backlog is empty.</summary>
    public void Wake() => Schedule(TimeSpan.Zero);

    /// <summary>Takes over the files of a stopped primary. A failure is only logged.</summary>
    /// <param name="facts">The leader's history, if it is known.</param>
    public Task TakeOverAsync(DivergenceFacts? facts = null) =>
        StepRunner.RunAsync(_context, "keeping the unarchived WAL", logOnlyFailure: true, () =>
        {
            _backlog.KeepIfFormerPrimary();
            _backlog.Refresh();
            _backlog.RecordLeaderHistory(facts ?? new());
            Wake();
            return Task.FromResult<ErrorMessage?>(null);
        });

    /// <summary>Runs a job that changes <c>pg_wal</c>, while no command reads from there.</summary>
    public async Task<T> SuspendForAsync<T>(Func<Task<T>> job, CancellationToken cancellationToken)
    {
        try
        {
            if (!await TryEndPassAsync())
            {
                await _gate.WaitAsync(cancellationToken);
            }
        }
        finally
        {
            _interruption = new();
            _shouldYield = false;
        }

        try
        {
            return await job();
        }
        finally
        {
            _gate.Release();
            Wake();
        }
    }

    /// <inheritdoc cref="IServerLifecycle.ArchiveShutdownCheckpointAsync"/>
    public Task<StepResult> ArchiveShutdownCheckpointAsync(CancellationToken cancellationToken) =>
        StepRunner.RunAsync(_context, "archiving the shutdown checkpoint", logOnlyFailure: true, () =>
            SuspendForAsync(() => ArchiveForDemotionAsync(cancellationToken), cancellationToken)
        );

    public async ValueTask DisposeAsync()
    {
        _context.Readings.Changed -= WakeOnNewTimeline;
        _timer.Dispose();
        if (!await TryEndPassAsync().ConfigureAwait(false))
        {
            // Wait for the killed command, but not for a hung disk.
            _ = await _gate.WaitAsync(GracePeriod).ConfigureAwait(false);
        }
    }

    /// <summary>Acquires the gate within the grace period, or else kills the command and returns false.</summary>
    private async Task<bool> TryEndPassAsync()
    {
        _shouldYield = true;
        if (await _gate.WaitAsync(GracePeriod).ConfigureAwait(false))
        {
            return true;
        }

        await _interruption.CancelAsync().ConfigureAwait(false);
        return false;
    }

    private void WakeOnNewTimeline()
    {
        if (_gaps.IsDue)
        {
            Wake();
        }
    }

    private void Schedule(TimeSpan delay) => _timer.Change(delay, Timeout.InfiniteTimeSpan);

    private async Task<ErrorMessage?> ArchiveForDemotionAsync(CancellationToken cancellationToken)
    {
        if (await _commands.ReadParameterAsync("archive_mode", cancellationToken) == "off")
        {
            return null;
        }

        var control = PgControlFile.Read(_context.DataDirectory);
        var timeline = control.Checkpoint.Timeline;
        var lsn = control.Checkpoint.Lsn;
        var segment = WalSegment
            .List(_backlog.Kept.WalDirectory)
            .Find(segment => segment.Timeline == timeline && segment.Start <= lsn && lsn < segment.End);
        if (control.State != ControlState.ShutDown || segment is null)
        {
            _backlog.KeepAndApprove(lastSegment: null);
            return "PostgreSQL did not write a shutdown checkpoint, so the archive may lack the last commits";
        }

        // A standby can become a primary only on a new timeline, so it never appends to the archived segment.
        _context.Files.WriteSignalFiles(asPrimary: false);
        _backlog.KeepAndApprove(segment.Name);
        _timeout = MinTimeout;
        return await ArchiveAllAsync(cancellationToken) is { } problem
            ? $"{problem}. Do not promote a cluster that follows the archive until {segment.Name} is archived"
            : null;
    }

    private async Task RunPassAsync()
    {
        if (!await _gate.WaitAsync(TimeSpan.Zero))
        {
            Schedule(RetryDelay);
            return;
        }

        ErrorMessage? problem = null;
        try
        {
            do
            {
                problem = await StepRunner.TryAsync(() => ArchiveAllAsync(_interruption.Token));
            } while (!_shouldYield && await _gaps.FillAsync(_interruption.Token));

            if (problem is not null && _context.Now >= _nextLogAt)
            {
                _nextLogAt = _context.Now + LogInterval;
                ArchivingLog.Failed(_context.Log, _backlog.Location, problem.Text);
            }
        }
        catch (OperationCanceledException)
        {
            // The next pass repeats the command.
        }
        finally
        {
            _gate.Release();
            var remaining = _context.Readings.Latest.UnarchivedWalFiles;
            if (problem is not null || remaining > 0 || _gaps.IsDue)
            {
                Schedule(RetryDelay + TimeSpan.FromSeconds(remaining / FilesPerExtraSecondOfDelay));
            }
        }
    }

    /// <returns>The error that ended the pass, or null if there was none.</returns>
    private async Task<ErrorMessage?> ArchiveAllAsync(CancellationToken cancellationToken)
    {
        var names = _backlog.Refresh();
        if (DiscardIfRequested(names) || names.Count == 0 || !IsDataDirectoryUsable())
        {
            return null;
        }

        _command = null;

        // Continue after the last failure, so that a file that the archive refuses does not block the others.
        var ordered = names.OrderBy(name => string.CompareOrdinal(name, _lastFailedFile) <= 0).ToList();
        foreach (var name in ordered.TakeWhile(_ => !_shouldYield))
        {
            var survives = _backlog.Survives(name);
            if (survives == false)
            {
                _backlog.Remove(name);
                ArchivingLog.Diverged(_context.Log, name);
            }
            else if (survives == true && await ArchiveAsync(name, cancellationToken) is { } problem)
            {
                _lastFailedFile = name;
                return problem;
            }
        }

        _timeout = MinTimeout;
        return null;
    }

    private bool IsDataDirectoryUsable() =>
        Directory.Exists(_backlog.Kept.WalDirectory)
        && !_context.RewindMarker.Exists
        && !_context.CreationMarker.Exists;

    private bool DiscardIfRequested(List<string> names)
    {
        var request = _backlog.Kept.DiscardRequest;
        if (!File.Exists(request))
        {
            return false;
        }

        File.Delete(request);
        names.ForEach(_backlog.Remove);
        ArchivingLog.Discarded(_context.Log, names.Count);
        return true;
    }

    private async Task<string> GetCommandAsync(CancellationToken cancellationToken)
    {
        if (_command is not { } known || _context.Now >= known.ReadAt + MaxCommandAge)
        {
            _command = known = (await _commands.ReadArchiveCommandAsync(cancellationToken), _context.Now);
        }

        return known.Text;
    }

    private async Task<ErrorMessage?> ArchiveAsync(string name, CancellationToken cancellationToken)
    {
        var command = await GetCommandAsync(cancellationToken);
        if (command.Length == 0)
        {
            return await ReturnToServerAsync(name, cancellationToken);
        }

        // In a pipeline, such a command would report success for a file that is no longer there.
        var isInWalDirectory =
            _backlog.Kept.IsLinked(name)
            || (TimelineHistory.IsFileName(name) && File.Exists(Path.Combine(_backlog.Kept.WalDirectory, name)));
        if (
            !command.Contains("%p", StringComparison.Ordinal)
            && command.Contains("%f", StringComparison.Ordinal)
            && !isInWalDirectory
        )
        {
            return $"archive_command must read the file from %p, because {name} is no longer in pg_wal itself";
        }

        _backlog.Stage(name);
        var path = $"{KeptWalDirectory.RelativePath}/{name}";
        var result = await _commands.RunAsync(command, name, path, _timeout, cancellationToken);
        if (result.ExitCode is null)
        {
            _timeout = _timeout < MaxTimeout ? _timeout * 2 : MaxTimeout;
        }

        if (result.ExitCode > 0 && await _gaps.IsSuperfluousAsync(name, cancellationToken))
        {
            _backlog.Remove(name);
            return null;
        }

        // Many commands refuse a file that an interrupted attempt has already archived.
        var isArchived =
            result.Succeeded
            || (
                result.ExitCode is not null
                && await _commands.IsInArchiveAsync(name, path, MinTimeout, cancellationToken)
            );
        if (!isArchived)
        {
            _backlog.Unstage(name);
            return $"archive_command failed for {name} ({result.ErrorSummary})";
        }

        if (result.Succeeded && await _commands.MayBeTruncatedAsync(name, path, MinTimeout, cancellationToken))
        {
            _truncatedFiles.Add(name);
            _backlog.Unstage(name);
            return $"restore_command delivers only a part of {name}; if the archived file is incomplete, delete it";
        }

        // After a truncation, the exit code of archive_command is no proof. The command may have skipped the existing
        // file just before the operator deleted it, which leaves the archive without the segment.
        var needsProof = _truncatedFiles.Contains(name);
        if (needsProof && !await _commands.IsInArchiveAsync(name, path, MinTimeout, cancellationToken))
        {
            _backlog.Unstage(name);
            return $"restore_command does not deliver {name}, of which the archive had only a part";
        }

        _truncatedFiles.Remove(name);
        _backlog.Remove(name);
        ArchivingLog.Archived(_context.Log, name);
        return null;
    }

    private async Task<ErrorMessage?> ReturnToServerAsync(string name, CancellationToken cancellationToken)
    {
        if (await _commands.ReadParameterAsync("archive_mode", cancellationToken) == "off")
        {
            return "archive_mode is off; turn it on, or discard the files (docs/diagnose/troubleshooting.md)";
        }

        var reading = _context.Readings.Latest;
        var isPrimary = reading.IsRunning && reading.InRecovery == false;
        if (!isPrimary)
        {
            return "archive_command is not in use, and only a primary can run an archive_library";
        }

        _backlog.Stage(name);
        _backlog.Kept.ReturnToArchiver(name);
        _backlog.Remove(name);
        return null;
    }
}
