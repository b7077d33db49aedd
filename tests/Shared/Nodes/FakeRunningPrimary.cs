using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Shared.Nodes;

/// <summary>A fake primary that runs until it is signaled.</summary>
internal sealed class FakeRunningPrimary(TimeProvider clock) : IPostgresServer
{
    private static readonly PostgresReading Running = Given.Primary().Build().Postgres;

    /// <summary>When the server was first signaled; null if it is still running.</summary>
    public Instant? StoppedAt { get; private set; }

    public PostgresReading Latest => StoppedAt is null ? Running : Running with { Process = new ServerProcess.None() };

    public event Action? Changed;

    public void RequestFastShutdown(Instant deadline) => Signal(StopMode.Fast);

    public Task<StepResult> ArchiveShutdownCheckpointAsync(CancellationToken cancellationToken) => throw Unexpected();

    public bool Signal(StopMode mode)
    {
        StoppedAt ??= Instant.Now(clock);
        Changed?.Invoke();
        return true;
    }

    public void Kill() => Signal(StopMode.Immediate);

    public Task<bool> WaitForExitAsync(Instant deadline, CancellationToken cancellationToken) =>
        Task.FromResult(StoppedAt is not null);

    /// <summary>The deadline that was passed to the first probe.</summary>
    public Instant? FirstProbeDeadline { get; private set; }

    public Task<PostgresReading> ProbeAsync(Instant deadline, CancellationToken cancellationToken)
    {
        FirstProbeDeadline ??= deadline;
        return Task.FromResult(Latest);
    }

    public void RequestProbe() { }

    public void RequestQuery() { }

    public Task<DataDirectory> ReadDirectoryAsync() => Task.FromResult(Latest.Directory);

    /// <summary>Whether applying a configuration never completes.</summary>
    public bool HangsOnApply { get; init; }

    public async Task<ApplyResult> ApplyAsync(ApplyPlan plan, CancellationToken cancellationToken)
    {
        await Task.Delay(HangsOnApply ? Timeout.InfiniteTimeSpan : TimeSpan.Zero, clock, cancellationToken);
        return new ApplyResult(Succeeded: true, Reloaded: false, PendingRestart: [], Detail: "");
    }

    public Task<StepResult> ChangeSlotsAsync(ImmutableArray<SlotChange> changes, CancellationToken cancellationToken) =>
        Task.FromResult(StepResult.Ok(TimeSpan.Zero));

    /// <summary>Always fails, so that a fenced server stays down and the loop's shutdown has nothing to stop.</summary>
    public Task<StartResult> StartAsync(
        StartPlan plan,
        Instant deadline,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => Task.FromResult(new StartResult(StartOutcome.Failed, "stays down"));

    public Task<bool> WaitForNoClientBackendsAsync(Instant deadline, CancellationToken cancellationToken) =>
        Task.FromResult(StoppedAt is not null);

    public Task<bool> WaitForControlStateAsync(
        ImmutableArray<ControlState> states,
        Instant deadline,
        CancellationToken cancellationToken
    ) => throw Unexpected();

    public Task<ShutdownWait> GetShutdownWaitAsync(Instant deadline, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task TerminateHungWalSendersAsync(bool keepLast, CancellationToken cancellationToken) => throw Unexpected();

    public Task<ControlFacts?> ReadControlAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task<StepResult> InitializeAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task<StepResult> CompleteBootstrapAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task<StepResult> PromoteAsync(Timeline next, Instant deadline, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<StepResult> CheckpointAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<StepResult> CreateReplicaAsync(ReplicaCreationPlan plan, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<DivergenceFacts> CollectDivergenceFactsAsync(Upstream leader, CancellationToken cancellationToken) =>
        throw Unexpected();

    /// <summary>
    /// Supplies the results of <see cref="SurveySourceAsync"/>, which queries the source hosts of a standby cluster.
    /// </summary>
    public Func<SourceSurvey>? Survey { get; init; }

    public Task<SourceSurvey> SurveySourceAsync(Upstream source, CancellationToken cancellationToken) =>
        Task.FromResult(Survey?.Invoke() ?? throw Unexpected());

    public Task<StepResult> SaveDivergedWalAsync(
        DivergenceFacts facts,
        bool leaderHasAllCommits,
        CancellationToken cancellationToken
    ) => throw Unexpected();

    public Task<RewindResult?> PrepareRewindAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task<RewindResult> RewindAsync(
        Upstream leader,
        CancellationToken cancellationToken,
        bool leaderHasAllCommits = false
    ) => throw Unexpected();

    public Task<StepResult> DiscardDataDirectoryAsync(
        DiscardReason reason,
        CancellationToken cancellationToken,
        ReplicaCreationPlan? replacement = null
    ) => throw Unexpected();

    public Task<StepResult> SetSyncStandbyNamesAsync(string names, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<LeaderSlots> QueryLeaderSlotsAsync(
        Upstream leader,
        string physicalSlot,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken cancellationToken
    ) => throw Unexpected();

    public Task<SlotWalFetch> FetchSlotWalAsync(Upstream leader, string slot, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<StepResult> CopySlotsAsync(
        Upstream leader,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken cancellationToken
    ) => throw Unexpected();

    public Task<WriteProbeResult> ProbeWritesAsync(Instant deadline) => Task.FromResult<WriteProbeResult>(default);

    public Task<ByteCount?> GetFreeWalSpaceAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task<long> SampleRecoveryActivityAsync() => throw Unexpected();

    public Task<RemoteServerState> QueryRemoteRoleAsync(string connUrl, TimeSpan timeout) =>
        Task.FromResult(RemoteServerState.Standby);

    public Task ResumeWalSenderAsync(int pid) => throw Unexpected();

    public Task<StepResult> ResumeReplayAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task<StepResult> EndReplayDelayAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task<StepResult> TerminateReplayBlockersAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task WakeRecoveryAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task<WalChunk?> ReadWalAsync(WalPosition start, Lsn finalLsn, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<StepResult> AppendWalAsync(WalChunk chunk, CancellationToken cancellationToken) => throw Unexpected();

    public void SetArchiveUse(ArchiveUse use) { }

    public Task RestoreHistoryAsync(OwnTimelines own, CancellationToken cancellationToken) => throw Unexpected();

    public Task<bool> RefreshNameAtSourceAsync(Upstream source, CancellationToken cancellationToken) =>
        Task.FromResult(false);

    public Task<HistoryFile?> ReadHistoryAsync(Timeline timeline, CancellationToken cancellationToken) =>
        throw Unexpected();

    private static NotSupportedException Unexpected() => new("The fake primary does not support this method.");

    public Task<string?> SelectProgramsAsync(Upstream source, CancellationToken cancellationToken) =>
        Task.FromResult<string?>(null);
}
