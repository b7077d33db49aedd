using System.Collections.Immutable;
using System.Diagnostics;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Fencing;
using HaAgent.Runtime.Ports;

namespace HaAgent.Runtime.Effects;

/// <summary>
/// Implements the steps of each job, such as a bootstrap, a promotion or a stop. Every step is safe to repeat. The
/// rules decide which job runs; the steps only carry it out.
/// </summary>
internal sealed class JobSteps(IPostgresServer postgres, BeforeStopScript beforeStop, TimeProvider clock)
{
    public const string PermissionDeniedMessage = "not permitted: no other running primary of this cluster is known";

    /// <summary>
    /// If a checkpoint before a handover takes longer than this, a second checkpoint follows, so that the shutdown has
    /// little left to write.
    /// </summary>
    private static readonly TimeSpan SecondCheckpointThreshold = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CheckpointTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan FastShutdownTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan ImmediateShutdownTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan KillTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FirstStartTimeout = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(10);

    /// <summary>
    /// If saving the diverged WAL takes longer than this, the leader is checked again before the data directory is
    /// discarded.
    /// </summary>
    private static readonly TimeSpan LeaderRecheckThreshold = TimeSpan.FromSeconds(1);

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

    /// <summary>
    /// How many times a promotion tries to set <c>synchronous_standby_names</c>. A busy host may take seconds to reload
    /// the setting, and failing the promotion is costly because there may be no other candidate.
    /// </summary>
    private const int MaxSetSyncStandbyNamesAttempts = 3;

    public KillMeter Kills { get; init; } = new();

    public IConnectionPoolers? Poolers { get; set; }

    public IPeers? Peers { get; init; }

    private Instant Now => Instant.Now(clock);

    public async Task<JobResult> BootstrapAsync(
        JobSpec.Bootstrap bootstrap,
        Action<string> setPhase,
        CancellationToken cancellationToken
    )
    {
        setPhase("creating the data directory");
        var initialized = await postgres.InitializeAsync(cancellationToken);
        if (!initialized.Succeeded)
        {
            return new JobResult.Failed(initialized.Detail);
        }

        setPhase("first start");
        var started = await postgres.StartAsync(
            new StartPlan(AsPrimary: true, Follow: null, SyncStandbyNames: bootstrap.SyncStandbyNames),
            Instant.Never,
            FirstStartTimeout,
            cancellationToken
        );
        if (started.Outcome != StartOutcome.Running)
        {
            return new JobResult.Failed($"the new cluster did not start: {started.Detail}");
        }

        setPhase("creating users");
        var finished = await postgres.CompleteBootstrapAsync(cancellationToken);
        if (!finished.Succeeded)
        {
            return new JobResult.Failed(finished.Detail);
        }

        // Replicas take their base backups right away. Each backup begins with a spread checkpoint, which is quick only
        // if there is nothing left to write, so flush everything now.
        await postgres.CheckpointAsync(CheckpointTimeout, cancellationToken);
        return new JobResult.Done();
    }

    public async Task<JobResult> BaseBackupAsync(
        JobSpec.BaseBackup spec,
        Action<string> setPhase,
        CancellationToken cancellationToken
    )
    {
        setPhase("copying");
        var copied = await postgres.CreateReplicaAsync(
            new ReplicaCreationPlan(spec.Source, spec.ForceBaseBackup, spec.SystemIdentifier),
            cancellationToken
        );
        if (!copied.Succeeded)
        {
            return new JobResult.Failed(copied.Detail);
        }

        setPhase("first start");
        return await StartAsync(
            new StartPlan(AsPrimary: false, spec.Source),
            Instant.Never,
            FirstStartTimeout,
            cancellationToken
        );
    }

    public async Task<JobResult> StartAsync(
        StartPlan plan,
        Instant deadline,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var started = await postgres.StartAsync(plan, deadline, timeout, cancellationToken);
        return new JobResult.Started(started.Outcome, started.Detail);
    }

