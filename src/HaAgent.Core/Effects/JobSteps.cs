using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Effects;

/// <summary>Implements the steps of each job. Every step is safe to repeat, and none makes a decision.</summary>
internal sealed class JobSteps(IPostgresServer postgres, BeforeStop beforeStop, TimeProvider clock)
{
    public const string PermissionDenied = "not permitted: no other running primary of this cluster is known";

    /// <summary>
    /// If a checkpoint takes longer than this, a second one follows, so that the shutdown has little left to write.
    /// </summary>
    private static readonly TimeSpan LongCheckpoint = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CheckpointLimit = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan OrderlyStop = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan ImmediateStop = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan KillStop = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FirstStart = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan ProbeLimit = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LookAgain = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LongSave = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LastLook = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// During a restart, how long the archiver and the WAL senders may run after the shutdown checkpoint.
    /// </summary>
    private static readonly TimeSpan LastProcesses = TimeSpan.FromSeconds(5);

    /// <summary>
    /// A busy host may take seconds to reload <c>synchronous_standby_names</c>. The step is retried, because there may
    /// be no other candidate.
    /// </summary>
    private const int TriesToSetNames = 3;

    private Instant Now => Instant.Now(clock);

    public async Task<JobResult> FoundAsync(JobSpec.Bootstrap make, Action<string> phase, CancellationToken cancelled)
    {
        phase("creating the data directory");
        var made = await postgres.InitializeAsync(cancelled);
        if (!made.Done)
        {
            return new JobResult.Failed(made.Detail);
        }

        phase("first start");
        var started = await postgres.StartAsync(
            new StartPlan(AsPrimary: true, Follow: null, CommitNames: make.CommitNames),
            Instant.Never,
            FirstStart,
            cancelled
        );
        if (started.Outcome != StartOutcome.Running)
        {
            return new JobResult.Failed($"the new cluster did not start: {started.Detail}");
        }

        phase("creating users");
        var finished = await postgres.FinishInitializeAsync(cancelled);
        if (!finished.Done)
        {
            return new JobResult.Failed(finished.Detail);
        }

        // Replicas take their base backups right away. Each begins with a spread checkpoint, which is quick only if
        // there is nothing left to write.
        await postgres.CheckpointAsync(CheckpointLimit, cancelled);
        return new JobResult.Done();
    }

    public async Task<JobResult> BaseBackupAsync(
        JobSpec.BaseBackup copy,
        Action<string> phase,
        CancellationToken cancelled
    )
    {
        phase("copying");
        var copied = await postgres.CloneAsync(new CopyPlan(copy.Source, copy.Plain, copy.SystemIdentifier), cancelled);
        if (!copied.Done)
        {
            return new JobResult.Failed(copied.Detail);
        }

        phase("first start");
        return await StartAsync(new StartPlan(AsPrimary: false, copy.Source), Instant.Never, FirstStart, cancelled);
    }

    public async Task<JobResult> StartAsync(
        StartPlan plan,
        Instant notAfter,
        TimeSpan timeout,
        CancellationToken cancelled
    )
    {
        var started = await postgres.StartAsync(plan, notAfter, timeout, cancelled);
        return new JobResult.Started(started.Outcome, started.Detail);
    }

    public async Task<JobResult> PromoteAsync(
        JobSpec.Promote promote,
        Action<string> phase,
        CancellationToken cancelled
    )
    {
        cancelled.ThrowIfCancellationRequested();
        for (
            var tries = 1;
            promote.CommitNames is { } names
                && await postgres.SetCommitNamesAsync(names, cancelled) is { Done: false } unset;
            tries++
        )
        {
            if (tries == TriesToSetNames || Now >= promote.NotAfter)
            {
                // Without the setting, the new primary could acknowledge commits that no standby has.
                return new JobResult.Failed(unset.Detail);
            }
        }

        var issued = await postgres.PromoteAsync(promote.Next, promote.NotAfter, cancelled);
        if (!issued.Done)
        {
            return new JobResult.Failed(issued.Detail);
        }

        // A promotion cannot be undone. From here on, the job ends only when recovery ends or the server exits.
        phase("promotion issued");
        var (halted, stuckAt) = (false, Lsn.Unknown);
        while (
            !await postgres.WaitForControlStateAsync(
                [ControlState.InProduction],
                Now + LookAgain,
                CancellationToken.None
            )
        )
        {
            if (await postgres.WaitForExitAsync(Now, CancellationToken.None))
            {
                return new JobResult.Failed(
                    halted
                        ? "replay was paused because a parameter such as max_connections is too low. "
                            + "PostgreSQL was stopped, and the next start raises the parameter"
                        : "PostgreSQL exited during the promotion"
                );
            }

            // A promotion ends a pause that an operator requested, but not a pause caused by insufficient parameters.
            // Only a shutdown ends that one. Replay can also be reported as paused while it continues (a pending
            // request, or PostgreSQL 13), so check that the replay LSN has really stopped.
            var replayed = (await postgres.ProbeAsync(Now + ProbeLimit, CancellationToken.None)).Sql
                is SqlReading.Answered { InRecovery: true, ReplayPaused: true } sql
                ? sql.Replayed
                : Lsn.Unknown;
            if (replayed.IsKnown && replayed == stuckAt)
            {
                halted = true;
                await EndAtOnceAsync(CancellationToken.None); // the next pass sees the result
            }

            stuckAt = replayed;
        }

        await postgres.ProbeAsync(Now + ProbeLimit, CancellationToken.None);
        return new JobResult.Done();
    }

