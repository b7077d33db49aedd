using HaAgent.Model.Server;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Server.Processes;

namespace HaAgent.Postgres.Server.Lifecycle;

/// <summary>Wakes the startup process, so that it acts at once on a promotion request or on new WAL.</summary>
internal sealed class RecoveryWaker(ServerContext context, ServerWaiter waiter)
{
    private static readonly TimeSpan WakeUpInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// How long the agent keeps waking the startup process. After this time, a promotion has either begun or is blocked
    /// by something that a signal cannot resolve.
    /// </summary>
    private static readonly TimeSpan WakeUpTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Wakes the startup process repeatedly until a requested promotion has taken effect, the server has exited, or
    /// <see cref="WakeUpTimeout"/> has passed.
    /// </summary>
    /// <remarks>
    /// In a fast switchover, the promotion request may arrive just as PostgreSQL tries to reconnect to the old primary.
    /// The startup process then sleeps for <c>wal_retrieve_retry_interval</c> (5 s by default) before it acts.
    /// </remarks>
    public async Task WakeUntilPromotedAsync()
    {
        var deadline = context.Now + WakeUpTimeout;
        while (
            !await waiter.WaitForControlStateAsync(
                [ControlState.InProduction],
                context.Now + WakeUpInterval,
                CancellationToken.None
            )
            && context.Now < deadline
            && !context.Postmaster.Exited.IsCompleted
        )
        {
            WakeStartupProcess();
        }
    }

    /// <summary>Returns whether the control file shows that recovery has ended. False if the disk hangs.</summary>
    public Task<bool> IsPromotedAsync() =>
        context.Disk.TryRunAsync(
            () => PgControlFile.Read(context.DataDirectory).State == ControlState.InProduction,
            WakeUpTimeout
        );

    /// <summary>Makes the startup process, if there is one, stop waiting for WAL.</summary>
    /// <remarks>
    /// SIGHUP has no other effect. SIGUSR2 would promote PostgreSQL 13 even if no promotion has been requested.
    /// </remarks>
    public void WakeStartupProcess() => Signal(BackendTitle.IsStartup, PidFd.SigHup);

    /// <summary>Ends the WAL receiver, if there is one, so that the startup process looks into <c>pg_wal</c>.</summary>
    public void EndWalReceiver() => Signal(BackendTitle.IsWalReceiver, PidFd.SigTerm);

    private void Signal(Func<string, string, bool> hasTitle, int signal)
    {
        var children = context.Postmaster.GetChildren();
        foreach (var child in children.Where(child => hasTitle(child.Title, context.Options.Scope)))
        {
            using var process = PidFd.TryOpen(child.Pid);
            if (process is not null && hasTitle(ProcScan.GetTitle(child.Pid), context.Options.Scope))
            {
                process.Send(signal);
            }
        }
    }
}