    public async Task<JobResult> PromoteAsync(
        JobSpec.Promote promote,
        Action<string> setPhase,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        for (
            var attempt = 1;
            promote.SyncStandbyNames is { } names
                && await postgres.SetSyncStandbyNamesAsync(names, cancellationToken) is { Succeeded: false } failure;
            attempt++
        )
        {
            if (attempt == MaxSetSyncStandbyNamesAttempts || Now >= promote.Deadline)
            {
                // Without the setting, the new primary could acknowledge commits that no standby has.
                return new JobResult.Failed(failure.Detail) { IsReloadOverdue = failure.Duration >= ProbeTimeout };
            }
        }

        var issued = await postgres.PromoteAsync(promote.NextTimeline, promote.Deadline, cancellationToken);
        if (!issued.Succeeded)
        {
            return issued.IsOutcomeUnknown ? await AbortPromotionAsync(issued.Detail) : ToJobResult(issued);
        }

        // A promotion cannot be undone. From here on, the job ends only when recovery ends or the server exits.
        setPhase(JobSpec.Promote.IssuedPhase);
        var (isReplayStuck, previousLsn) = (false, Lsn.Unknown);
        while (
            !await postgres.WaitForControlStateAsync(
                [ControlState.InProduction],
                Now + PollInterval,
                CancellationToken.None
            )
        )
        {
            if (await postgres.WaitForExitAsync(Now, CancellationToken.None))
            {
                return new JobResult.Failed(
                    isReplayStuck
                        ? "replay was paused because a parameter such as max_connections is too low. "
                            + "PostgreSQL was stopped, and the next start raises the parameter"
                        : "PostgreSQL exited during the promotion"
                );
            }

            // Detect a promotion that cannot finish because replay is paused. If an operator requested the pause, the
            // promotion ends it. If insufficient parameter settings caused the pause, only a shutdown ends it. Replay
            // can also be reported as paused although it is still running (while a pause request is pending, or on
            // PostgreSQL 13), so check that the replay LSN has stopped advancing.
            var replayed = (await postgres.ProbeAsync(Now + ProbeTimeout, CancellationToken.None)).Sql
                is SqlReading.Answered { InRecovery: true, ReplayPaused: true } sql
                ? sql.Replayed
                : Lsn.Unknown;
            if (replayed.IsKnown && replayed == previousLsn)
            {
                isReplayStuck = true;
                await StopImmediatelyAsync(CancellationToken.None); // The next iteration detects the exit.
            }

            previousLsn = replayed;
        }

        await postgres.ProbeAsync(Now + ProbeTimeout, CancellationToken.None);
        return new JobResult.Done();
    }

    /// <summary>Stops a server that may have received a request to promote, which PostgreSQL cannot cancel.</summary>
    /// <remarks>
    /// After a failed promotion the lease guard is disarmed and the lock is released, so the promotion must not
    /// complete later.
    /// </remarks>
    private async Task<JobResult> AbortPromotionAsync(string problem) =>
        await StopImmediatelyAsync(CancellationToken.None) as JobResult.Failed
        ?? new JobResult.Failed($"{problem}. PostgreSQL was stopped, because it may have received the request");