    /// <summary>Stops the primary for a handover and returns its final WAL position.</summary>
    /// <param name="lingers">
    /// Called every 10 s during the shutdown, with the elapsed time and what the shutdown is waiting for.
    /// </param>
    public async Task<JobResult> StopForHandOverAsync(
        JobSpec.StopForHandOver stop,
        Action<string> phase,
        Action<TimeSpan, string> lingers,
        CancellationToken cancelled
    )
    {
        phase("checkpoint");
        var checkpoint = await postgres.CheckpointAsync(CheckpointLimit, cancelled);
        if (checkpoint.Done && checkpoint.Took > LongCheckpoint)
        {
            phase("second checkpoint");
            await postgres.CheckpointAsync(CheckpointLimit, cancelled);
        }

        await beforeStop.RunAsync(phase, cancelled);
        cancelled.ThrowIfCancellationRequested();
        var streamed = Streaming(await postgres.ProbeAsync(Now + ProbeLimit, cancelled));

        // A shutdown cannot be undone, so the remaining waits ignore cancellation.
        phase("stopping");
        var begun = Now;
        var limit = stop.Limit is { } longest ? begun + longest : Instant.Never;
        postgres.Signal(StopMode.Fast);
        while (Now < limit)
        {
            if (
                await postgres.WaitForControlStateAsync(
                    [ControlState.ShutDown],
                    Instant.Min(Now + LookAgain, limit),
                    CancellationToken.None
                )
            )
            {
                return await DownAsync(streamed);
            }

            if (await postgres.WaitForExitAsync(Now, CancellationToken.None))
            {
                return new JobResult.Failed(
                    "PostgreSQL exited without a clean shutdown, so it is unknown whether the replicas have all WAL"
                );
            }

            lingers(Now - begun, await postgres.WhatKeepsAStopAsync(Now + ProbeLimit, CancellationToken.None));

            // Terminating WAL senders is safe in a switchover: if no candidate has all WAL, this server restarts as
            // primary. When the agent shuts down, the lock is released regardless, so the replicas get the full
            // wal_sender_timeout to receive the rest.
            if (!stop.ForShutdown)
            {
                await postgres.EndHungWalSendersAsync(CancellationToken.None);
            }
        }

        if (await postgres.WaitForControlStateAsync([ControlState.ShutDown], Now + LastLook, CancellationToken.None))
        {
            return await DownAsync(streamed);
        }

        return await EndAtOnceAsync(CancellationToken.None) is JobResult.Failed failed
            ? failed
            : new JobResult.Failed(
                $"PostgreSQL did not stop within primary_stop_timeout ({stop.Limit}) and was shut down in immediate mode"
            );
    }

    /// <summary>Stops the server for a restart.</summary>
    /// <param name="lingers">
    /// Called every 10 s during the shutdown, with the elapsed time and what the shutdown is waiting for.
    /// </param>
    public async Task<JobResult> StopForRestartAsync(
        JobSpec.StopForRestart stop,
        Action<string> phase,
        Action<TimeSpan, string> lingers,
        CancellationToken cancelled
    )
    {
        if (stop.Checkpoint)
        {
            phase("checkpoint");
            await postgres.CheckpointAsync(CheckpointLimit, cancelled);
        }

        await beforeStop.RunAsync(phase, cancelled);
        cancelled.ThrowIfCancellationRequested();

        // A shutdown cannot be undone, so the remaining waits ignore cancellation.
        phase("stopping");
        var begun = Now;
        var limit = stop.Limit is { } longest ? begun + longest : Instant.Never;
        postgres.Signal(StopMode.Fast);
        while (
            !await postgres.WaitForControlStateAsync(
                [ControlState.ShutDown, ControlState.ShutDownInRecovery],
                Instant.Min(Now + LookAgain, limit),
                CancellationToken.None
            )
        )
        {
            if (await postgres.WaitForExitAsync(Now, CancellationToken.None))
            {
                return new JobResult.Done();
            }

            if (Now >= limit)
            {
                return await EndAtOnceAsync(CancellationToken.None);
            }

            lingers(Now - begun, await postgres.WhatKeepsAStopAsync(Now + ProbeLimit, CancellationToken.None));
            await postgres.EndHungWalSendersAsync(CancellationToken.None);
        }

        // The shutdown checkpoint is on disk. Clients are waiting, so archiving and streaming can resume after the
        // start.
        return await postgres.WaitForExitAsync(Now + LastProcesses, CancellationToken.None)
            ? new JobResult.Done()
            : await EndAtOnceAsync(CancellationToken.None);
    }

