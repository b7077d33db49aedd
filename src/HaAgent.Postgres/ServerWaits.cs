using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Guard;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres;

/// <summary>Waits for changes of the server: its end, the end of its clients, a state of its control file.</summary>
internal sealed class ServerWaits(ServerContext context)
{
    private static readonly TimeSpan ScanEvery = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan PollBlind = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan PollWatched = TimeSpan.FromMilliseconds(200);

    /// <summary>A walsender that has sent nothing for this time, while the server waits for it, will send nothing any more.</summary>
    private static readonly TimeSpan HungAfter = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan BetweenSignals = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan BetweenWakeUps = TimeSpan.FromMilliseconds(50);

    /// <summary>Then a promotion has begun, or waits for something that no signal ends.</summary>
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

    /// <remarks>Polls, because nothing reports the end of processes that are not our children. Only while a stop is under way.</remarks>
    public async Task<bool> ForNoClientsAsync(Instant notAfter, CancellationToken stop)
    {
        while (context.Postmaster.HasClientBackends(context.Options.Scope))
        {
            if (context.Now >= notAfter)
            {
                return false;
            }

            await Task.Delay(ScanEvery, context.Clock, stop).ConfigureAwait(false);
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
            watch = await context
                .Disk.AskAsync(() => FileWatch.TryCreate(path, context.Events), Left(notAfter))
                .ConfigureAwait(false);
            return await ForControlStateAsync(watch, states, notAfter, stop).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return false; // the disk does not answer
        }
        finally
        {
            watch?.Dispose();
        }
    }

    /// <remarks>
    /// In the order in which PostgreSQL waits: for its clients, until each walsender has sent everything, for the shutdown checkpoint. The text
    /// changes when there is progress, also with <c>update_process_title = off</c>.
    /// </remarks>
    public async Task<string> WhatKeepsAStopAsync(Instant notAfter)
    {
        try
        {
            var state = await ReadStateAsync(notAfter).ConfigureAwait(false);
            var toArchive = await context.Disk.AskAsync(CountToArchive, Left(notAfter)).ConfigureAwait(false);
            return StopText.Of(
                [.. context.Postmaster.Children().Select(Describe)],
                context.Options.Scope,
                state,
                toArchive
            );
        }
        catch (TimeoutException)
        {
            return "the disk of the data directory, which does not answer";
        }
    }

    /// <remarks>
    /// Only in the phase in which a primary waits for nothing but its walsenders: its clients are gone, and its shutdown checkpoint has not begun.
    /// </remarks>
    public async Task EndHungWalSendersAsync(CancellationToken stop)
    {
        var before = HungWalSenders.Among(context.Postmaster.Children(), context.Options.Scope);
        if (
            before.IsEmpty
            || await ReadStateAsync(context.Now + HungAfter).ConfigureAwait(false) != ControlState.InProduction
        )
        {
            return;
        }

        await Task.Delay(HungAfter, context.Clock, stop).ConfigureAwait(false);
        if (await ReadStateAsync(context.Now + HungAfter).ConfigureAwait(false) != ControlState.InProduction)
        {
            return;
        }

        foreach (
            var sender in before.Intersect(HungWalSenders.Among(context.Postmaster.Children(), context.Options.Scope))
        )
        {
            PgLog.WalSenderHangs(context.PostmasterLog, sender.Title);
            using var process = PidFd.TryOpen(sender.Pid);

            // At the first signal it tries to tell the replica that it ends, and hangs in that. At the second one it ends at once.
            if (process is not null && ProcScan.TitleOf(sender.Pid) == sender.Title && process.Send(PidFd.SigTerm))
            {
                await Task.Delay(BetweenSignals, context.Clock, stop).ConfigureAwait(false);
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

    /// <summary>Makes sure that a promotion begins at once after it was requested.</summary>
    /// <remarks>
    /// In a quick hand-over, PostgreSQL may get the request just when it is about to connect to the old primary again. Then it sleeps for
    /// <c>wal_retrieve_retry_interval</c> (5 s) before it acts on it. The same signal, sent once more to its startup process, wakes it and does
    /// nothing else.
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
                .ConfigureAwait(false)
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
            // Take both before the file is read, so that no change is missed.
            var changed = watch?.Changed;
            var exited = context.Postmaster.Exited;
            var hasEnded = exited.IsCompleted || context.Postmaster.Process is ServerProcess.SingleUser;
            if (await ReadStateAsync(notAfter).ConfigureAwait(false) is { } state && states.Contains(state))
            {
                return true;
            }

            var left = notAfter - context.Now;
            if (hasEnded || left <= TimeSpan.Zero)
            {
                return false;
            }

            var pause = watch is null ? PollBlind : PollWatched;
            await Waiting
                .AnyAsync(context.Clock, left < pause ? left : pause, stop, exited, changed ?? exited)
                .ConfigureAwait(false);
        }
    }

    private async Task<ControlState?> ReadStateAsync(Instant notAfter)
    {
        try
        {
            return (
                await context
                    .Disk.AskAsync(() => PgControlFile.Read(context.DataDirectory), Left(notAfter))
                    .ConfigureAwait(false)
            ).State;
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