    /// <summary>Stops the primary before the leader lock is handed over, and returns the final LSN.</summary>
    /// <param name="reportSlowStop">
    /// Called every 10 s during the shutdown, with the elapsed time and what the shutdown is waiting for.
    /// </param>
    public async Task<JobResult> StopForHandoverAsync(
        JobSpec.StopForHandover stop,
        Action<string> setPhase,
        Action<TimeSpan, string> reportSlowStop,
        CancellationToken cancellationToken
    )
    {
        await RunCheckpointsAsync(setPhase, cancellationToken);

        // The checkpoint has written WAL, so this also finds a stalled standby of an idle primary.
        if (await CheckCandidatesAsync(stop.CheckedCandidates, setPhase, cancellationToken) is { } refusal)
        {
            return refusal;
        }

        // A failover never waits for a pooler.
        if (
            !stop.IsManualFailover
            && await PausePoolersAsync(stop.ForShutdown, setPhase, cancellationToken) is { } abort
        )
        {
            return abort;
        }

        await beforeStop.RunAsync(setPhase, cancellationToken);
        cancellationToken.ThrowIfCancellationRequested();
        var standbys = GetStreamingStandbys(await postgres.ProbeAsync(Now + ProbeTimeout, cancellationToken));
        setPhase("stopping");
        return await ShutDownForHandoverAsync(stop, standbys, reportSlowStop);
    }

    /// <remarks>A shutdown cannot be undone, so these waits ignore cancellation.</remarks>
    private async Task<JobResult> ShutDownForHandoverAsync(
        JobSpec.StopForHandover stop,
        ImmutableArray<NodeName> standbys,
        Action<TimeSpan, string> reportSlowStop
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
            if (
                await postgres.WaitForControlStateAsync(
                    [ControlState.ShutDown],
                    Instant.Min(Now + PollInterval, deadline.At),
                    CancellationToken.None
                )
            )
            {
                return await ReadShutdownResultAsync(standbys);
            }

            if (await postgres.WaitForExitAsync(Now, CancellationToken.None))
            {
                return new JobResult.Failed(
                    "PostgreSQL exited without a clean shutdown, so it is unknown whether the replicas have all WAL"
                );
            }

            var waitsFor = await postgres.DescribeShutdownWaitAsync(Now + ProbeTimeout, CancellationToken.None);
            deadline.Update(waitsFor, Now);
            reportSlowStop(Now - startedAt, waitsFor);

            // Terminating hung WAL senders is safe in a switchover: if no candidate has all WAL, this server restarts
            // as primary. When the agent is exiting, the lock is released even if the replicas lack WAL, so give the
            // most advanced replica the full wal_sender_timeout to receive the rest.
            await postgres.TerminateHungWalSendersAsync(keepLast: stop.ForShutdown, CancellationToken.None);
        }

        if (
            await postgres.WaitForControlStateAsync(
                [ControlState.ShutDown],
                Now + FinalCheckTimeout,
                CancellationToken.None
            )
        )
        {
            return await ReadShutdownResultAsync(standbys);
        }