    public async Task<JobResult> StopForDemotionAsync(Action<string> phase, CancellationToken cancelled)
    {
        phase("checkpoint");
        await postgres.CheckpointAsync(CheckpointLimit, cancelled);
        await beforeStop.RunAsync(phase, cancelled);
        cancelled.ThrowIfCancellationRequested();
        phase("stopping");
        postgres.Signal(StopMode.Fast);
        return await EndsByItselfAsync(CancellationToken.None)
            ? new JobResult.Done()
            : await EndAtOnceAsync(CancellationToken.None);
    }

    /// <summary>Stops the server with a fast shutdown, and escalates if that does not finish.</summary>
    public async Task<JobResult> StopAsync(JobSpec.Stop stop, Action<string> phase, CancellationToken cancelled)
    {
        if (stop.IsDown)
        {
            return await EndsByItselfAsync(cancelled) ? new JobResult.Done() : await EndAtOnceAsync(cancelled);
        }

        if (!stop.AtOnce)
        {
            await beforeStop.RunAsync(phase, cancelled);
            postgres.Signal(StopMode.Fast);
            if (await postgres.WaitForExitAsync(Now + OrderlyStop, cancelled))
            {
                return new JobResult.Done();
            }
        }

        return await EndAtOnceAsync(cancelled);
    }

    /// <summary>
    /// Waits for the postmaster to exit for as long as the shutdown makes progress. The archiver may need hours for its
    /// backlog, and interrupting it would leave a gap in the archive.
    /// </summary>
    /// <returns>
    /// False if there was no progress for a minute, for example because <c>archive_command</c> hangs.
    /// </returns>
    private async Task<bool> EndsByItselfAsync(CancellationToken cancelled)
    {
        var (waitsFor, since) = ("", Now);
        while (!await postgres.WaitForExitAsync(Now + LookAgain, cancelled))
        {
            var keeps = await postgres.WhatKeepsAStopAsync(Now + ProbeLimit, cancelled);
            if (keeps != waitsFor && waitsFor.Length > 0)
            {
                since = Now;
            }
            else if (Now - since >= OrderlyStop)
            {
                return false;
            }

            waitsFor = keeps;
        }

        return true;
    }

    /// <summary>Compares the timelines, and saves diverged WAL before a restartpoint or a stop recycles it.</summary>
    public async Task<JobResult> CompareAsync(Upstream leader, CancellationToken cancelled)
    {
        var facts = await postgres.CompareAsync(leader, cancelled);
        if (Divergence.Judge(facts) == true || facts.IsSameTimeline == false)
        {
            try
            {
                await postgres.SaveDivergedWalAsync(facts, cancelled); // a rewind or removal tries again
            }
            catch (OperationCanceledException) when (cancelled.IsCancellationRequested)
            {
                // Keep the result: it excludes this node from the election that caused the cancellation.
            }
        }

        return new JobResult.Compared(facts);
    }

    /// <summary>Runs crash recovery if necessary, and then pg_rewind.</summary>
    /// <param name="mayBegin">
    /// Requests permission just before pg_rewind runs. Crash recovery can take hours, and the leader may have changed
    /// since the job began (S5 in docs/invariants.md).
    /// </param>
    public async Task<JobResult> RewindAsync(
        JobSpec.Rewind rewind,
        Func<Task<bool>> mayBegin,
        CancellationToken cancelled
    )
    {
        if (await postgres.PrepareRewindAsync(cancelled) is { } obstacle)
        {
            return new JobResult.Rewound(obstacle.Outcome, obstacle.Detail);
        }

        if (!await mayBegin())
        {
            return new JobResult.Failed(PermissionDenied);
        }

        var result = await postgres.RewindAsync(rewind.Leader, cancelled);
        return new JobResult.Rewound(result.Outcome, result.Detail);
    }

