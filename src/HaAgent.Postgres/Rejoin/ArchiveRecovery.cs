using HaAgent.Core.Server;
using HaAgent.Guard;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>Has a restored server replay its WAL up to the target, begin a timeline of its own, and stop in order.</summary>
/// <remarks>
/// Nobody gets in meanwhile: there is no hot standby, and no address to connect to but the socket. The server is a child of the agent, with the
/// mark of the programs that fill a data directory: so it ends when it is called off, and the next agent ends it if this one is killed.
/// </remarks>
internal sealed class ArchiveRecovery(ServerContext context)
{
    /// <summary>Nobody knows how much WAL there is. Cancelling the job ends it.</summary>
    private static readonly TimeSpan Within = TimeSpan.FromDays(7);
    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan SayAgain = TimeSpan.FromMinutes(1);

    /// <param name="recovery">The recovery settings.</param>
    /// <returns>What failed; null: the server has ended recovery, and is down.</returns>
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
            var isPromoted = await WaitForPromotionAsync(ended).ConfigureAwait(false);
            var result = await ended.ConfigureAwait(false);
            if (!isPromoted || !result.Succeeded)
            {
                return result.Complaint;
            }

            PgLog.RecoveryEnded(context.Log);
            return null;
        }
        finally
        {
            await calledOff.CancelAsync().ConfigureAwait(false); // whatever happened, the server must not go on alone
            await ((Task)ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await OrphanedTools.EndAsync(context.DataDirectory, context.Clock).ConfigureAwait(false); // what its restore_command has left
            await context.Postmaster.Exited.ConfigureAwait(false); // whoever starts it next must not take it for one that runs
        }
    }

    /// <returns>False: the server has ended before.</returns>
    private async Task<bool> WaitForPromotionAsync(Task ended)
    {
        var saidAt = context.Now;
        while (!ended.IsCompleted)
        {
            // Without hot standby, it says that it is ready only when it can be written to.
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

            await Task.WhenAny(ended, Task.Delay(LookAgain, context.Clock)).ConfigureAwait(false);
        }

        return false;
    }
}
