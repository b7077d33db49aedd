using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Effects;

/// <summary>Implements the jobs that create, start, repair or discard a data directory.</summary>
/// <remarks>Every step is safe to repeat.</remarks>
internal sealed class DataDirectorySteps(
    IServerData data,
    IServerLifecycle server,
    Func<OwnTimelines> getTimelines,
    PhaseReporter setPhase
)
{
    public const string PermissionDeniedMessage = "not permitted: no other running primary of this cluster is known";

    private static readonly TimeSpan FirstStartTimeout = TimeSpan.FromMinutes(5);

    /// <summary>
    /// If saving the diverged WAL takes longer than this, the leader is checked again before the data directory is
    /// discarded.
    /// </summary>
    private static readonly TimeSpan LeaderRecheckThreshold = TimeSpan.FromSeconds(1);

    public async Task<JobResult> BootstrapAsync(JobSpec.Bootstrap bootstrap, CancellationToken cancellationToken)
    {
        setPhase("creating the data directory");
        var initialized = await data.InitializeAsync(cancellationToken);
        if (!initialized.Succeeded)
        {
            return new JobResult.Failed(initialized.Detail);
        }

        setPhase("first start");
        var started = await server.StartAsync(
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
        var finished = await data.CompleteBootstrapAsync(cancellationToken);
        if (!finished.Succeeded)
        {
            return new JobResult.Failed(finished.Detail);
        }

        // Replicas take their base backups right away. Each backup begins with a spread checkpoint, which is quick only
        // if there is nothing left to write, so flush everything now.
        await server.CheckpointAsync(ShutdownPreparation.CheckpointTimeout, cancellationToken);
        return new JobResult.Done();
    }

    public async Task<JobResult> BaseBackupAsync(JobSpec.BaseBackup spec, CancellationToken cancellationToken)
    {
        setPhase("copying");
        var copied = await data.CreateReplicaAsync(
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
        plan = plan with { Timelines = getTimelines() };
        var started = await server.StartAsync(plan, deadline, timeout, cancellationToken);
        return new JobResult.Started(started.Outcome, started.Detail);
    }

    /// <summary>
    /// Compares the local timeline with the leader's. If the local WAL has diverged, saves that WAL before a
    /// restartpoint or a shutdown recycles it.
    /// </summary>
    public async Task<JobResult> CheckDivergenceAsync(
        JobSpec.CheckDivergence check,
        CancellationToken cancellationToken
    )
    {
        var facts = await data.CollectDivergenceFactsAsync(check.Leader, cancellationToken);
        var isKnownToDiffer = DivergenceDetector.HasDiverged(facts) == true || facts.IsSameTimeline == false;
        if (isKnownToDiffer)
        {
            try
            {
                // A failure is ignored here, because the save is retried before any repair.
                await data.SaveDivergedWalAsync(facts, check.LeaderHasAllCommits, cancellationToken);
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
    /// changed since the job began (S5 in docs/develop/invariants.md).
    /// </param>
    public async Task<JobResult> RewindAsync(
        JobSpec.Rewind rewind,
        Func<Task<bool>> requestPermission,
        CancellationToken cancellationToken
    )
    {
        if (await data.PrepareRewindAsync(cancellationToken) is { } obstacle)
        {
            return new JobResult.Rewound(obstacle.Outcome, obstacle.Detail);
        }

        if (!await requestPermission())
        {
            return new JobResult.Failed(PermissionDeniedMessage);
        }

        var result = await data.RewindAsync(rewind.Leader, cancellationToken, rewind.LeaderHasAllCommits);
        return new JobResult.Rewound(result.Outcome, result.Detail);
    }

    /// <summary>
    /// Discards the data directory. If the job names a leader, first verifies that the leader is a running primary of
    /// the same cluster (S5 in docs/develop/invariants.md), and saves any diverged WAL unless an operator requested the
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
            if (await data.SelectProgramsAsync(leader, cancellationToken) is { } problem)
            {
                return new JobResult.Failed($"the data directory is kept, because {problem}");
            }

            var facts = await data.CollectDivergenceFactsAsync(leader, cancellationToken);
            if (discard.Reason != DiscardReason.Requested && IsLeaderPrimaryOfCluster(facts, systemIdentifier))
            {
                var saved = await data.SaveDivergedWalAsync(facts, discard.LeaderHasAllCommits, cancellationToken);
                if (!saved.Succeeded)
                {
                    return JobResult.From(saved);
                }

                // The leader may have failed while the WAL was being saved.
                facts =
                    saved.Duration > LeaderRecheckThreshold
                        ? await data.CollectDivergenceFactsAsync(leader, cancellationToken)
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

        var replacement = new ReplicaCreationPlan(discard.Leader, discard.ForceBaseBackup, systemIdentifier);
        return JobResult.From(await data.DiscardDataDirectoryAsync(discard.Reason, cancellationToken, replacement));
    }

    private static bool IsLeaderPrimaryOfCluster(DivergenceFacts facts, string systemIdentifier) =>
        !facts.LeaderInRecovery && facts.LeaderSystemIdentifier == systemIdentifier && systemIdentifier.Length > 0;
}