        return await StopImmediatelyAsync(CancellationToken.None) is JobResult.Failed failed
            ? failed
            : new JobResult.Failed($"PostgreSQL {deadline.Description} and was shut down in immediate mode");
    }

    private async Task RunCheckpointsAsync(Action<string> setPhase, CancellationToken cancellationToken)
    {
        setPhase("checkpoint");
        var checkpoint = await postgres.CheckpointAsync(CheckpointTimeout, cancellationToken);
        if (checkpoint.Succeeded && checkpoint.Duration > SecondCheckpointThreshold)
        {
            setPhase("second checkpoint");
            await postgres.CheckpointAsync(CheckpointTimeout, cancellationToken);
        }
    }

    /// <returns>The result of the job if the primary must keep running; otherwise null.</returns>
    private async Task<JobResult.Aborted?> CheckCandidatesAsync(
        ImmutableArray<PeerAddress> candidates,
        Action<string> setPhase,
        CancellationToken cancellationToken
    )
    {
        if (candidates.IsEmpty || Peers is not { } peers)
        {
            return null;
        }

        // A primary that cannot be queried serves no clients that the check could protect.
        if ((await postgres.ProbeAsync(Now + ProbeTimeout, cancellationToken)).Sql is not SqlReading.Answered sql)
        {
            return null;
        }

        setPhase("waiting for the candidate to replay the WAL");
        var lagging = await ServerExitRace.RunAsync(postgres, FindLaggingAsync, cancellationToken);
        if (lagging.IsDefaultOrEmpty)
        {
            return null;
        }

        return lagging.Length == candidates.Length
            ? new JobResult.Aborted(ReplayCheck.DescribeRefusal(lagging))
            : new JobResult.Aborted($"{lagging[0].Cause}; choosing another candidate")
            {
                PassedOver = [.. lagging.Select(candidate => candidate.Name)],
            };

        Task<ImmutableArray<LaggingCandidate>> FindLaggingAsync(CancellationToken token) =>
            ReplayCheck.FindLaggingAsync(
                sql.Position,
                () => peers.PollAsync(candidates, Candidates.PollTimeout, token),
                clock,
                token
            );
    }

    /// <summary>
    /// Pauses the connection poolers. This precedes <c>before_stop</c>, so that an aborted job has changed nothing.
    /// </summary>
    /// <returns>The result of the job if the primary must keep running; otherwise null.</returns>
    private async Task<JobResult.Aborted?> PausePoolersAsync(
        bool isAgentExiting,
        Action<string> setPhase,
        CancellationToken cancellationToken
    )
    {
        if (Poolers is not { CanPause: true } poolers)
        {
            return null;
        }

        setPhase(JobSpec.PausingPoolersPhase);
        var obstacle = await ServerExitRace.RunAsync(
            postgres,
            token => poolers.PauseAsync(isAgentExiting, token),
            cancellationToken
        );
        return obstacle is null ? null : new JobResult.Aborted(obstacle);
    }

    /// <summary>Stops the server for a restart.</summary>
    /// <param name="reportSlowStop">
    /// Called every 10 s during the shutdown, with the elapsed time and what the shutdown is waiting for.
    /// </param>
    public async Task<JobResult> StopForRestartAsync(
        JobSpec.StopForRestart stop,
        Action<string> setPhase,
        Action<TimeSpan, string> reportSlowStop,
        CancellationToken cancellationToken
    )
    {
        if (stop.Checkpoint)
        {
            setPhase("checkpoint");
            await postgres.CheckpointAsync(CheckpointTimeout, cancellationToken);
            if (await PausePoolersAsync(isAgentExiting: false, setPhase, cancellationToken) is { } abort)
            {
                return abort;
            }
        }

        await beforeStop.RunAsync(setPhase, cancellationToken);
        cancellationToken.ThrowIfCancellationRequested();

        // A shutdown cannot be undone, so the remaining waits ignore cancellation.
        setPhase("stopping");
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

            var waitsFor = await postgres.DescribeShutdownWaitAsync(Now + ProbeTimeout, CancellationToken.None);
            deadline.Update(waitsFor, Now);
            reportSlowStop(Now - startedAt, waitsFor);
            await postgres.TerminateHungWalSendersAsync(keepLast: false, CancellationToken.None);
        }

        // The shutdown checkpoint is on disk. Clients are waiting, so give the archiver and the WAL senders only a
        // short time: they can resume after the restart.
        return await postgres.WaitForExitAsync(Now + RestartExitTimeout, CancellationToken.None)
            ? new JobResult.Done()
            : await StopImmediatelyAsync(CancellationToken.None);
    }

    public async Task<JobResult> StopForDemotionAsync(Action<string> setPhase, CancellationToken cancellationToken)
    {
        setPhase("checkpoint");
        await postgres.CheckpointAsync(CheckpointTimeout, cancellationToken);
        await beforeStop.RunAsync(setPhase, cancellationToken);
        cancellationToken.ThrowIfCancellationRequested();

        // A shutdown cannot be undone, and no later job archives its checkpoint, so the rest ignores cancellation.
        setPhase("stopping");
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
        return ToJobResult(await postgres.ArchiveShutdownCheckpointAsync(CancellationToken.None));
    }

    /// <summary>
    /// Stops the server with a fast shutdown, and escalates to an immediate shutdown and SIGKILL if the server does not
    /// exit. If the job specifies an immediate shutdown, the fast one is skipped. If the shutdown checkpoint is already
    /// complete, waits for the running shutdown instead of starting one.
    /// </summary>
    public async Task<JobResult> StopAsync(
        JobSpec.Stop stop,
        Action<string> setPhase,
        CancellationToken cancellationToken
    )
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
            var hasExited = stop is { WillRejoin: true, MayBlockCommits: true }
                ? await postgres.WaitForExitAsync(Now + RestartExitTimeout, cancellationToken)
                : await WaitWhileProgressingAsync(stallTimeout, cancellationToken);
            return hasExited ? new JobResult.Done() : await StopImmediatelyAsync(cancellationToken);
        }

        if (!stop.Immediate)
        {
            await beforeStop.RunAsync(setPhase, cancellationToken);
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
        var (previous, lastProgressAt) = ("", Now);
        while (!await postgres.WaitForExitAsync(Now + PollInterval, cancellationToken))
        {
            var current = await postgres.DescribeShutdownWaitAsync(Now + ProbeTimeout, cancellationToken);
            if (current != previous && previous.Length > 0)
            {
                lastProgressAt = Now;
            }
            else if (Now - lastProgressAt >= stallTimeout)
            {
                return false;
            }

            previous = current;
        }

        return true;
    }

    /// <summary>
    /// Compares the local timeline with the leader's. If the local WAL has diverged, saves that WAL before a
    /// restartpoint or a shutdown recycles it.
    /// </summary>
    public async Task<JobResult> CheckDivergenceAsync(Upstream leader, CancellationToken cancellationToken)
    {
        var facts = await postgres.CollectDivergenceFactsAsync(leader, cancellationToken);
        if (DivergenceDetector.HasDiverged(facts) == true || facts.IsSameTimeline == false)
        {
            try
            {
                // A failure is ignored here, because the save is retried before any repair.
                await postgres.SaveDivergedWalAsync(facts, cancellationToken);
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                // Keep the result even though the job was canceled for an election: the result excludes this node from
                // that election.
            }
        }

        return new JobResult.DivergenceChecked(facts);
    }

    /// <summary>Runs crash recovery if necessary, and then pg_rewind.</summary>
    /// <param name="requestPermission">
    /// Asks the rules for permission just before pg_rewind runs. Crash recovery can take hours, and the leader may have
    /// changed since the job began (S5 in docs/invariants.md).
    /// </param>
    public async Task<JobResult> RewindAsync(
        JobSpec.Rewind rewind,
        Func<Task<bool>> requestPermission,
        CancellationToken cancellationToken
    )
    {
        if (await postgres.PrepareRewindAsync(cancellationToken) is { } obstacle)
        {
            return new JobResult.Rewound(obstacle.Outcome, obstacle.Detail);
        }

        if (!await requestPermission())
        {
            return new JobResult.Failed(PermissionDeniedMessage);
        }

        var result = await postgres.RewindAsync(rewind.Leader, cancellationToken);
        return new JobResult.Rewound(result.Outcome, result.Detail);
    }

    public async Task<JobResult> CopySlotsAsync(
        JobSpec.CopySlots spec,
        Action<string> setPhase,
        CancellationToken cancellationToken
    )
    {
        setPhase("stopping");
        var stopped = await StopAsync(new JobSpec.Stop(spec.Label), setPhase, cancellationToken);
        return stopped is JobResult.Done
            ? ToJobResult(await postgres.CopySlotsAsync(spec.Leader, spec.Slots, cancellationToken))
            : stopped;
    }

    /// <summary>
    /// Discards the data directory. If the job names a leader, first verifies that the leader is a running primary of
    /// the same cluster (S5 in docs/invariants.md), and saves any diverged WAL unless an operator requested the
    /// discard.
    /// </summary>
    public async Task<JobResult> DiscardAsync(
        JobSpec.Discard discard,
        string systemIdentifier,
        CancellationToken cancellationToken
    )
    {
        if (discard.Leader is { } leader)
        {
            var facts = await postgres.CollectDivergenceFactsAsync(leader, cancellationToken);
            if (discard.Reason != DiscardReason.Requested && IsLeaderPrimaryOfCluster(facts, systemIdentifier))
            {
                var saved = await postgres.SaveDivergedWalAsync(facts, cancellationToken);
                if (!saved.Succeeded)
                {
                    return ToJobResult(saved);
                }

                // The leader may have failed while the WAL was being saved.
                facts =
                    saved.Duration > LeaderRecheckThreshold
                        ? await postgres.CollectDivergenceFactsAsync(leader, cancellationToken)
                        : facts;
            }

            if (!IsLeaderPrimaryOfCluster(facts, systemIdentifier))
            {
                return new JobResult.Failed(
                    $"the data directory is kept, because {leader.Name} did not respond as the running primary "
                        + $"of this cluster ({facts.Error})"
                );
            }
        }

        return ToJobResult(await postgres.DiscardDataDirectoryAsync(discard.Reason, cancellationToken));
    }

    private static bool IsLeaderPrimaryOfCluster(DivergenceFacts facts, string systemIdentifier) =>
        !facts.LeaderInRecovery && facts.LeaderSystemIdentifier == systemIdentifier && systemIdentifier.Length > 0;

    private async Task<JobResult> StopImmediatelyAsync(CancellationToken cancellationToken)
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

    public static JobResult ToJobResult(StepResult step) =>
        step.Succeeded ? new JobResult.Done() : new JobResult.Failed(step.Detail);

    public static string Describe(JobResult result) =>
        result switch
        {
            JobResult.Done => "done",
            JobResult.Canceled => "canceled",
            JobResult.Failed failed => failed.Detail,
            JobResult.Aborted aborted => aborted.Detail,
            JobResult.Started { Outcome: StartOutcome.Running } => "PostgreSQL is ready",
            JobResult.Started { Outcome: StartOutcome.StillStarting } => "PostgreSQL is still starting",
            JobResult.Started { Outcome: StartOutcome.DeadlinePassed } started => $"not started: {started.Detail}",
            JobResult.Started started => started.Detail,
            JobResult.ShutDown { StreamingStandbys.IsEmpty: true } down =>
                $"shut down cleanly at {down.Facts.FinalPosition}; no standby was streaming",
            JobResult.ShutDown down =>
                $"shut down cleanly at {down.Facts.FinalPosition}; streaming standbys: {string.Join(", ", down.StreamingStandbys)}",
            JobResult.DivergenceChecked { Facts.Error.Length: > 0 } compared => compared.Facts.Error,
            JobResult.DivergenceChecked compared =>
                $"this node is at {compared.Facts.Local.Lsn} on timeline {compared.Facts.Local.Timeline}, "
                    + $"and the leader is on timeline {compared.Facts.LeaderTimeline}",
            JobResult.Rewound { Outcome: RewindOutcome.Done } => "done",
            JobResult.Rewound { Outcome: RewindOutcome.NotNeeded } => "no rewind was required",
            JobResult.Rewound { Outcome: RewindOutcome.NotStarted } rewound => $"will be retried: {rewound.Detail}",
            JobResult.Rewound rewound => rewound.Detail,
            _ => throw new UnreachableException(),
        };

    private async Task<JobResult> ReadShutdownResultAsync(ImmutableArray<NodeName> standbys)
    {
        var facts = await postgres.ReadControlAsync(CancellationToken.None);
        if (facts is not { State: ControlState.ShutDown, FinalPosition.IsKnown: true })
        {
            return new JobResult.Failed("the control file could not be read after the shutdown");
        }

        return new JobResult.ShutDown(facts, standbys, await postgres.WaitForExitAsync(Now, CancellationToken.None));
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
