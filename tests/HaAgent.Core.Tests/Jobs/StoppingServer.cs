using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Jobs;

/// <summary>
/// A fake server for shutdown tests. It is also a clock, which advances only while a caller waits for the server.
/// </summary>
/// <param name="shutsDownAfter">How long a fast shutdown takes; null if it never finishes.</param>
internal sealed class StoppingServer(TimeSpan? shutsDownAfter) : TimeProvider, IPostgresServer
{
    private Instant _now = Given.Now;
    private Instant _stopBegan = Instant.Never;
    private readonly TaskCompletionSource<bool> _exit = new();
    private bool _ended;

    public List<StopMode> Signals { get; } = [];

    /// <summary>
    /// Simulates a standby whose replay PostgreSQL has paused. It accepts a promotion, but never completes it.
    /// </summary>
    public bool IsHaltedStandby { get; init; }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public PostgresReading Latest =>
        (IsHaltedStandby ? Given.Replica().ReplayPaused() : Given.Primary()).Build().Postgres;

    public event Action? Changed
    {
        add { }
        remove { }
    }

    public override long GetTimestamp() => _now.Ticks;

    public bool Signal(StopMode mode)
    {
        Signals.Add(mode);
        _stopBegan = Instant.Min(_stopBegan, _now);
        _ended |= mode == StopMode.Immediate;
        return true;
    }

    public void Kill() => throw NotAsked();

    public void EndByItself()
    {
        _ended = true;
        _exit.SetResult(true);
    }

    public Task<bool> WaitForExitAsync(Instant notAfter, CancellationToken stop)
    {
        if (notAfter == Instant.Never)
        {
            return _exit.Task.WaitAsync(stop);
        }

        _now = _ended ? _now : Instant.Max(_now, notAfter);
        return Task.FromResult(_ended);
    }

    public Task<bool> WaitForControlStateAsync(
        ImmutableArray<ControlState> states,
        Instant notAfter,
        CancellationToken stop
    )
    {
        var downAt = shutsDownAfter is { } takes ? _stopBegan + takes : Instant.Never;
        _now = Instant.Max(_now, Instant.Min(downAt, notAfter));
        Assert.True(_now < Given.Now + TimeSpan.FromDays(1), "the job has waited for more than a day");
        return Task.FromResult(states.Contains(ControlState.ShutDown) && downAt <= _now);
    }

    /// <summary>The successive descriptions of what the shutdown is waiting for. The last one repeats.</summary>
    public Queue<string> WaitsFor { get; } = new(["the shutdown checkpoint"]);

    public Task<string> WhatKeepsAStopAsync(Instant notAfter, CancellationToken stop) =>
        Task.FromResult(WaitsFor.Count > 1 ? WaitsFor.Dequeue() : WaitsFor.Peek());

    /// <summary>Whether the hung WAL senders were terminated.</summary>
    public bool GaveUpOnReplicas { get; private set; }

    public Task EndHungWalSendersAsync(CancellationToken stop)
    {
        GaveUpOnReplicas = true;
        return Task.CompletedTask;
    }

    public Task<ControlFacts?> ReadControlAsync(CancellationToken stop) =>
        Task.FromResult<ControlFacts?>(
            new(Given.SystemId, ControlState.ShutDown, new(new(1), Given.Here), Given.Here, default, Given.Here, false)
        );

    public Task<PostgresReading> ProbeAsync(Instant notAfter, CancellationToken stop) => Task.FromResult(Latest);

    public Task<StepResult> CheckpointAsync(TimeSpan timeout, CancellationToken stop) =>
        Task.FromResult(StepResult.Ok(TimeSpan.Zero));

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    public void ProbeSoon() { }

    public Task<StepResult> InitializeAsync(CancellationToken stop) => throw NotAsked();

    public Task<StepResult> FinishInitializeAsync(CancellationToken stop) => throw NotAsked();

    public Task<StartResult> StartAsync(StartPlan plan, Instant notAfter, TimeSpan timeout, CancellationToken stop) =>
        throw NotAsked();

    public Task<bool> WaitForNoClientBackendsAsync(Instant notAfter, CancellationToken stop) => throw NotAsked();

    public Task<StepResult> PromoteAsync(Timeline next, Instant notAfter, CancellationToken stop) =>
        IsHaltedStandby ? Task.FromResult(StepResult.Ok(TimeSpan.Zero)) : throw NotAsked();

    public Task<StepResult> CloneAsync(CopyPlan plan, CancellationToken stop) => throw NotAsked();

    public Task<DivergenceFacts> CompareAsync(Upstream leader, CancellationToken stop) => throw NotAsked();

    public Task<SourceSurvey> SurveySourceAsync(Upstream source, CancellationToken stop) => throw NotAsked();

    public Task<StepResult> SaveDivergedWalAsync(DivergenceFacts facts, CancellationToken stop) => throw NotAsked();

    public Task<RewindResult?> PrepareRewindAsync(CancellationToken stop) => throw NotAsked();

    public Task<RewindResult> RewindAsync(Upstream leader, CancellationToken stop) => throw NotAsked();

    public Task<StepResult> DiscardDataDirectoryAsync(DiscardReason reason, CancellationToken stop) => throw NotAsked();

    public Task<ApplyResult> ApplyAsync(ApplyPlan plan, CancellationToken stop) => throw NotAsked();

    public Task<StepResult> ChangeSlotsAsync(ImmutableArray<SlotChange> changes, CancellationToken stop) =>
        throw NotAsked();

    public Task<StepResult> SetCommitNamesAsync(string names, CancellationToken stop) =>
        Task.FromResult(StepResult.Failed("not in effect"));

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

    private static NotSupportedException NotAsked() => new("A shutdown job is not expected to call this method.");
}
