using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Loop;

/// <summary>A fake primary that runs until it is signaled.</summary>
internal sealed class RunningPrimary(TimeProvider clock) : IPostgresServer
{
    private static readonly PostgresReading Running = Given.Primary().Build().Postgres;

    /// <summary>When the server was first signaled; null if it is still running.</summary>
    public Instant? EndedAt { get; private set; }

    public PostgresReading Latest => EndedAt is null ? Running : Running with { Process = new ServerProcess.None() };

    public event Action? Changed;

    public bool Signal(StopMode mode)
    {
        EndedAt ??= Instant.Now(clock);
        Changed?.Invoke();
        return true;
    }

    public void Kill() => Signal(StopMode.Immediate);

    public Task<bool> WaitForExitAsync(Instant notAfter, CancellationToken stop) =>
        Task.FromResult(EndedAt is not null);

    /// <summary>The deadline that was passed to the first probe.</summary>
    public Instant? FirstLookEndsBy { get; private set; }

    public Task<PostgresReading> ProbeAsync(Instant notAfter, CancellationToken stop)
    {
        FirstLookEndsBy ??= notAfter;
        return Task.FromResult(Latest);
    }

    public void ProbeSoon() { }

    /// <summary>Whether applying a configuration never completes.</summary>
    public bool HangsOverConfiguration { get; init; }

    public async Task<ApplyResult> ApplyAsync(ApplyPlan plan, CancellationToken stop)
    {
        await Task.Delay(HangsOverConfiguration ? Timeout.InfiniteTimeSpan : TimeSpan.Zero, clock, stop);
        return new ApplyResult(Done: true, Reloaded: false, PendingRestart: [], Detail: "");
    }

    public Task<StepResult> ChangeSlotsAsync(ImmutableArray<SlotChange> changes, CancellationToken stop) =>
        Task.FromResult(StepResult.Ok(TimeSpan.Zero));

    /// <summary>Always fails, so that a fenced server stays down and the loop's shutdown has nothing to stop.</summary>
    public Task<StartResult> StartAsync(StartPlan plan, Instant notAfter, TimeSpan timeout, CancellationToken stop) =>
        Task.FromResult(new StartResult(StartOutcome.Failed, "stays down"));

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    public Task<bool> WaitForNoClientBackendsAsync(Instant notAfter, CancellationToken stop) =>
        Task.FromResult(EndedAt is not null);

    public Task<bool> WaitForControlStateAsync(
        ImmutableArray<ControlState> states,
        Instant notAfter,
        CancellationToken stop
    ) => throw NotAsked();

    public Task<string> WhatKeepsAStopAsync(Instant notAfter, CancellationToken stop) => throw NotAsked();

    public Task EndHungWalSendersAsync(CancellationToken stop) => throw NotAsked();

    public Task<ControlFacts?> ReadControlAsync(CancellationToken stop) => throw NotAsked();

    public Task<StepResult> InitializeAsync(CancellationToken stop) => throw NotAsked();

    public Task<StepResult> FinishInitializeAsync(CancellationToken stop) => throw NotAsked();

    public Task<StepResult> PromoteAsync(Timeline next, Instant notAfter, CancellationToken stop) => throw NotAsked();

    public Task<StepResult> CheckpointAsync(TimeSpan timeout, CancellationToken stop) => throw NotAsked();

    public Task<StepResult> CloneAsync(CopyPlan plan, CancellationToken stop) => throw NotAsked();

    public Task<DivergenceFacts> CompareAsync(Upstream leader, CancellationToken stop) => throw NotAsked();

    /// <summary>Produces each survey of the source of a standby cluster.</summary>
    public Func<SourceSurvey>? Survey { get; init; }

    public Task<SourceSurvey> SurveySourceAsync(Upstream source, CancellationToken stop) =>
        Task.FromResult(Survey?.Invoke() ?? throw NotAsked());

    public Task<StepResult> SaveDivergedWalAsync(DivergenceFacts facts, CancellationToken stop) => throw NotAsked();

    public Task<RewindResult?> PrepareRewindAsync(CancellationToken stop) => throw NotAsked();

    public Task<RewindResult> RewindAsync(Upstream leader, CancellationToken stop) => throw NotAsked();

    public Task<StepResult> DiscardDataDirectoryAsync(DiscardReason reason, CancellationToken stop) => throw NotAsked();

    public Task<StepResult> SetCommitNamesAsync(string names, CancellationToken stop) => throw NotAsked();

    public Task<LeaderSlots> AskSlotsAsync(
        Upstream leader,
        string own,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken stop
    ) => throw NotAsked();

    public Task<SlotWalFetch> FetchSlotWalAsync(Upstream leader, string slot, CancellationToken stop) =>
        throw NotAsked();

    public Task<StepResult> CopySlotsAsync(
        Upstream leader,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken stop
    ) => throw NotAsked();

    public Task<ByteCount?> RoomForWalAsync(CancellationToken stop) => throw NotAsked();

    public Task<StepResult> ResumeReplayAsync(CancellationToken stop) => throw NotAsked();

    public Task<HistoryFile?> ReadHistoryAsync(Timeline timeline, CancellationToken stop) => throw NotAsked();

    private static NotSupportedException NotAsked() => new("The fake primary does not support this method.");
}
