using System.Collections.Immutable;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Fencing;
using HaAgent.Runtime.Ports;

namespace HaAgent.Runtime.Effects;

/// <summary>Implements the jobs that stop the server. Every step is safe to repeat.</summary>
/// <param name="reportSlowStop">
/// Called every 10 s during the shutdown for a handover or a restart, with the elapsed time.
/// </param>
internal sealed class ShutdownSteps(
    IServerLifecycle postgres,
    IOperatorScripts scripts,
    ISettingsSource settings,
    TimeProvider clock,
    PhaseReporter setPhase,
    Action<TimeSpan, ShutdownWait> reportSlowStop
)
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan FastShutdownTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan ImmediateShutdownTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan KillTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// After <c>primary_stop_timeout</c> has expired, how much longer a handover waits for the shutdown checkpoint.
    /// </summary>
    private static readonly TimeSpan FinalCheckTimeout = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// How long a shutdown may make no progress without <c>primary_stop_timeout</c>. This is longer than the
    /// default <c>wal_sender_timeout</c>, after which PostgreSQL itself stops waiting for a replica.
    /// </summary>
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(70);

    /// <summary>Replaces <see cref="StallTimeout"/> in a manual failover, which needs no clean shutdown.</summary>
    private static readonly TimeSpan FailoverStallTimeout = TimeSpan.FromSeconds(20);

    /// <summary>How long a hung archiver may keep a former primary from rejoining. Covers two polls.</summary>
    private static readonly TimeSpan RejoinStallTimeout = TimeSpan.FromSeconds(15);

    /// <summary>
    /// While clients wait, how long to wait for the archiver and the WAL senders after the shutdown checkpoint.
    /// </summary>
    private static readonly TimeSpan RestartExitTimeout = TimeSpan.FromSeconds(5);

    public KillMeter Kills { get; init; } = new();

    public IConnectionPoolers? Poolers { get; set; }

    public IPeers? Peers { get; init; }

    private Instant Now => Instant.Now(clock);

    private ShutdownPreparation Preparation =>
        new(postgres, scripts, settings, clock, setPhase) { Poolers = Poolers, Peers = Peers };

    /// <summary>Stops the primary before the leader lock is handed over, and returns the final LSN.</summary>
    public async Task<JobResult> StopForHandoverAsync(JobSpec.StopForHandover stop, CancellationToken cancellationToken)
    {
        await Preparation.RunCheckpointsAsync(cancellationToken);

        // The checkpoint has written WAL, so this also finds a stalled standby of an idle primary.
        if (await Preparation.CheckCandidatesAsync(stop.CheckedCandidates, cancellationToken) is { } refusal)
        {
            return refusal;
        }

        // A failover never waits for a pooler.
        if (
            !stop.IsManualFailover
            && await Preparation.PausePoolersAsync(stop.ForShutdown, cancellationToken) is { } abort
        )
        {
            return abort;
        }

        await Preparation.RunBeforeStopAsync(cancellationToken);
        cancellationToken.ThrowIfCancellationRequested();
        var standbys = GetStreamingStandbys(await postgres.ProbeAsync(Now + ProbeTimeout, cancellationToken));
        setPhase("stopping", JobPhase.Stopping);
        return await ShutDownForHandoverAsync(stop, standbys);
    }

    /// <remarks>A shutdown cannot be undone, so these waits ignore cancellation.</remarks>
    private async Task<JobResult> ShutDownForHandoverAsync(
        JobSpec.StopForHandover stop,
        ImmutableArray<NodeName> standbys
    )
    {
        var startedAt = Now;
        var deadline = new ShutdownDeadline(
            startedAt,
            stop.Timeout,
            stop.IsManualFailover ? FailoverStallTimeout : StallTimeout
        );
        postgres.RequestFastShutdown(deadline.At);
        while (Now < deadline.At)
        {
            if (await WaitForShutdownCheckpointAsync(Instant.Min(Now + PollInterval, deadline.At)))
            {
                return await ReadShutdownResultAsync(standbys);
            }

            if (await postgres.WaitForExitAsync(Now, CancellationToken.None))
            {
                return new JobResult.Failed(
                    "PostgreSQL exited without a clean shutdown, so it is unknown whether the replicas have all WAL"
                );
            }

            var waitsFor = await postgres.GetShutdownWaitAsync(Now + ProbeTimeout, CancellationToken.None);
            deadline.Update(waitsFor, Now);
            reportSlowStop(Now - startedAt, waitsFor);

            // Terminating hung WAL senders is safe in a switchover: if no candidate has all WAL, this server restarts
            // as primary. An exiting agent sends the rest itself.
            await postgres.TerminateHungWalSendersAsync(stop.KeepsLastWalSender, CancellationToken.None);
        }

        if (await WaitForShutdownCheckpointAsync(Now + FinalCheckTimeout))
        {
            return await ReadShutdownResultAsync(standbys);
        }

        return await StopImmediatelyAsync(CancellationToken.None) is JobResult.Failed failed
            ? failed
            : new JobResult.Failed($"PostgreSQL {deadline.Description} and was shut down in immediate mode");
    }

    private Task<bool> WaitForShutdownCheckpointAsync(Instant deadline) =>
        postgres.WaitForControlStateAsync([ControlState.ShutDown], deadline, CancellationToken.None);

    /// <summary>Stops the server for a restart.</summary>
    public async Task<JobResult> StopForRestartAsync(JobSpec.StopForRestart stop, CancellationToken cancellationToken)
    {
        if (stop.Checkpoint)
        {
            await Preparation.RunCheckpointsAsync(cancellationToken);
            if (await Preparation.PausePoolersAsync(isAgentExiting: false, cancellationToken) is { } abort)
            {
                return abort;
            }
        }

        await Preparation.RunBeforeStopAsync(cancellationToken);
        cancellationToken.ThrowIfCancellationRequested();

        // A shutdown cannot be undone, so the remaining waits ignore cancellation.
        setPhase("stopping", JobPhase.Stopping);
        var startedAt = Now;
        var deadline = new ShutdownDeadline(startedAt, stop.Timeout, StallTimeout);
        postgres.RequestFastShutdown(deadline.At);
        while (
            !await postgres.WaitForControlStateAsync(
                [ControlState.ShutDown, ControlState.ShutDownInRecovery],
                Instant.Min(Now + PollInterval, deadline.At),
                CancellationToken.None
            )
        )
        {
            if (await postgres.WaitForExitAsync(Now, CancellationToken.None))
            {
                return new JobResult.Done();
            }

            if (Now >= deadline.At)
            {
                return await StopImmediatelyAsync(CancellationToken.None);
            }

            var waitsFor = await postgres.GetShutdownWaitAsync(Now + ProbeTimeout, CancellationToken.None);
            deadline.Update(waitsFor, Now);
            reportSlowStop(Now - startedAt, waitsFor);
            await postgres.TerminateHungWalSendersAsync(keepLast: false, CancellationToken.None);
        }

        // The shutdown checkpoint is on disk. Clients are waiting, so give the archiver and the WAL senders only a
        // short time: they can resume after the restart. An archiver that could leave a truncated file gets longer.
        return await WaitBrieflyForExitAsync(StallTimeout, CancellationToken.None)
            ? new JobResult.Done()
            : await StopImmediatelyAsync(CancellationToken.None);
    }

    /// <summary>Stops the primary of a cluster that becomes a standby cluster, and archives its last WAL.</summary>
    public async Task<JobResult> StopForDemotionAsync(CancellationToken cancellationToken)
    {
        await Preparation.RunCheckpointsAsync(cancellationToken);
        await Preparation.RunBeforeStopAsync(cancellationToken);
        cancellationToken.ThrowIfCancellationRequested();

        // A shutdown cannot be undone, and no later job archives its checkpoint, so the rest ignores cancellation.
        setPhase("stopping", JobPhase.Stopping);
        postgres.RequestFastShutdown(Now + FastShutdownTimeout);
        if (
            !await WaitWhileProgressingAsync(FastShutdownTimeout, CancellationToken.None)
            && await StopImmediatelyAsync(CancellationToken.None) is JobResult.Failed failed
        )
        {
            return failed;
        }

        // PostgreSQL does not archive the segment with the shutdown checkpoint. A cluster that follows only the archive
        // would be promoted before that record, and this cluster could then not follow the new timeline.
        setPhase("archiving the shutdown checkpoint");
        return JobResult.From(await postgres.ArchiveShutdownCheckpointAsync(CancellationToken.None));
    }

    /// <summary>
    /// Stops the server with a fast shutdown, and escalates to an immediate shutdown and SIGKILL if the server does not
    /// exit. If the job specifies an immediate shutdown, the fast one is skipped. If the shutdown checkpoint is already
    /// complete, waits for the running shutdown instead of starting one.
    /// </summary>
    public async Task<JobResult> StopAsync(JobSpec.Stop stop, CancellationToken cancellationToken)
    {
        // After the handover, a replica that lacks WAL receives it from the new leader.
        if (stop.IsLockReleased && !await postgres.WaitForExitAsync(Now + ProbeTimeout, cancellationToken))
        {
            await postgres.TerminateHungWalSendersAsync(keepLast: false, cancellationToken);
        }

        // The recovery may have ended since the probe on which the decision was based.
        if (
            stop.InterruptsCrashRecovery
            && (await postgres.ProbeAsync(Now + ProbeTimeout, cancellationToken)).Sql is SqlReading.Answered
        )
        {
            return new JobResult.Canceled();
        }

        if (stop.IsCheckpointComplete)
        {
            var stallTimeout = stop.WillRejoin ? RejoinStallTimeout : FastShutdownTimeout;
            var hasExited =
                stop.WillRejoin && stop.MayBlockCommits
                    ? await WaitBrieflyForExitAsync(stallTimeout, cancellationToken)
                    : await WaitWhileProgressingAsync(stallTimeout, cancellationToken);
            return hasExited ? new JobResult.Done() : await StopImmediatelyAsync(cancellationToken);
        }

        if (!stop.Immediate)
        {
            await Preparation.RunBeforeStopAsync(cancellationToken);
            var deadline = Now + FastShutdownTimeout;
            postgres.RequestFastShutdown(deadline);
            if (await postgres.WaitForExitAsync(deadline, cancellationToken))
            {
                return new JobResult.Done();
            }
        }

        return await StopImmediatelyAsync(cancellationToken);
    }

    /// <summary>
    /// Waits for the postmaster to exit, and keeps waiting as long as the shutdown makes progress. The archiver may
    /// need hours for its backlog, and the agent cannot take over if it exits or <c>archive_library</c> is set.
    /// </summary>
    /// <returns>
    /// True if the postmaster exited. False if there was no progress within the timeout, for example because
    /// <c>archive_command</c> hangs.
    /// </returns>
    private async Task<bool> WaitWhileProgressingAsync(TimeSpan stallTimeout, CancellationToken cancellationToken)
    {
        var deadline = new ShutdownDeadline(Now, timeout: null, stallTimeout);
        while (!await postgres.WaitForExitAsync(Now + PollInterval, cancellationToken))
        {
            deadline.Update(await postgres.GetShutdownWaitAsync(Now + ProbeTimeout, cancellationToken), Now);
            if (Now >= deadline.At)
            {
                return false;
            }

            // A logical consumer that never confirms its last position would delay the shutdown checkpoint forever.
            await postgres.TerminateHungWalSendersAsync(keepLast: true, cancellationToken);
        }

        return true;
    }

    /// <summary>Waits a short time for the exit, and longer if a kill might truncate an archived segment.</summary>
    private async Task<bool> WaitBrieflyForExitAsync(TimeSpan stallTimeout, CancellationToken cancellationToken)
    {
        if (await postgres.WaitForExitAsync(Now + RestartExitTimeout, cancellationToken))
        {
            return true;
        }

        var wait = await postgres.GetShutdownWaitAsync(Now + ProbeTimeout, cancellationToken);
        return (wait.MayTruncateArchive || wait.Stage == ShutdownStage.DiskHung)
            && await WaitWhileProgressingAsync(stallTimeout, cancellationToken);
    }

    /// <summary>Stops the server with an immediate shutdown, and with SIGKILL if it does not exit.</summary>
    public async Task<JobResult> StopImmediatelyAsync(CancellationToken cancellationToken)
    {
        postgres.Signal(StopMode.Immediate);
        if (await postgres.WaitForExitAsync(Now + ImmediateShutdownTimeout, cancellationToken))
        {
            return new JobResult.Done();
        }

        Kills.Measure(postgres.Kill, clock);
        return await postgres.WaitForExitAsync(Now + KillTimeout, cancellationToken)
            ? new JobResult.Done()
            : new JobResult.Failed(
                "PostgreSQL could not be stopped, not even by SIGKILL: a process may hang in the kernel"
            );
    }

    private async Task<JobResult> ReadShutdownResultAsync(ImmutableArray<NodeName> standbys)
    {
        var facts = await postgres.ReadControlAsync(CancellationToken.None);
        if (facts is null || facts.State != ControlState.ShutDown || !facts.FinalPosition.IsKnown)
        {
            return new JobResult.Failed("the control file could not be read after the shutdown");
        }

        return new JobResult.ShutDown(facts, standbys);
    }

    private static ImmutableArray<NodeName> GetStreamingStandbys(PostgresReading reading) =>
        reading.Sql is SqlReading.Answered answered
            ?
            [
                .. answered
                    .WalSenders.Where(sender => sender.State == WalSenderState.Streaming)
                    .Select(sender => new NodeName(sender.ApplicationName)),
            ]
            : [];
}
