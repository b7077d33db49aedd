using HaAgent.Core.Server;
using HaAgent.Guard;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>
/// Runs a restored server until it has reached the recovery target and started a new timeline, then shuts it down
/// cleanly.
/// </summary>
/// <remarks>
/// No client can connect in the meantime: hot standby is off, and the server does not listen on TCP. The server is a
/// child of the agent and carries <see cref="OrphanedTools.Mark"/>. It is killed if the job is canceled, or by the next
/// agent if this one dies.
/// </remarks>
internal sealed class ArchiveRecovery(ServerContext context)
{
    /// <summary>
    /// Effectively unlimited, because the amount of WAL is unknown. Canceling the job stops the recovery.
    /// </summary>
    private static readonly TimeSpan Within = TimeSpan.FromDays(7);
    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan SayAgain = TimeSpan.FromMinutes(1);

    /// <summary>Runs the recovery.</summary>
    /// <param name="recovery">The recovery settings.</param>
    /// <returns>An error message, or null if the server has finished recovery and shut down.</returns>
    public async Task<string?> RunAsync(
        FilePlan plan,
        SortedDictionary<string, string> recovery,
        CancellationToken stop
    )
    {
        SocketLocks.Prepare(
            plan.Parameters.Values.GetValueOrDefault(SocketDirectories.Parameter),
            context.Options.Port,
            context.Options
        );
        var signal = Path.Combine(context.DataDirectory, "recovery.signal");
        AtomicFile.Write(signal, "", AtomicFile.ModeFor(signal, context.DataDirectory));
        var environment = context.EnvironmentForServer();
        environment[OrphanedTools.Mark] = context.DataDirectory;
        var command = new Command(
            plan.Configuration.Tool("postgres"),
            [
                .. context.Files.CommandLine(plan),
                "--hot_standby=off",
                "--listen_addresses=",
                "--logging_collector=off",
                "--log_destination=stderr",
                .. recovery.Select(setting => $"--{setting.Key}={setting.Value}"),
            ]
        )
        {
            Environment = environment,
        };
        PgLog.RecoveryBegins(context.Log, context.DataDirectory);
        using var calledOff = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var ended = context.Runner.RunAsync(command, Within, calledOff.Token);
        try
        {
            var isPromoted = await WaitForPromotionAsync(ended);
            var result = await ended;
            if (!isPromoted || !result.Succeeded)
            {
                return result.Complaint;
            }

            PgLog.RecoveryEnded(context.Log);
            return null;
        }
        finally
        {
            // The server must not keep running, whatever the outcome.
            await calledOff.CancelAsync();
            await ((Task)ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // Kill any processes left by restore_command.
            await OrphanedTools.EndAsync(context.DataDirectory, context.Clock);

            // The next start must not mistake this server for a running one.
            await context.Postmaster.Exited;
        }
    }

    /// <summary>Waits for the end of recovery, then requests a fast shutdown.</summary>
    /// <returns>False if the server exited first.</returns>
    private async Task<bool> WaitForPromotionAsync(Task ended)
    {
        var saidAt = context.Now;
        while (!ended.IsCompleted)
        {
            // Without hot standby, the server reports "ready" only when it accepts writes.
            if (PostmasterPidFile.TryRead(context.DataDirectory) is { Status: PostmasterStatus.Ready, Pid: var pid })
            {
                using var postmaster = PidFd.TryOpen(pid);
                return postmaster?.Send(PidFd.SigInt) == true;
            }

            if (context.Now - saidAt >= SayAgain)
            {
                saidAt = context.Now;
                PgLog.RecoveryGoesOn(
                    context.Log,
                    (context.Board.Latest.Directory as DataDirectory.Initialized)?.Checkpoint.Lsn.ToString() ?? "?"
                );
            }

            await Task.WhenAny(ended, Task.Delay(LookAgain, context.Clock));
        }

        return false;
    }
}
