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

    /// <summary>How often the PID file is read. With inotify, polling is only a fallback.</summary>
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
                return await WaitUntilReadyAsync(until, () => "", stop);
            }

            return await StartAsync(plan, notAfter, until, kills, stop);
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
        if (await context.Binary.AskAsync(stop) is not { } binary)
        {
            return Failed(
                $"{context.Configuration.Tool("postgres")} --version printed no version: check postgresql.bin_dir"
            );
        }

        if (ValidateDataDirectory() is { } problem)
        {
            return Failed(problem);
        }

        var follow = WalSource.Of(plan.Follow);
        var catalog = await knowledge.OfInstalledAsync(stop);
        var files = await BuildPlanAsync();
        var role = plan.AsPrimary ? "as primary" : "in recovery";
        PgLog.Starting(context.PostmasterLog, binary.Version, context.DataDirectory, role);
        var lies = UnixFile.Identity(context.DataDirectory);
        if (plan.Only.IsKnown && lies != plan.Only)
        {
            return Failed(
                $"{context.DataDirectory} is not the directory that PostgreSQL ran from: another one has been mounted or copied there"
            );
        }

        PrepareSyncStandbyNames(plan);
        var first = await LaunchAsync(files, notAfter, until, kills, stop);
        var result = first;
        while (result.Outcome == StartOutcome.Failed && await AmendAsync(files, BuildPlanAsync) is { } amended)
        {
            files = amended;
            result = await LaunchAsync(files, notAfter, until, kills, stop);
        }

        if (result.Outcome == StartOutcome.Running)
        {
            if (files.KeepsHba)
            {
                PgLog.StartedWithLastHba(context.Log, first.Detail);
            }

            await AfterReadyAsync(stop);
        }
        else if (result.Outcome == StartOutcome.Failed)
        {
            PgLog.StartFailed(context.PostmasterLog, result.Detail);
        }

        return result;

        Task<FilePlan> BuildPlanAsync() => planner.MakeAsync(binary, catalog, plan.AsPrimary, follow, stop);
    }

    /// <summary>Returns why no server may be started from the data directory, or null.</summary>
    private string? ValidateDataDirectory()
    {
        if (context.RewindMarker.Exists)
        {
            return $"a rewind or a removal of {context.DataDirectory} was interrupted "
                + $"({context.RewindMarker.Location}): the member must be reinitialized";
        }

        foreach (var linked in LinkedFolder.Of(context.DataDirectory))
        {
            if (linked.OtherUser(context.DataDirectory) is { } other)
            {
                return $"{linked.Link} points to {linked.Folder}, which the server in {other} also uses: "
                    + "a manually copied data directory needs its own WAL and tablespace directories";
            }
        }

        return context.Layout.Objection(context.Configuration);
    }

    private void PrepareSyncStandbyNames(StartPlan plan)
    {
        if (!plan.AsPrimary)
        {
            // A standby has no commits of its own, but the first commits after a promotion must wait.
            context.CommitNames.Tell(SyncNames.Placeholder);
        }
        else if (plan.CommitNames is { } names)
        {
            context.CommitNames.Tell(names);
            context.CommitNames.ResetAlterSystem(names, context.Warn);
        }
    }

    /// <summary>Returns the plan for another attempt after a failed start, or null if a retry would not help.</summary>
    private async Task<FilePlan?> AmendAsync(FilePlan failed, Func<Task<FilePlan>> buildPlan)
    {
        // The server may have reported an invalid pg_hba.conf only in its own log. If the rules have changed since the
        // last successful start, retry with the old ones.
        if (!failed.KeepsHba && context.Copies.RestoreHba())
        {
            return failed with { KeepsHba = true };
        }

        // A standby may have found higher limits of its primary in the WAL. The control file then contains them.
        var next = failed.IsPrimary ? failed : await buildPlan() with { KeepsHba = failed.KeepsHba };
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
            return new StartResult(StartOutcome.TooLate, "the deadline for the start had passed");
        }

        if (!Spawn(setsid, program, environment))
        {
            return Failed($"the server exited immediately: {log.Read()}");
        }

        if (context.Postmaster.Kills != kills)
        {
            // Fencing began during this start, and may have searched for processes before the postmaster existed.
            context.Postmaster.Kill();
            return new StartResult(StartOutcome.TooLate, "the node was fenced during the start");
        }

        return await WaitUntilReadyAsync(until, log.Read, stop);
    }

    /// <returns>False if the postmaster exited before it could be tracked.</returns>
    private bool Spawn(string setsid, List<string> program, Dictionary<string, string> environment)
    {
        lock (context.SpawnGate)
        {
            var log = context.Options.PostmasterLog;
            var held = DetachedProcess.Start(setsid, program, environment, log, context.Events);
            return held is not null && context.Postmaster.AdoptStarted(held);
        }
    }

    /// <summary>
    /// Waits for the status in the PID file or for the postmaster's exit. Does not connect to the server.
    /// </summary>
    private async Task<StartResult> WaitUntilReadyAsync(Instant until, Func<string> log, CancellationToken stop)
    {
        using var watch = FileWatch.TryCreate(context.DataDirectory, context.Events);
        while (true)
        {
            var changed = watch?.Changed;
            var exited = context.Postmaster.Exited;
            if (context.Postmaster.Process is not ServerProcess.Running running)
            {
                return Failed($"the server exited during startup: {log()}");
            }

            if (
                PostmasterPidFile.TryRead(context.DataDirectory)
                    is { Status: PostmasterStatus.Ready or PostmasterStatus.Standby } file
                && file.Pid == running.Pid
            )
            {
                return new StartResult(StartOutcome.Running, "");
            }

            var left = until - context.Now;
            if (left <= TimeSpan.Zero)
            {
                return new StartResult(StartOutcome.StillStarting, "the server is still starting up");
            }

            var pause = watch is null ? PollBlind : PollWatched;
            await Waiting.AnyAsync(context.Clock, left < pause ? left : pause, stop, exited, changed ?? exited);
        }
    }

    /// <summary>
    /// Refreshes <see cref="ReadingBoard.Latest"/>, caches the server's parameter catalog, and backs up the
    /// configuration files that it accepted.
    /// </summary>
    private async Task AfterReadyAsync(CancellationToken stop)
    {
        context.Marker.NoteServed();
        await observer.AnswerAsync(context.Now + ProbeAfterStart, stop);
        observer.LookSoon();
        try
        {
            await using var session = await context.ConnectAsync(ProbeAfterStart, stop);
            await knowledge.OfRunningAsync(session);
            await new ConfigurationReport(session, context).SaveTakenAsync();
        }
        catch (NpgsqlException e)
        {
            PgLog.StepFailed(context.Log, "reading the settings of the started server", SqlErrors.Describe(e));
        }
        catch (TimeoutException e)
        {
            PgLog.StepFailed(context.Log, "reading the settings of the started server", e.Message);
        }
    }

    private static StartResult Failed(string detail) => new(StartOutcome.Failed, detail);
}
