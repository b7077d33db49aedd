using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Rejoin;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres;

/// <summary>Starts the postmaster and waits until it is ready.</summary>
internal sealed class PostmasterStart(
    ServerContext context,
    Observer observer,
    ParameterKnowledge knowledge,
    FilePlanner planner
)
{
    private static readonly TimeSpan ProbeAfterStart = TimeSpan.FromSeconds(2);

    /// <summary>Without inotify the pid file is looked at this often; with it, as a safety net only.</summary>
    private static readonly TimeSpan PollBlind = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan PollWatched = TimeSpan.FromMilliseconds(500);

    public async Task<StartResult> RunAsync(StartPlan plan, Instant notAfter, TimeSpan timeout, CancellationToken stop)
    {
        try
        {
            var kills = context.Postmaster.Kills;
            var until = context.Now + timeout;
            if (context.Postmaster.Process is ServerProcess.SingleUser single)
            {
                return Failed($"a single-user server (pid {single.Pid}) holds the data directory");
            }

            if (context.Postmaster.Process is ServerProcess.Running)
            {
                return await WaitUntilReadyAsync(until, () => "", stop).ConfigureAwait(false);
            }

            return await StartAsync(plan, notAfter, until, kills, stop).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            return Failed(e.Message);
        }
        catch (UnauthorizedAccessException e)
        {
            return Failed(e.Message);
        }
        catch (FormatException e)
        {
            return Failed(e.Message);
        }
    }

    private async Task<StartResult> StartAsync(
        StartPlan plan,
        Instant notAfter,
        Instant until,
        int kills,
        CancellationToken stop
    )
    {
        if (await context.Binary.AskAsync(stop).ConfigureAwait(false) is not { } binary)
        {
            return Failed(
                $"{context.Configuration.Tool("postgres")} --version gave no version: is postgresql.bin_dir right?"
            );
        }

        if (context.RewindMarker.Exists)
        {
            return Failed(
                $"a rewind or a removal of {context.DataDirectory} was broken off ({context.RewindMarker.Location}): it needs a new copy"
            );
        }

        foreach (var linked in LinkedFolder.Of(context.DataDirectory))
        {
            if (linked.OtherUser(context.DataDirectory) is { } other)
            {
                return Failed(
                    $"{linked.Link} points to {linked.Folder}, which the server in {other} uses too: copied by hand, a data directory needs folders of its own"
                );
            }
        }

        if (context.Layout.Objection(context.Configuration) is { } objection)
        {
            return Failed(objection);
        }

        var follow = WalSource.Of(plan.Follow);
        var catalog = await knowledge.OfInstalledAsync(stop).ConfigureAwait(false);
        var files = await planner.MakeAsync(binary, catalog, plan.AsPrimary, follow, stop).ConfigureAwait(false);
        PgLog.Starting(
            context.PostmasterLog,
            binary.Version,
            context.DataDirectory,
            plan.AsPrimary ? "as primary" : "in recovery"
        );
        var lies = UnixFile.Identity(context.DataDirectory);
        if (plan.Only.IsKnown && lies != plan.Only)
        {
            return Failed(
                $"{context.DataDirectory} is not the directory that PostgreSQL ran from: it was mounted or copied there since"
            );
        }

        if (!plan.AsPrimary)
        {
            context.CommitNames.Tell(SyncNames.Placeholder); // nobody commits there, but whoever does after a promotion has to wait
        }
        else if (plan.CommitNames is { } names)
        {
            context.CommitNames.Tell(names);
            context.CommitNames.ResetAlterSystem(names, context.Warn);
        }

        var first = await LaunchAsync(files, notAfter, until, kills, stop).ConfigureAwait(false);
        var result = first;
        while (
            result.Outcome == StartOutcome.Failed
            && await AmendAsync(files, () => planner.MakeAsync(binary, catalog, plan.AsPrimary, follow, stop))
                .ConfigureAwait(false)
                is { } amended
        )
        {
            files = amended;
            result = await LaunchAsync(files, notAfter, until, kills, stop).ConfigureAwait(false);
        }

        if (result.Outcome == StartOutcome.Running)
        {
            if (files.KeepsHba)
            {
                PgLog.StartedWithLastHba(context.Log, first.Detail);
            }

            await AfterReadyAsync(stop).ConfigureAwait(false);
        }
        else if (result.Outcome == StartOutcome.Failed)
        {
            PgLog.StartFailed(context.PostmasterLog, result.Detail);
        }

        return result;
    }

    /// <summary>The plan for another start after a failure that can be corrected; null: it cannot.</summary>
    private async Task<FilePlan?> AmendAsync(FilePlan failed, Func<Task<FilePlan>> plan)
    {
        // A server that refuses pg_hba.conf may write that to a log of its own. If the rules have not changed, the reason was another one.
        if (!failed.KeepsHba && context.Copies.RestoreHba())
        {
            return failed with { KeepsHba = true };
        }

        // A standby may have found higher limits of its primary in the WAL. Then the control file has them now.
        var next = failed.IsPrimary ? failed : await plan().ConfigureAwait(false) with { KeepsHba = failed.KeepsHba };
        return next.Parameters.CommandLine().SequenceEqual(failed.Parameters.CommandLine()) ? null : next;
    }

    private async Task<StartResult> LaunchAsync(
        FilePlan plan,
        Instant notAfter,
        Instant until,
        int kills,
        CancellationToken stop
    )
    {
        foreach (var name in plan.Parameters.Wanted.Keys)
        {
            PgLog.ParameterRaised(context.Log, name, plan.Parameters.Values[name]);
        }

        context.Files.Write(plan, context.Warn);
        _ = context.IsFirstComparison();
        StatisticsFolder.Prepare(
            context.Files.ConfPath(plan.Configuration),
            context.DataDirectory,
            plan.Version,
            context.Warn
        );
        context.Files.WriteSignals(plan.IsPrimary);
        TakenTimelines.RemoveUnused(context.DataDirectory);
        SocketLocks.Prepare(
            plan.Parameters.Values.GetValueOrDefault(SocketDirectories.Parameter),
            context.Options.Port,
            context.Options
        );
        var environment = context.EnvironmentForServer();
        if (Environment.GetEnvironmentVariable("PG_MALLOC_ARENA_MAX") is { Length: > 0 } arenas)
        {
            environment["MALLOC_ARENA_MAX"] = arenas;
        }

        var log = LogTail.Begin(context.Options.PostmasterLog);
        List<string> program = [plan.Configuration.Tool("postgres"), .. context.Files.CommandLine(plan)];
        var setsid = Setsid.Find()
            ?? throw new IOException("setsid (package util-linux) was not found in $PATH, /usr/bin or /bin");
        stop.ThrowIfCancellationRequested();
        if (LastMoment.HasPassed(context.Clock, notAfter))
        {
            return new(StartOutcome.TooLate, "the time to start had passed");
        }

        if (!Spawn(setsid, program, environment))
        {
            return Failed($"the server ended at once: {log.Read()}");
        }

        if (context.Postmaster.Kills != kills)
        {
            // A fence began during this start, and may have looked for a server before there was one.
            context.Postmaster.Kill();
            return new(StartOutcome.TooLate, "a fence crossed the start");
        }

        return await WaitUntilReadyAsync(until, log.Read, stop).ConfigureAwait(false);
    }

    /// <returns>False if the postmaster exited before it could be held.</returns>
    private bool Spawn(string setsid, List<string> program, Dictionary<string, string> environment)
    {
        lock (context.SpawnGate)
        {
            var log = context.Options.PostmasterLog;
            var held = DetachedProcess.Start(setsid, program, environment, log, context.Events);
            return held is not null && context.Postmaster.AdoptStarted(held);
        }
    }

    /// <summary>Uses only what the postmaster writes into its pid file, and its end. Sends it no request.</summary>
    private async Task<StartResult> WaitUntilReadyAsync(Instant until, Func<string> log, CancellationToken stop)
    {
        using var watch = FileWatch.TryCreate(context.DataDirectory, context.Events);
        while (true)
        {
            var changed = watch?.Changed;
            var exited = context.Postmaster.Exited;
            if (context.Postmaster.Process is not ServerProcess.Running running)
            {
                return Failed($"the server ended while starting: {log()}");
            }

            if (
                PostmasterPidFile.TryRead(context.DataDirectory)
                    is { Status: PostmasterStatus.Ready or PostmasterStatus.Standby } file
                && file.Pid == running.Pid
            )
            {
                return new(StartOutcome.Running, "");
            }

            var left = until - context.Now;
            if (left <= TimeSpan.Zero)
            {
                return new(StartOutcome.StillStarting, "the server is still starting up");
            }

            var pause = watch is null ? PollBlind : PollWatched;
            await Waiting
                .AnyAsync(context.Clock, left < pause ? left : pause, stop, exited, changed ?? exited)
                .ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Brings <see cref="ReadingBoard.Latest"/> up to date, and keeps what only a running server can tell.
    /// </summary>
    private async Task AfterReadyAsync(CancellationToken stop)
    {
        context.Marker.NoteServed();
        await observer.AnswerAsync(context.Now + ProbeAfterStart, stop).ConfigureAwait(false);
        observer.LookSoon();
        try
        {
            var session = await context.ConnectAsync(ProbeAfterStart, stop).ConfigureAwait(false);
            await using (session.ConfigureAwait(false))
            {
                await knowledge.OfRunningAsync(session).ConfigureAwait(false);
                await new ConfigurationReport(session, context).SaveTakenAsync().ConfigureAwait(false);
            }
        }
        catch (NpgsqlException e)
        {
            PgLog.StepFailed(context.Log, "asking the started server for its settings", SqlErrors.Describe(e));
        }
        catch (TimeoutException e)
        {
            PgLog.StepFailed(context.Log, "asking the started server for its settings", e.Message);
        }
    }

    private static StartResult Failed(string detail) => new(StartOutcome.Failed, detail);
}
