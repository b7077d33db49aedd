using HaAgent.Core.Server;
using HaAgent.Guard.Linux;
using HaAgent.Postgres.ConfigFiles;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.FileSystem;
using HaAgent.Postgres.Processes;
using HaAgent.Postgres.Runtime;
using HaAgent.Postgres.Settings;

namespace HaAgent.Postgres.Bootstrapping;

/// <summary>
/// Runs a server that was restored from a backup until it has reached the recovery target and started a new timeline,
/// then shuts the server down cleanly.
/// </summary>
/// <remarks>
/// No client can connect during the recovery: hot standby is off, and the server does not listen on TCP. The server is
/// a child of the agent and is killed if the bootstrap is canceled. If the agent dies, the next agent process finds the
/// server by the environment variable <see cref="OrphanedTools.MarkerVariable"/> and kills the server.
/// </remarks>
internal sealed class ArchiveRecovery(ServerContext context)
{
    /// <summary>
    /// The timeout of the recovery. It is effectively unlimited, because the amount of WAL is unknown. Canceling the
    /// bootstrap stops the recovery.
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromDays(7);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    /// <summary>Runs the recovery.</summary>
    /// <param name="recoverySettings">The recovery settings.</param>
    /// <returns>An error message, or null if the server has finished recovery and shut down.</returns>
    public async Task<string?> RunAsync(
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
        AtomicFile.Write(signalFile, "", AtomicFile.GetDefaultMode(signalFile, context.DataDirectory));
        var environment = context.BuildServerEnvironment();
        environment[OrphanedTools.MarkerVariable] = context.DataDirectory;
        var command = new Command(
            plan.Configuration.GetToolPath("postgres"),
            [
                .. context.Files.BuildCommandLine(plan),
                "--hot_standby=off",
                "--listen_addresses=",
                "--logging_collector=off",
                "--log_destination=stderr",
                .. recoverySettings.Select(setting => $"--{setting.Key}={setting.Value}"),
            ]
        )
        {
            Environment = environment,
        };
        PgLog.RecoveryStarted(context.Log, context.DataDirectory);
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var serverExit = context.Runner.RunAsync(command, Timeout, cancellation.Token);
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
            await OrphanedTools.KillAllAsync(context.DataDirectory, context.Clock);

            // Wait until the agent has recorded the exit. Otherwise the next start could treat this server as still
            // running.
            await context.Postmaster.Exited;
        }
    }

    /// <summary>Waits for the end of recovery, then requests a fast shutdown.</summary>
    /// <returns>True if the shutdown was requested. False if the server exited first.</returns>
    private async Task<bool> RequestShutdownAfterPromotionAsync(Task serverExit)
    {
        var loggedAt = context.Now;
        while (!serverExit.IsCompleted)
        {
            // Without hot standby, the server reports "ready" only when it accepts writes.
            if (PostmasterPidFile.TryRead(context.DataDirectory) is { Status: PostmasterStatus.Ready, Pid: var pid })
            {
                using var postmaster = PidFd.TryOpen(pid);
                return postmaster?.Send(PidFd.SigInt) == true;
            }

            if (context.Now - loggedAt >= LogInterval)
            {
                loggedAt = context.Now;
                PgLog.RecoveryProgress(
                    context.Log,
                    (context.Readings.Latest.Directory as DataDirectory.Initialized)?.Checkpoint.Lsn.ToString() ?? "?"
                );
            }

            await Task.WhenAny(serverExit, Task.Delay(PollInterval, context.Clock));
        }

        return false;
    }
}
