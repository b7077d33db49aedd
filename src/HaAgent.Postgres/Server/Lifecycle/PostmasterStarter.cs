using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Files;
using HaAgent.Postgres.Configuration.Reconfiguration;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Provisioning.Directories;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using Npgsql;

namespace HaAgent.Postgres.Server.Lifecycle;

/// <summary>Checks that a start is safe, starts the server, and retries with other settings if that may help.</summary>
internal sealed class PostmasterStarter(
    ServerContext context,
    ServerMonitor monitor,
    ParameterCatalogCache catalogs,
    FilePlanner planner
)
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(2);

    private readonly PostmasterLauncher _launcher = new(context);
    private readonly SingleUserRecovery _singleUser = new(context);

    /// <summary>Starts the server unless it is already running, and waits until it is ready.</summary>
    /// <param name="spawnDeadline">The latest time at which the postmaster may be spawned.</param>
    /// <param name="timeout">How long to wait for the server to become ready.</param>
    public async Task<StartResult> RunAsync(
        StartPlan plan,
        Instant spawnDeadline,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var killCount = context.Postmaster.KillCount;
            var readyDeadline = context.Now + timeout;
            var isStopped = await VerifyStoppedAsync(readyDeadline, cancellationToken);
            if (context.Postmaster.Process is ServerProcess.SingleUser singleUser)
            {
                return Failed($"a single-user server (pid {singleUser.Pid}) holds the data directory");
            }

            if (context.Postmaster.Process is ServerProcess.Unknown)
            {
                return Failed(ServerMonitor.UnidentifiedServer);
            }

            if (context.Postmaster.Process is ServerProcess.Running)
            {
                return await _launcher.WaitUntilReadyAsync(readyDeadline, staleFile: null, () => "", cancellationToken);
            }

            // PostgreSQL would take the lock file of a server in other namespaces for a stale one.
            if (!isStopped)
            {
                return Failed(
                    $"port {context.Options.Port} is in use, possibly by the server that wrote postmaster.pid. Stop the process that uses it"
                );
            }

            await context.PgCtl.EndLastRequestAsync();
            context.Configuration.RefreshBinDirectory();
            if (!plan.AsPrimary && await _singleUser.RaiseMinimalWalLevelAsync(cancellationToken) is { } problem)
            {
                return Failed($"wal_level could not be raised from minimal: {problem.Text}");
            }

            return await StartAsync(plan, spawnDeadline, readyDeadline, killCount, cancellationToken);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            return Failed(e.Message);
        }
    }

    /// <summary>Updates the cached state of the process, and returns whether there is no server.</summary>
    private async Task<bool> VerifyStoppedAsync(Instant deadline, CancellationToken cancellationToken)
    {
        context.Postmaster.Adopt(OptionalRead.Run(() => PostmasterPidFile.TryRead(context.DataDirectory)));
        var isStopped = context.VerifyStopped();
        if (isStopped || context.Postmaster.Process is ServerProcess.Running)
        {
            return isStopped;
        }

        await monitor.PollAsync().WaitAsync(cancellationToken);

        // The last backend of initdb may still be exiting. It also stays in the cached state until its exit has been
        // handled, which can take long on a busy host.
        while (context.Postmaster.Process is ServerProcess.SingleUser backend && context.Now < deadline)
        {
            await TaskWait.WaitForAnyAsync(context.Clock, ProbeTimeout, cancellationToken, context.Postmaster.Exited);
            cancellationToken.ThrowIfCancellationRequested();
            if (context.Postmaster.IsServerProcess(backend.Pid))
            {
                return false;
            }
        }

        return context.VerifyStopped();
    }

    private async Task<StartResult> StartAsync(
        StartPlan plan,
        Instant spawnDeadline,
        Instant readyDeadline,
        int killCount,
        CancellationToken cancellationToken
    )
    {
        if (await context.Binary.GetInfoAsync(cancellationToken) is not { } binary)
        {
            return Failed(
                $"{context.Configuration.GetToolPath("postgres")} --version printed no version. Check postgresql.bin_dir"
            );
        }

        if (ValidateDataDirectory() is { } problem)
        {
            return Failed(problem.Text);
        }

        var source = WalSource.FromUpstream(plan.Follow);
        var catalog = await catalogs.GetForInstalledBinaryAsync(cancellationToken);
        var filePlan = await BuildPlanAsync();
        var role = plan.AsPrimary ? "as primary" : "in recovery";
        PgLog.Starting(context.PostmasterLog, binary.Version, context.DataDirectory, role);
        var identity = UnixFileSystem.GetIdentity(context.DataDirectory);
        if (plan.ExpectedDirectory.IsKnown && identity != plan.ExpectedDirectory)
        {
            return Failed(
                $"{context.DataDirectory} is not the directory that PostgreSQL ran from: another one has been mounted or copied there"
            );
        }

        PrepareSyncStandbyNames(plan);
        var previousAddresses = context.Addresses;
        var firstResult = await LaunchWithAsync(filePlan);
        var result = firstResult;
        while (result.Outcome == StartOutcome.Failed && await PlanRetryAsync(filePlan, BuildPlanAsync) is { } retryPlan)
        {
            filePlan = retryPlan;
            result = await LaunchWithAsync(filePlan);
        }

        if (result.Outcome == StartOutcome.Running)
        {
            ReportFallbacks(filePlan, firstResult.Detail);
            await RecordSuccessfulStartAsync(cancellationToken);
        }
        else if (result.Outcome == StartOutcome.Failed)
        {
            PgLog.StartFailed(context.PostmasterLog, result.Detail);
        }

        return result;

        Task<StartResult> LaunchWithAsync(FilePlan files)
        {
            context.Addresses = files.FallbackArguments is [] ? files.Configuration : previousAddresses;
            return _launcher.LaunchAsync(
                files,
                plan.Timelines,
                spawnDeadline,
                readyDeadline,
                killCount,
                cancellationToken
            );
        }

        async Task<FilePlan> BuildPlanAsync() =>
            AdaptToStart(
                await planner.BuildPlanAsync(binary, catalog, plan.AsPrimary, source, cancellationToken),
                plan
            );
    }

    /// <summary>Records and logs the earlier settings, if any, with which the server has started.</summary>
    /// <param name="firstFailure">Why the attempt with the configured settings has failed, if it has.</param>
    private void ReportFallbacks(FilePlan started, string firstFailure)
    {
        context.Fallback.RecordStart(started.FallbackArguments.Length > 0 ? firstFailure : null, context.Warn);
        if (started.KeepsHba)
        {
            PgLog.StartedWithLastHba(context.Log, firstFailure);
        }
    }

    private static FilePlan AdaptToStart(FilePlan files, StartPlan plan) =>
        files with
        {
            Parameters = plan.SkipsRecoveryCommands ? files.Parameters.WithoutRecoveryCommands() : files.Parameters,
            IsNewCluster = plan.Timelines.IsNewCluster,
        };

    /// <summary>
    /// Returns why a server must not be started from the data directory, or null if the start is safe.
    /// </summary>
    private ErrorMessage? ValidateDataDirectory()
    {
        if (context.RewindMarker.Exists)
        {
            return $"a rewind or a removal of {context.DataDirectory} was interrupted "
                + $"({context.RewindMarker.Location}). The member must be reinitialized";
        }

        foreach (var linked in LinkedDirectory.FindAll(context.DataDirectory))
        {
            if (linked.FindOtherServer(context.DataDirectory) is { } otherDataDirectory)
            {
                return $"{linked.Link} points to {linked.Target}, which the server in {otherDataDirectory} also uses. "
                    + "A manually copied data directory needs its own WAL and tablespace directories";
            }
        }

        return context.Layout.ValidateForStart(context.Configuration)?.Text;
    }

    private void PrepareSyncStandbyNames(StartPlan plan)
    {
        if (!plan.AsPrimary)
        {
            // A standby has no commits of its own, but the first commits after a promotion must wait for a synchronous
            // standby. The placeholder makes them wait until the agent sets the real names.
            context.SyncStandbyNames.Set(SyncStandbyNamesSyntax.Placeholder);
        }
        else if (plan.SyncStandbyNames is { } names)
        {
            context.SyncStandbyNames.Set(names);
            context.SyncStandbyNames.RemoveConflictingAlterSystemValue(names, context.Warn);
        }
    }

    /// <summary>Returns the plan for another attempt after a failed start, or null if a retry would not help.</summary>
    private async Task<FilePlan?> PlanRetryAsync(FilePlan failedPlan, Func<Task<FilePlan>> buildPlan)
    {
        // The failure may be due to an invalid pg_hba.conf. The agent cannot always detect that, because the error
        // might appear only in PostgreSQL's own log files. So if the rules have changed since the last successful
        // start, retry with the old rules. A file that the operator maintains is never replaced.
        var managesHba =
            failedPlan.Configuration.GetHbaLines(failedPlan.IsPrimary, failedPlan.IsStandbyLeader) is not null;
        if (managesHba && !failedPlan.KeepsHba && context.Backups.RestoreHba())
        {
            return failedPlan with { KeepsHba = true };
        }

        // A standby shuts down if the WAL shows that its primary has higher limits, such as max_connections. The
        // control file then contains those limits, so a new plan raises the standby's values. Retry only if that
        // changed the command line.
        var next = failedPlan.IsPrimary ? failedPlan : await buildPlan() with { KeepsHba = failedPlan.KeepsHba };
        if (!next.Parameters.BuildCommandLine().SequenceEqual(failedPlan.Parameters.BuildCommandLine()))
        {
            return next;
        }

        return failedPlan.FallbackArguments is [] && context.Fallback.ReadArguments() is [_, ..] previous
            ? failedPlan with
            {
                FallbackArguments = previous,
            }
            : null;
    }

    /// <summary>
    /// Notes in the creation marker, if there is one, that the server has accepted connections. Then refreshes
    /// <see cref="ReadingCache.Latest"/>, caches the server's parameter catalog, and backs up the configuration files
    /// that the server accepted.
    /// </summary>
    private async Task RecordSuccessfulStartAsync(CancellationToken cancellationToken)
    {
        context.CreationMarker.RecordAcceptedConnections();
        await monitor.ProbeAsync(context.Now + ProbeTimeout, cancellationToken);
        monitor.RequestPoll();
        try
        {
            await using var session = await context.ConnectAsync(ProbeTimeout, cancellationToken);
            await catalogs.GetForRunningServerAsync(session);
            await new ReloadReporter(session, context).BackUpAcceptedFilesAsync();
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            PgLog.StepFailed(context.Log, "reading the settings of the started server", SqlErrors.Describe(e));
        }
    }

    private static StartResult Failed(string detail) => new(StartOutcome.Failed, detail);
}
