using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Threading;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Postgres.Wal.Archiving;

/// <summary>Keeps a standby from waiting for an archive that hangs, if its <see cref="ArchiveUse"/> allows.</summary>
/// <remarks>
/// The archive may have been lost with the primary, and a reload does not end a running <c>restore_command</c>.
/// </remarks>
internal sealed class ArchiveBypass(ServerStorage context) : IDisposable
{
    /// <summary>A command hangs if it exceeds this multiple of its normal response time by a margin.</summary>
    private const int SlowdownFactor = 4;

    private static readonly TimeSpan PromotionMargin = TimeSpan.FromSeconds(1.5);

    /// <summary>Shorter, because a standby that follows the leader loses nothing by a needless bypass.</summary>
    private static readonly TimeSpan FollowingMargin = TimeSpan.FromSeconds(0.5);

    /// <summary>How long a promotion that requires the archive waits for each history file.</summary>
    private static readonly TimeSpan SearchTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan AssumedResponseTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan BypassDuration = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MeasurementInterval = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan MeasurementTimeout = TimeSpan.FromSeconds(30);

    private readonly Lock _markerLock = new();
    private readonly CancellationTokenSource _stopping = new();
    private volatile ArchiveUse _use;
    private volatile Measurement? _measurement;
    private Task _watching = Task.CompletedTask;
    private Instant _nextMeasurementAt;
    private Instant _endsAt = Instant.Never;

    private bool IsOptional => _use is ArchiveUse.OptionalForFollowing or ArchiveUse.OptionalForPromotion;

    private string MarkerPath => Path.Combine(context.DataDirectory, HistoryFilter.BypassMarker);

    private TimeSpan HangTimeout =>
        (SlowdownFactor * (_measurement?.ResponseTime ?? AssumedResponseTime))
        + (_use == ArchiveUse.OptionalForFollowing ? FollowingMargin : PromotionMargin);

    /// <inheritdoc cref="IServerWal.SetArchiveUse"/>
    public void SetUse(ArchiveUse use)
    {
        _use = use;
        if (IsOptional && _watching.IsCompleted)
        {
            _watching = StartStep("watching restore_command", WatchAsync);
        }

        if (use == ArchiveUse.Measured && context.Now >= _nextMeasurementAt)
        {
            _nextMeasurementAt = context.Now + MeasurementInterval;
            _ = StartStep("measuring restore_command", MeasureAsync);
        }
    }

    /// <summary>Searches the archive for a free timeline ID, and bypasses an optional archive if that hangs.</summary>
    /// <returns>The first ID from <paramref name="next"/> on that is not known to be in the archive.</returns>
    public async Task<Timeline> PreparePromotionAsync(
        Timeline next,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        var mayBypass = _use == ArchiveUse.OptionalForPromotion;
        if (!mayBypass)
        {
            End();
        }

        var archive = new ArchivedTimelines(context);
        var timeout = mayBypass ? HangTimeout : SearchTimeout;
        next = await archive.FindUnusedAsync(next, timeout, deadline, cancellationToken);

        // The search has shown no hang if it had less time than this archive may need.
        var hadEnoughTime = context.Now < deadline;
        if (mayBypass && hadEnoughTime && archive.ResponseTime is null)
        {
            Begin();
        }

        return _measurement is { } known && next >= known.First ? Timeline.Max(next, known.FirstUnused) : next;
    }

    /// <summary>Lets the server use the archive again.</summary>
    public void End()
    {
        lock (_markerLock)
        {
            _endsAt = Instant.Never;
            if (File.Exists(MarkerPath))
            {
                TryChangeMarker(() => File.Delete(MarkerPath));
            }
        }
    }

    public void Dispose()
    {
        _stopping.Cancel();
        _stopping.Dispose();
    }

    private void Begin()
    {
        lock (_markerLock)
        {
            if (!IsOptional || _endsAt != Instant.Never)
            {
                return;
            }

            _endsAt = context.Now + BypassDuration;
            context.Warn("restore_command hangs, so PostgreSQL changes its timeline without the archive");
            TryChangeMarker(() => AtomicFile.WriteData(MarkerPath, "", context.DataDirectory));
        }
    }

    private void TryChangeMarker(Action change)
    {
        try
        {
            change();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            context.Warn($"Cannot create or remove {MarkerPath}, which disables restore_command: {e.Message}");
        }
    }

    private async Task WatchAsync(CancellationToken cancellationToken)
    {
        var command = new RestoreCommandProbe(context);
        var backoff = 1;
        try
        {
            while (IsOptional)
            {
                // The leader may no longer have the WAL, so even a very slow command must succeed in the end.
                if (context.Now >= _endsAt)
                {
                    End();
                    backoff *= 2;
                }

                if (command.SampleIdleTime(PollInterval) >= HangTimeout * backoff)
                {
                    Begin();
                    command.Interrupt();
                }

                await Task.Delay(PollInterval, context.Clock, cancellationToken);
            }
        }
        finally
        {
            End();
        }
    }

    private async Task MeasureAsync(CancellationToken cancellationToken)
    {
        if (context.Readings.Latest.Sql is not SqlReading.Answered sql)
        {
            return;
        }

        var archive = new ArchivedTimelines(context);
        var first = new Timeline(sql.Timeline.Value + 1);
        var deadline = context.Now + MeasurementInterval;
        var unused = await archive.FindUnusedAsync(first, MeasurementTimeout, deadline, cancellationToken);
        if (archive.ResponseTime is { } responseTime && context.Now < deadline)
        {
            _measurement = new(responseTime, first, unused);
            PgLog.ArchiveMeasured(context.Log, responseTime.TotalSeconds);
        }
    }

    private Task StartStep(string activity, Func<CancellationToken, Task> work)
    {
        var stopping = _stopping.Token;
        var step = StepRunner.RunAsync(context, activity, logOnlyFailure: true, async () =>
        {
            await Task.Run(() => work(stopping), stopping);
            return null;
        });
        return step.Observe(activity, context.Log);
    }

    /// <summary>The result of a search for a free timeline ID that began at <paramref name="First"/>.</summary>
    private sealed record Measurement(TimeSpan ResponseTime, Timeline First, Timeline FirstUnused);
}
