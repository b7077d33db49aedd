using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Files;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Server.Processes;
using HaAgent.Postgres.Wal.Archiving;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Postgres.Server.Lifecycle;

/// <summary>Makes one attempt to start the postmaster, for <see cref="PostmasterStarter"/>.</summary>
internal sealed class PostmasterLauncher(ServerContext context)
{
    /// <summary>Writes the files of the plan, spawns the postmaster, and waits until it is ready.</summary>
    /// <param name="killCount">The value of <see cref="Postmaster.KillCount"/> when the start began.</param>
    public async Task<StartResult> LaunchAsync(
        FilePlan plan,
        OwnTimelines timelines,
        Instant spawnDeadline,
        Instant readyDeadline,
        int killCount,
        CancellationToken cancellationToken
    )
    {
        foreach (var name in plan.Parameters.DeferredValues.Keys)
        {
            PgLog.ParameterRaised(context.Log, name, plan.Parameters.Values[name]);
        }

        // Do not keep the passwords that pg_rewind has used since the last start.
        context.WrittenFiles.Contents.Clear();
        context.Files.Write(plan, context.Warn);
        // The files now match the configuration. Count this as the first comparison, so that the next configuration
        // check does not log that there is nothing to reload.
        _ = context.TryRecordFirstComparison();
        StatsTempDirectory.Prepare(plan.Configuration.ConfPath, context.DataDirectory, plan.Version, context.Warn);
        context.Files.WriteSignalFiles(plan.IsPrimary);
        if (!plan.IsPrimary)
        {
            context.CompleteSwitchSegment();
            var archive = new ArchivedTimelines(context);
            archive.RemoveForeign(timelines);
            await archive.RestoreAsync(timelines, cancellationToken);
        }

        TimelinePlaceholders.RemoveUnused(context.DataDirectory);
        SocketLocks.PrepareForStart(
            plan.Parameters.Values.GetValueOrDefault(SocketDirectories.Parameter),
            context.Options.Port,
            context.Options
        );
        var environment = context.PrepareServerEnvironment();
        environment[Postmaster.MarkerVariable] = context.DataDirectory;
        if (Environment.GetEnvironmentVariable("PG_MALLOC_ARENA_MAX") is { Length: > 0 } arenas)
        {
            environment["MALLOC_ARENA_MAX"] = arenas;
        }

        var staleFile = PostmasterPidFile.TryRead(context.DataDirectory);
        var log = LogTail.Begin(context.Options.PostmasterLog);
        List<string> commandLine =
        [
            plan.Configuration.GetToolPath("postgres"),
            .. context.Files.BuildCommandLine(plan),
        ];
        var setsid = SystemPrograms.Find("setsid")
            ?? throw new IOException("setsid (package util-linux) was not found in $PATH, /usr/bin or /bin");
        cancellationToken.ThrowIfCancellationRequested();
        if (WriteDeadline.HasPassed(context.Clock, spawnDeadline))
        {
            return new StartResult(StartOutcome.DeadlinePassed, "the deadline for the start had passed");
        }

        if (!Spawn(setsid, commandLine, environment))
        {
            return Failed($"the server exited immediately: {log.Read()}");
        }

        if (context.Postmaster.KillCount != killCount)
        {
            // Fencing began during this start, and may have searched for processes before the postmaster existed. Kill
            // the new postmaster, which fencing may have missed.
            context.Postmaster.Kill();
            return new StartResult(StartOutcome.DeadlinePassed, "the node was fenced during the start");
        }

        return await WaitUntilReadyAsync(readyDeadline, staleFile, log.Read, cancellationToken);
    }

    /// <summary>
    /// Waits until the PID file reports that the server is ready, or until the postmaster exits. Does not connect to
    /// the server.
    /// </summary>
    /// <param name="staleFile">The file from before the start. After a reboot, it can name the new PID.</param>
    public async Task<StartResult> WaitUntilReadyAsync(
        Instant readyDeadline,
        PostmasterPidFile? staleFile,
        Func<string> readLog,
        CancellationToken cancellationToken
    )
    {
        using var watch = FileWatch.TryCreate(context.DataDirectory, context.Events);
        while (true)
        {
            var changed = watch?.Changed;
            var exited = context.Postmaster.Exited;
            if (context.Postmaster.Process is not ServerProcess.Running running)
            {
                return Failed($"the server exited during startup: {readLog()}");
            }

            var file = PostmasterPidFile.TryRead(context.DataDirectory);
            var isCurrent = file?.Pid == running.Pid && file != staleFile;
            if (isCurrent && file?.Status is PostmasterStatus.Ready or PostmasterStatus.Standby)
            {
                return new StartResult(StartOutcome.Running, "");
            }

            var remaining = readyDeadline - context.Now;
            if (remaining <= TimeSpan.Zero)
            {
                return new StartResult(StartOutcome.StillStarting, "the server is still starting up");
            }

            await FileWatch.WaitAsync(changed, exited, remaining, context.Clock, cancellationToken);
        }
    }

    /// <summary>Spawns the postmaster and tracks it.</summary>
    /// <returns>
    /// False if the postmaster exited before it could be tracked, or if another server is already tracked.
    /// </returns>
    private bool Spawn(string setsid, List<string> commandLine, Dictionary<string, string> environment)
    {
        lock (context.SpawnGate)
        {
            var log = context.Options.PostmasterLog;
            var process = DetachedProcess.Start(setsid, commandLine, environment, log, context.Events);
            return process is not null && context.Postmaster.AdoptStarted(process);
        }
    }

    private static StartResult Failed(string detail) => new(StartOutcome.Failed, detail);
}
