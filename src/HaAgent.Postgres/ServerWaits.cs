using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Guard;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres;

/// <summary>
/// Waits for the server to exit, to lose its clients, or to reach a state in its control file, and unblocks a stalled
/// shutdown or promotion.
/// </summary>
internal sealed class ServerWaits(ServerContext context)
{
    private static readonly TimeSpan ScanEvery = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan PollBlind = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan PollWatched = TimeSpan.FromMilliseconds(200);

    /// <summary>A walsender that sends nothing for this long during a shutdown is considered hung.</summary>
    private static readonly TimeSpan HungAfter = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan BetweenSignals = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan BetweenWakeUps = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// After this time a promotion has either begun or is blocked by something that a signal cannot resolve.
    /// </summary>
    private static readonly TimeSpan PromotionWithin = TimeSpan.FromSeconds(2);

    public async Task<bool> ForExitAsync(Instant notAfter, CancellationToken stop)
    {
        while (context.Postmaster is { Process: not ServerProcess.SingleUser, Exited.IsCompleted: false })
        {
            var left = notAfter - context.Now;
            if (left <= TimeSpan.Zero)
            {
                return false;
            }

            await Waiting.AnyAsync(context.Clock, left, stop, context.Postmaster.Exited).ConfigureAwait(false);
        }

        return true;
    }

    /// <remarks>
    /// Polls, because there is no notification when a process that is not a child exits. Used only during a shutdown.
    /// </remarks>
    public async Task<bool> ForNoClientsAsync(Instant notAfter, CancellationToken stop)
    {
        while (context.Postmaster.HasClientBackends(context.Options.Scope))
        {
            if (context.Now >= notAfter)
            {
                return false;
            }

            await Task.Delay(ScanEvery, context.Clock, stop);
        }

        return true;
    }

    public async Task<bool> ForControlStateAsync(
        ImmutableArray<ControlState> states,
        Instant notAfter,
        CancellationToken stop
    )
    {
        FileWatch? watch = null;
        try
        {
            var path = Path.Combine(context.DataDirectory, PgControlFile.RelativePath);
            watch = await context.Disk.AskAsync(() => FileWatch.TryCreate(path, context.Events), Left(notAfter));
            return await ForControlStateAsync(watch, states, notAfter, stop);
        }
        catch (TimeoutException)
        {
            return false; // The disk is not responding.
        }
        finally
        {
            watch?.Dispose();
        }
    }

    /// <remarks>
    /// PostgreSQL waits first for its clients, then for each walsender to send all WAL, then for the shutdown
    /// checkpoint. The text changes whenever there is progress, even with <c>update_process_title = off</c>.
    /// </remarks>
    public async Task<string> WhatKeepsAStopAsync(Instant notAfter)
    {
        try
        {
            var state = await ReadStateAsync(notAfter);
            var toArchive = await context.Disk.AskAsync(CountToArchive, Left(notAfter));
            return StopText.Of(
                [.. context.Postmaster.Children().Select(Describe)],
                context.Options.Scope,
                state,
                toArchive
            );
        }
        catch (TimeoutException)
        {
            return "the disk of the data directory, which is not responding";
        }
    }

    /// <remarks>
    /// Acts only while a primary is waiting for nothing but its walsenders: its clients are gone, and its shutdown
    /// checkpoint has not begun.
    /// </remarks>
    public async Task EndHungWalSendersAsync(CancellationToken stop)
    {
        var before = HungWalSenders.Among(context.Postmaster.Children(), context.Options.Scope);
        if (before.IsEmpty || await ReadStateAsync(context.Now + HungAfter) != ControlState.InProduction)
        {
            return;
        }

        await Task.Delay(HungAfter, context.Clock, stop);
        if (await ReadStateAsync(context.Now + HungAfter) != ControlState.InProduction)
        {
            return;
        }

        foreach (
            var sender in before.Intersect(HungWalSenders.Among(context.Postmaster.Children(), context.Options.Scope))
        )
        {
            PgLog.WalSenderHangs(context.PostmasterLog, sender.Title);
            using var process = PidFd.TryOpen(sender.Pid);

            // After the first signal, the walsender hangs while sending an error to the replica. The second signal
            // makes it exit immediately.
            if (process is not null && ProcScan.TitleOf(sender.Pid) == sender.Title && process.Send(PidFd.SigTerm))
            {
                await Task.Delay(BetweenSignals, context.Clock, stop);
                process.Send(PidFd.SigTerm);
            }
        }
    }

    private static string Describe(ProcEntry child) =>
        BackendTitle.IsWalSenderWithoutPosition(child.Title)
            ? $"{child.Title} (has read {ProcScan.BytesRead(child.Pid)} bytes)"
            : child.Title;

    private int CountToArchive()
    {
        var status = Path.Combine(context.DataDirectory, "pg_wal", "archive_status");
        return Directory.Exists(status) ? Directory.EnumerateFiles(status, "*.ready").Count() : 0;
    }

    /// <summary>Wakes the startup process until a requested promotion has begun.</summary>
    /// <remarks>
    /// In a fast switchover, the request may arrive just as PostgreSQL tries to reconnect to the old primary. The
    /// startup process then sleeps for <c>wal_retrieve_retry_interval</c> (5 s by default) before it acts. Repeating
    /// the promotion signal wakes it and has no other effect.
    /// </remarks>
    public async Task ForPromotionAsync()
    {
        var limit = context.Now + PromotionWithin;
        while (
            !await ForControlStateAsync(
                [ControlState.InProduction],
                context.Now + BetweenWakeUps,
                CancellationToken.None
            )
            && context.Now < limit
            && !context.Postmaster.Exited.IsCompleted
        )
        {
            foreach (
                var startup in context
                    .Postmaster.Children()
                    .Where(child => BackendTitle.IsStartup(child.Title, context.Options.Scope))
            )
            {
                using var process = PidFd.TryOpen(startup.Pid);
                if (process is not null && ProcScan.TitleOf(startup.Pid) == startup.Title)
                {
                    process.Send(PidFd.SigUsr2);
                }
            }
        }
    }

    private async Task<bool> ForControlStateAsync(
        FileWatch? watch,
        ImmutableArray<ControlState> states,
        Instant notAfter,
        CancellationToken stop
    )
    {
        while (true)
        {
            // Get both tasks before reading the file, so that no change is missed.
            var changed = watch?.Changed;
            var exited = context.Postmaster.Exited;
            var hasEnded = exited.IsCompleted || context.Postmaster.Process is ServerProcess.SingleUser;
            if (await ReadStateAsync(notAfter) is { } state && states.Contains(state))
            {
                return true;
            }

            var left = notAfter - context.Now;
            if (hasEnded || left <= TimeSpan.Zero)
            {
                return false;
            }

            var pause = watch is null ? PollBlind : PollWatched;
            await Waiting.AnyAsync(context.Clock, left < pause ? left : pause, stop, exited, changed ?? exited);
        }
    }

    private async Task<ControlState?> ReadStateAsync(Instant notAfter)
    {
        try
        {
            return (await context.Disk.AskAsync(() => PgControlFile.Read(context.DataDirectory), Left(notAfter))).State;
        }
        catch (IOException)
        {
            return null;
        }
        catch (UnauthorizedAccessException)
        {
            return null;
        }
    }

    private TimeSpan Left(Instant notAfter) => Waiting.Bounded(notAfter - context.Now);
}