    public async Task<JobResult> CopySlotsAsync(
        JobSpec.CopySlots copy,
        Action<string> phase,
        CancellationToken cancelled
    )
    {
        phase("stopping");
        var stopped = await StopAsync(new JobSpec.Stop(copy.Label), phase, cancelled);
        return stopped is JobResult.Done
            ? Result(await postgres.CopySlotsAsync(copy.Leader, copy.Slots, cancelled))
            : stopped;
    }

    /// <summary>
    /// Discards the data directory, after verifying that the leader is a running primary of the same cluster (S5 in
    /// docs/invariants.md).
    /// </summary>
    public async Task<JobResult> DiscardAsync(
        JobSpec.Discard discard,
        string systemIdentifier,
        CancellationToken cancelled
    )
    {
        if (discard.Leader is { } leader)
        {
            var facts = await postgres.CompareAsync(leader, cancelled);
            if (discard.Reason != DiscardReason.Requested && IsPrimaryOf(facts, systemIdentifier))
            {
                var saved = await postgres.SaveDivergedWalAsync(facts, cancelled);
                if (!saved.Done)
                {
                    return Result(saved);
                }

                // The leader may have failed while the WAL was being saved.
                facts = saved.Took > LongSave ? await postgres.CompareAsync(leader, cancelled) : facts;
            }

            if (!IsPrimaryOf(facts, systemIdentifier))
            {
                return new JobResult.Failed(
                    $"the data directory is kept, because {leader.Name} did not respond as the running primary "
                        + $"of this cluster ({facts.Unknown})"
                );
            }
        }

        return Result(await postgres.DiscardDataDirectoryAsync(discard.Reason, cancelled));
    }

    private static bool IsPrimaryOf(DivergenceFacts facts, string systemIdentifier) =>
        !facts.LeaderInRecovery && facts.LeaderSystemIdentifier == systemIdentifier && systemIdentifier.Length > 0;

    private async Task<JobResult> EndAtOnceAsync(CancellationToken cancelled)
    {
        postgres.Signal(StopMode.Immediate);
        if (await postgres.WaitForExitAsync(Now + ImmediateStop, cancelled))
        {
            return new JobResult.Done();
        }

        postgres.Kill();
        return await postgres.WaitForExitAsync(Now + KillStop, cancelled)
            ? new JobResult.Done()
            : new JobResult.Failed(
                "PostgreSQL could not be stopped, not even by SIGKILL: a process may hang in the kernel"
            );
    }

    public static JobResult Result(StepResult step) =>
        step.Done ? new JobResult.Done() : new JobResult.Failed(step.Detail);

    public static string Describe(JobResult result) =>
        result switch
        {
            JobResult.Done => "done",
            JobResult.Cancelled => "canceled",
            JobResult.Failed failed => failed.Detail,
            JobResult.Started { Outcome: StartOutcome.Running } => "running",
            JobResult.Started { Outcome: StartOutcome.StillStarting } => "still starting",
            JobResult.Started { Outcome: StartOutcome.TooLate } started => $"not started: {started.Detail}",
            JobResult.Started started => started.Detail,
            JobResult.Down down =>
                $"shut down cleanly at {down.Facts.FinalPosition}; streaming standbys: {string.Join(", ", down.Streamed)}",
            JobResult.Compared { Facts.Unknown.Length: > 0 } compared => $"not known: {compared.Facts.Unknown}",
            JobResult.Compared compared =>
                $"local {compared.Facts.Local}, leader on timeline {compared.Facts.LeaderTimeline}",
            JobResult.Rewound rewound => rewound.Detail.Length > 0
                ? $"{rewound.Outcome}: {rewound.Detail}"
                : $"{rewound.Outcome}",
            _ => throw new System.Diagnostics.UnreachableException(),
        };

    private async Task<JobResult> DownAsync(ImmutableArray<NodeName> streamed)
    {
        var facts = await postgres.ReadControlAsync(CancellationToken.None);
        if (facts is not { State: ControlState.ShutDown, FinalPosition.IsKnown: true })
        {
            return new JobResult.Failed("the control file could not be read after the shutdown");
        }

        return new JobResult.Down(facts, streamed, await postgres.WaitForExitAsync(Now, CancellationToken.None));
    }

    private static ImmutableArray<NodeName> Streaming(PostgresReading reading) =>
        reading.Sql is SqlReading.Answered answered
            ?
            [
                .. answered
                    .WalSenders.Where(sender => sender.State == "streaming")
                    .Select(sender => new NodeName(sender.ApplicationName)),
            ]
            : [];
}
