using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Wal.Archiving;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Postgres.Server.Lifecycle;

/// <summary>Carries out one promotion of the running standby.</summary>
internal sealed class ServerPromoter(
    ServerContext context,
    RecoveryWaker waker,
    ReplayConflictResolver conflicts,
    ArchiveBypass archive
)
{
    private const string TooLate = "the deadline for the promotion had passed";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private bool _mayBeRequested;

    /// <inheritdoc cref="IServerLifecycle.PromoteAsync"/>
    public async Task<StepResult> PromoteAsync(Timeline next, Instant deadline, CancellationToken cancellationToken)
    {
        var result = await StepRunner.RunAsync(context, "promotion", logOnlyFailure: true, async () =>
        {
            try
            {
                return await RequestAsync(next, deadline, cancellationToken);
            }
            finally
            {
                if (!_mayBeRequested)
                {
                    TimelinePlaceholders.RemoveUnused(context.DataDirectory);
                }
            }
        });
        return result with { IsOutcomeUnknown = !result.Succeeded && _mayBeRequested };
    }

    /// <returns>An error message, or null if the promotion was requested.</returns>
    private async Task<ErrorMessage?> RequestAsync(Timeline next, Instant deadline, CancellationToken cancellationToken)
    {
        if (context.Postmaster.Process is not ServerProcess.Running server)
        {
            return "PostgreSQL is not running";
        }

        var control = PgControlFile.Read(context.DataDirectory);
        if (control.State != ControlState.InArchiveRecovery)
        {
            return $"the server is not a standby: its cluster state is \"{control.State.Describe()}\"";
        }

        // An archive that hangs must leave enough time for the promotion.
        var searchTime = (deadline - context.Now) / 2;
        next = await archive.PreparePromotionAsync(next, context.Now + searchTime, cancellationToken);
        context.CompleteSwitchSegment();
        SkipUsedTimelines(control.Checkpoint.Timeline, next);
        var canUsePgCtl = context.PgCtl.CheckUsable("promote", server);
        cancellationToken.ThrowIfCancellationRequested();
        if (WriteDeadline.HasPassed(context.Clock, deadline))
        {
            return TooLate;
        }

        return canUsePgCtl ? await RunPgCtlAsync(deadline, cancellationToken) : await SignalAsync(server, deadline);
    }

    /// <remarks>
    /// A failure is not followed by a direct signal, because a wrapper may refuse a promotion on purpose. A wrapper may
    /// also fail or hang after it has run the real <c>pg_ctl</c>, so the state of the server takes precedence over the
    /// exit code.
    /// </remarks>
    private async Task<ErrorMessage?> RunPgCtlAsync(Instant deadline, CancellationToken cancellationToken)
    {
        _mayBeRequested = true;
        conflicts.Start();
        var request = context.PgCtl.PromoteAsync(deadline, cancellationToken);
        while (true)
        {
            await TaskWait.WaitForAnyAsync(context.Clock, PollInterval, CancellationToken.None, request);
            if (request.IsCompleted)
            {
                break;
            }

            if (await waker.IsPromotedAsync())
            {
                return null;
            }

            waker.WakeStartupProcess();
        }

        var problem = await request;
        await waker.WakeUntilPromotedAsync();
        return problem is null || await waker.IsPromotedAsync() ? null : problem;
    }

    /// <summary>Like <c>pg_ctl promote</c>, creates a file and sends a signal.</summary>
    /// <remarks>
    /// The file alone can trigger the promotion, because the postmaster checks for the file whenever one of its
    /// children sends it SIGUSR1. If the file was created too late, it is removed and no signal is sent.
    /// </remarks>
    private async Task<ErrorMessage?> SignalAsync(ServerProcess.Running server, Instant deadline)
    {
        var path = Path.Combine(context.DataDirectory, "promote");
        var killCount = context.Postmaster.KillCount;
        var mode = AtomicFile.GetDefaultMode(path, context.DataDirectory);
        await UnixFileSystem.CreateFile(path, mode, FileMode.Create).DisposeAsync();
        _mayBeRequested = true;
        conflicts.Start();
        if (WriteDeadline.HasPassed(context.Clock, deadline) || context.Postmaster.KillCount != killCount)
        {
            File.Delete(path);
            return TooLate;
        }

        if (!context.Postmaster.Signal(server, PidFd.SigUsr1))
        {
            return "the server has exited";
        }

        await waker.WakeUntilPromotedAsync();
        return null;
    }

    private void SkipUsedTimelines(Timeline currentTimeline, Timeline nextTimeline)
    {
        if (nextTimeline.Value > currentTimeline.Value + TimelinePlaceholders.MaxSkipped)
        {
            PgLog.TimelineImplausible(context.Log, nextTimeline, currentTimeline);
            return;
        }

        var skipped = TimelinePlaceholders.SkipTo(context.DataDirectory, currentTimeline, nextTimeline);
        if (skipped > 0)
        {
            PgLog.TimelinesSkipped(context.Log, nextTimeline, skipped);
        }
    }
}
