using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Files;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Server.Processes;

namespace HaAgent.Postgres.Provisioning.Bootstrapping;

/// <summary>
/// Runs a server that was restored from a backup until it has reached the recovery target and started a new timeline,
/// then shuts the server down cleanly.
/// </summary>
/// <remarks>
/// If the recovery pauses at its target, the server is a hot standby, so that the operator can inspect the data and end
/// the pause. Otherwise no client can connect. The server is a child of the agent and is killed if the bootstrap is
/// canceled. If the agent dies, the next agent process kills the server as one of the <see cref="OrphanedTools"/>.
/// </remarks>
internal sealed class ArchiveRecovery(ServerContext context)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The delay between the operator's promotion and the shutdown. It lets <c>pg_promote()</c> or
    /// <c>pg_ctl promote</c> report success first.
    /// </summary>
    private static readonly TimeSpan PromotionGrace = TimeSpan.FromSeconds(1);

    /// <summary>The beginnings of PostgreSQL's messages about where and why the recovery stopped.</summary>
    private static readonly string[] StopMessages =
    [
        "recovery stopping ",
        "redo done at ",
        "last completed transaction was at ",
        "hot standby is not possible ",
    ];

    private volatile bool _isPaused;

    /// <summary>Runs the recovery.</summary>
    /// <param name="recoverySettings">The recovery settings.</param>
    /// <returns>An error message, or null if the server has finished recovery and shut down.</returns>
    public async Task<ErrorMessage?> RunAsync(
        FilePlan plan,
        SortedDictionary<string, string> recoverySettings,
        CancellationToken cancellationToken
    )
    {
        SocketLocks.PrepareForStart(
            plan.Parameters.Values.GetValueOrDefault(SocketDirectories.Parameter),
            context.Options.Port,
            context.Options
        );
        var signalFile = Path.Combine(context.DataDirectory, "recovery.signal");
        AtomicFile.WriteData(signalFile, "", context.DataDirectory);
        var environment = context.PrepareServerEnvironment();
        OrphanedTools.Mark(environment, context.Options);
        var pauses = RecoveryTarget.Pauses(recoverySettings);
        var command = new Command(
            plan.Configuration.GetToolPath("postgres"),
            [
                .. context.Files.BuildCommandLine(plan),
                .. pauses
                    ? await GetHotStandbyArgumentsAsync(plan, cancellationToken)
                    : ["--hot_standby=off", "--listen_addresses="],
                "--lc_messages=C",
                "--log_min_messages=warning",
                "--logging_collector=off",
                "--log_destination=stderr",
                .. recoverySettings.Select(setting => $"--{setting.Key}={setting.Value}"),
            ]
        )
        {
            Environment = environment,
            OnErrorLine = ReportServerMessage,
            GetWait = () => _isPaused ? CommandWait.Operator : CommandWait.None,
        };
        PgLog.RecoveryStarted(context.Log, context.DataDirectory);
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var probe = new WorkProbe(context, "the recovery of the backup") { MayPoll = true };
        var serverExit = probe.RunAsync(command, cancellation.Token);
        try
        {
            var wasShutdownRequested = await RequestShutdownAfterPromotionAsync(serverExit);
            var result = await serverExit;
            if (!wasShutdownRequested || !result.Succeeded)
            {
                return result.ErrorSummary;
            }

            PgLog.RecoveryFinished(context.Log);
            return null;
        }
        finally
        {
            // The server must not keep running, whatever the outcome.
            await cancellation.CancelAsync();
            await ((Task)serverExit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // Kill any processes left by restore_command.
            await OrphanedTools.KillAllAsync(context.Options, context.Clock);

            // Wait until the agent has recorded the exit. Otherwise the next start could treat this server as still
            // running.
            await context.Postmaster.Exited;
        }
    }

    /// <summary>A hot standby needs limits at least as high as those of the server that was backed up.</summary>
    private async Task<List<string>> GetHotStandbyArgumentsAsync(FilePlan plan, CancellationToken cancellationToken)
    {
        var limits = await context.ControlData.ReadHigherLimitsAsync(plan.Parameters.Values, cancellationToken);
        return ["--hot_standby=on", .. limits.Select(limit => $"--{limit.Key}={limit.Value}")];
    }

    private void ReportServerMessage(string line)
    {
        foreach (var start in StopMessages.Select(text => line.IndexOf(text, StringComparison.Ordinal)))
        {
            if (start >= 0)
            {
                PgLog.RecoveryStopped(context.Log, line[start..]);
            }
        }

        if (ToolMessages.IsRecoveryPaused(line))
        {
            _isPaused = true;
            context.PausedBootstrap = PostmasterPidFile.TryRead(context.DataDirectory);
            PgLog.RecoveryPaused(context.Log, context.DataDirectory);
        }
    }

    /// <summary>Returns the postmaster's PID if the recovery has ended, or null.</summary>
    /// <remarks>
    /// <c>postmaster.pid</c> also shows "ready" for a hot standby, so the control file is checked as well.
    /// </remarks>
    private int? FindPromotedPostmaster() =>
        PostmasterPidFile.TryRead(context.DataDirectory) is { Status: PostmasterStatus.Ready, Pid: var pid }
        && PgControlFile.Read(context.DataDirectory).State == ControlState.InProduction
            ? pid
            : null;

    /// <summary>Waits for the end of recovery, then requests a fast shutdown.</summary>
    /// <returns>True if the shutdown was requested. False if the server exited first.</returns>
    private async Task<bool> RequestShutdownAfterPromotionAsync(Task serverExit)
    {
        var loggedAt = context.Now;
        while (!serverExit.IsCompleted)
        {
            if (FindPromotedPostmaster() is { } pid)
            {
                using var postmaster = PidFd.TryOpen(pid);
                await Task.Delay(_isPaused ? PromotionGrace : TimeSpan.Zero, context.Clock);
                return postmaster?.Send(PidFd.SigInt) == true;
            }

            if (context.Now - loggedAt >= LogInterval)
            {
                loggedAt = context.Now;
                LogProgress();
            }

            await Task.WhenAny(serverExit, Task.Delay(PollInterval, context.Clock));
        }

        return false;
    }

    private void LogProgress()
    {
        if (_isPaused)
        {
            PgLog.RecoveryPaused(context.Log, context.DataDirectory);
            return;
        }

        var directory = context.Readings.Latest.Directory as DataDirectory.Initialized;
        PgLog.RecoveryProgress(context.Log, directory?.Checkpoint.Lsn.ToString() ?? "?");
    }
}
