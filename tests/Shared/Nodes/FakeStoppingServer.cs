using System.Collections.Immutable;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Effects;
using Microsoft.Extensions.Time.Testing;

namespace HaAgent.Shared.Nodes;

/// <summary>A fake server for shutdown tests.</summary>
/// <param name="shutsDownAfter">How long a fast shutdown takes; null if it never finishes.</param>
internal sealed class FakeStoppingServer(TimeSpan? shutsDownAfter) : IServerLifecycle, IServerReplication
{
    private Instant _stopStartedAt = Instant.Never;
    private readonly TaskCompletionSource<bool> _exit = new();
    private bool _hasExited;

    public List<StopMode> Signals { get; } = [];

    /// <summary>
    /// Whether to simulate a standby whose replay PostgreSQL has paused. Such a standby accepts a promotion request,
    /// but never completes the promotion.
    /// </summary>
    public bool IsPausedStandby { get; init; }

    /// <summary>A clock that advances only while a caller waits for the server.</summary>
    public FakeTimeProvider Clock { get; } = new(new DateTimeOffset(Given.Now.Ticks, TimeSpan.Zero));

    public PostgresReading Latest =>
        (IsPausedStandby ? Given.Replica().ReplayPaused() : Given.Primary()).Build().Postgres;

    public event Action? Changed
    {
        add { }
        remove { }
    }

    private Instant Now => Instant.Now(Clock);

    /// <summary>Returns the steps that stop this server, without a <c>before_stop</c> script.</summary>
    public ShutdownSteps CreateSteps(PhaseReporter? setPhase = null, Action<TimeSpan, ShutdownWait>? report = null) =>
        new(
            this,
            new RecordingScripts(),
            new FixedSettings(HaSettings.Default),
            Clock,
            setPhase ?? ((_, _) => { }),
            report ?? ((_, _) => { })
        );

    public void RequestFastShutdown(Instant deadline) => Signal(StopMode.Fast);

    public bool HasTerminatedLaggingWalSenders { get; private set; }

    public bool HasArchivedShutdownCheckpoint { get; private set; }

    public Task<StepResult> ArchiveShutdownCheckpointAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        HasArchivedShutdownCheckpoint = true;
        return Task.FromResult(StepResult.Ok(TimeSpan.Zero));
    }

    public bool Signal(StopMode mode)
    {
        Signals.Add(mode);
        _stopStartedAt = Instant.Min(_stopStartedAt, Now);
        _hasExited |= mode == StopMode.Immediate;
        return true;
    }

    public void Kill() => throw Unexpected();

    public void Exit()
    {
        _hasExited = true;
        _exit.SetResult(true);
    }

    public Task<bool> WaitForExitAsync(Instant deadline, CancellationToken cancellationToken)
    {
        if (deadline == Instant.Never)
        {
            return _exit.Task.WaitAsync(cancellationToken);
        }

        if (!_hasExited)
        {
            AdvanceTo(deadline);
        }

        return Task.FromResult(_hasExited);
    }

    public Task<bool> WaitForControlStateAsync(
        ImmutableArray<ControlState> states,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        var downAt = shutsDownAfter is { } duration ? _stopStartedAt + duration : Instant.Never;
        var until = Instant.Min(downAt, deadline);
        Assert.True(until < Given.Now + TimeSpan.FromDays(1), "the job has waited for more than a day");
        AdvanceTo(until);
        return Task.FromResult(states.Contains(ControlState.ShutDown) && downAt <= Now);
    }

    /// <summary>The successive samples of what the shutdown is waiting for. The last one repeats.</summary>
    public Queue<ShutdownWait> WaitSamples { get; } = new([new(ShutdownStage.Checkpoint)]);

    public Task<ShutdownWait> GetShutdownWaitAsync(Instant deadline, CancellationToken cancellationToken) =>
        Task.FromResult(WaitSamples.Count > 1 ? WaitSamples.Dequeue() : WaitSamples.Peek());

    /// <summary>Whether all hung WAL senders were terminated, including the last one.</summary>
    public bool HasTerminatedWalSenders { get; private set; }

    public Task TerminateHungWalSendersAsync(bool keepLast, CancellationToken cancellationToken)
    {
        HasTerminatedWalSenders |= !keepLast;
        HasTerminatedLaggingWalSenders = true;
        return Task.CompletedTask;
    }

    public Task<ControlFacts?> ReadControlAsync(CancellationToken cancellationToken) =>
        Task.FromResult<ControlFacts?>(
            new(
                Given.SystemId,
                ControlState.ShutDown,
                new(new(1), Given.DefaultLsn),
                Given.DefaultLsn,
                default,
                Given.DefaultLsn,
                false
            )
        );

    public Task<PostgresReading> ProbeAsync(Instant deadline, CancellationToken cancellationToken) =>
        Task.FromResult(Latest);

    public Task<StepResult> CheckpointAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        Task.FromResult(StepResult.Ok(TimeSpan.Zero));

    public void RequestProbe() { }

    public void RequestQuery() { }

    public Task<DataDirectory> ReadDirectoryAsync() => Task.FromResult(Latest.Directory);

    public Task<StartResult> StartAsync(
        StartPlan plan,
        Instant deadline,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => throw Unexpected();

    public Task<bool> WaitForNoClientBackendsAsync(Instant deadline, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<StepResult> PromoteAsync(Timeline next, Instant deadline, CancellationToken cancellationToken) =>
        IsPausedStandby ? Task.FromResult(StepResult.Ok(TimeSpan.Zero)) : throw Unexpected();

    public Task<SourceSurvey> SurveySourceAsync(Upstream source, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<ApplyResult> ApplyAsync(ApplyPlan plan, CancellationToken cancellationToken) => throw Unexpected();

    public Task<StepResult> SetSyncStandbyNamesAsync(string names, CancellationToken cancellationToken) =>
        Task.FromResult(StepResult.Failed("not in effect"));

    public Task<WriteProbeResult> ProbeWritesAsync(Instant deadline) => Task.FromResult<WriteProbeResult>(default);

    public Task<long> SampleRecoveryActivityAsync() => throw Unexpected();

    public Task<RemoteServerState> QueryRemoteRoleAsync(string connUrl, TimeSpan timeout) => throw Unexpected();

    public Task ResumeWalSenderAsync(int pid) => throw Unexpected();

    public Task<StepResult> ResumeReplayAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task<StepResult> EndReplayDelayAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task<StepResult> TerminateReplayBlockersAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task WakeRecoveryAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private void AdvanceTo(Instant instant) => Clock.Advance(Instant.Max(Now, instant) - Now);

    private static NotSupportedException Unexpected() => new("A shutdown job is not expected to call this method.");

    public Task<bool> RefreshNameAtSourceAsync(Upstream source, CancellationToken cancellationToken) =>
        Task.FromResult(false);
}
