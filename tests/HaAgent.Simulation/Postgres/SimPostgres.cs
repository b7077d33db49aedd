using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Postgres;

/// <summary>
/// Implements <see cref="IPostgresServer"/> for one agent process on top of a simulated server. It mirrors the behavior
/// and the timing of the real adapter.
/// </summary>
internal sealed class SimPostgres : IPostgresServer
{
    private static readonly TimeSpan CommandWithin = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ApplyWithin = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan NamesWithin = TimeSpan.FromSeconds(2);

    private readonly AgentSide _side;
    private readonly SimBoard _board = new();
    private readonly SimObserver _observer;
    private readonly SqlWork _sql;
    private readonly SimStart _start;
    private readonly SimCreation _creation;
    private readonly SimRejoin _rejoin;

    /// <summary>
    /// Kills the commands that a previous agent left running, adopts a running server, and takes the first reading.
    /// </summary>
    public SimPostgres(SimServer server, SimProcess agent, TimeProvider clock)
    {
        if (server.Tool is { Process.Name: not Rewinding.SingleUser } orphan)
        {
            server.Write($"{orphan.Process.Name}, left by a previous agent, is killed");
            server.World.Count("orphaned tool killed");
            server.EndTools();
        }

        _side = new(server, agent, clock);
        _observer = new(_side, _board);
        _sql = new(_side);
        _start = new(_side, _observer, _sql);
        _creation = new(_side, _sql);
        _rejoin = new(_side, _board, _sql, _creation);
        _observer.LookAtFirst();
    }

    public PostgresReading Latest => _board.Latest;

    public event Action? Changed
    {
        add => _board.Changed += value;
        remove => _board.Changed -= value;
    }

    /// <summary>
    /// A test hook that runs between the final deadline check and an action that can make the server writable. It
    /// receives the name of the action.
    /// </summary>
    /// <remarks>
    /// If the hook freezes the agent, the action happens after the thaw. If it kills the agent, the action never
    /// happens.
    /// </remarks>
    public Action<string>? BeforeEffect
    {
        get => _start.BeforeEffect;
        set => _start.BeforeEffect = value;
    }

    public void ProbeSoon() => _observer.LookSoon();

    public Task<PostgresReading> ProbeAsync(Instant notAfter, CancellationToken stop) =>
        _observer.AnswerAsync(notAfter, stop);

    public Task<StepResult> InitializeAsync(CancellationToken stop) => StepAsync(() => _creation.InitializeAsync(stop));

    public Task<StepResult> FinishInitializeAsync(CancellationToken stop) =>
        StepAsync(() => _creation.FinishInitializeAsync(stop));

    public Task<StartResult> StartAsync(StartPlan plan, Instant notAfter, TimeSpan timeout, CancellationToken stop) =>
        SeenAsync(_start.RunAsync(plan, notAfter, timeout, stop));

    public bool Signal(StopMode mode) => _side.Process is ServerProcess.Running && _side.Server.Signal(mode, "agent");

    public void Kill()
    {
        _side.CountKill();
        _side.Server.KillEverything();
    }

    public Task<bool> WaitForExitAsync(Instant notAfter, CancellationToken stop) =>
        _side.UntilAsync(() => _side.Process is ServerProcess.Running ? null : true, notAfter, stop);

    public async Task<bool> WaitForNoClientBackendsAsync(Instant notAfter, CancellationToken stop)
    {
        await _side.Hop().ConfigureAwait(false);
        return await _side
            .UntilAsync(() => _side.Server.HasClientBackends ? null : true, notAfter, stop)
            .ConfigureAwait(false);
    }

    public async Task<bool> WaitForControlStateAsync(
        ImmutableArray<ControlState> states,
        Instant notAfter,
        CancellationToken stop
    )
    {
        await _side.Hop().ConfigureAwait(false);
        return await _side.UntilAsync(Look, notAfter, stop).ConfigureAwait(false);

        bool? Look()
        {
            if (_side.Server.Faults.DiskHangs)
            {
                return null;
            }

            var directory = _side.Directory;
            if (directory.Content == DirectoryContent.Initialized && states.Contains(directory.State))
            {
                return true;
            }

            return _side.Process is ServerProcess.Running ? null : false;
        }
    }

    /// <remarks>
    /// This does nothing, because a simulated shutdown waits for standbys only after the shutdown checkpoint.
    /// </remarks>
    public async Task EndHungWalSendersAsync(CancellationToken stop) => await _side.Hop().ConfigureAwait(false);

    public async Task<string> WhatKeepsAStopAsync(Instant notAfter, CancellationToken stop)
    {
        await _side.Hop().ConfigureAwait(false);
        if (_side.Server.Faults.DiskHangs)
        {
            await _side
                .UntilAsync(() => _side.Server.Faults.DiskHangs ? null : true, notAfter, stop)
                .ConfigureAwait(false);
        }

        return _side.Server.Faults.DiskHangs
            ? "the disk of the data directory, which does not respond"
            : _side.Held?.Stop.WaitsFor ?? "the remaining processes to exit";
    }

    public async Task<ControlFacts?> ReadControlAsync(CancellationToken stop)
    {
        await _side.Hop().ConfigureAwait(false);
        return await _rejoin.ReadControlAsync().ConfigureAwait(false);
    }

    public Task<StepResult> PromoteAsync(Timeline next, Instant notAfter, CancellationToken stop) =>
        StepAsync(() => SignalPromotionAsync(next, notAfter, stop));

    private async Task<string?> SignalPromotionAsync(Timeline next, Instant notAfter, CancellationToken stop)
    {
        const string TooLate = "the deadline for the promotion had passed";
        var server = _side.Server;
        if (_side.Process is not ServerProcess.Running)
        {
            return "PostgreSQL is not running";
        }

        await _side.Disk().ConfigureAwait(false);
        if (_side.Directory.State != ControlState.InArchiveRecovery)
        {
            return $"the server is not a standby: its cluster state is {_side.Directory.State}";
        }

        _side.Directory.PassedOver = new Timeline(Math.Max(next.Value, 1) - 1);
        stop.ThrowIfCancellationRequested();
        var kills = _side.Kills;
        if (_side.HasPassed(notAfter))
        {
            return TooLate;
        }

        BeforeEffect?.Invoke("promote");
        await _side.Here().ConfigureAwait(false);
        server.WritePromoteFile("agent");
        if (_side.HasPassed(notAfter) || _side.Kills != kills)
        {
            _side.Directory.HasPromoteFile = false;
            return TooLate;
        }

        BeforeEffect?.Invoke("signal the promotion");
        await _side.Here().ConfigureAwait(false);
        return server.SignalPromotion() ? null : "the server exited";
    }

    public Task<StepResult> CheckpointAsync(TimeSpan timeout, CancellationToken stop) =>
        StepAsync(() => _sql.LocalAsync(timeout, (run, done) => run.Checkpoint(done), stop));

    public Task<StepResult> CloneAsync(CopyPlan plan, CancellationToken stop) =>
        StepAsync(() =>
            plan.Source is { } source
                ? _creation.CloneAsync(source, stop)
                : throw new NotSupportedException("Simulated clusters can clone only from a running server.")
        );

    public Task<DivergenceFacts> CompareAsync(Upstream leader, CancellationToken stop) =>
        _rejoin.CompareAsync(leader, stop);

    public Task<SourceSurvey> SurveySourceAsync(Upstream source, CancellationToken stop) =>
        throw new NotSupportedException("Standby clusters are not simulated.");

    /// <remarks>Simulated nodes behave as with <c>haagent.diverged_wal.max_size: 0</c>.</remarks>
    public Task<StepResult> SaveDivergedWalAsync(DivergenceFacts facts, CancellationToken stop) =>
        Task.FromResult(StepResult.Ok(TimeSpan.Zero));

    public Task<RewindResult?> PrepareRewindAsync(CancellationToken stop) =>
        SeenAsync(_rejoin.PrepareRewindAsync(stop));

    /// <remarks>
    /// As in the real adapter, the reading of a partially rewound directory is replaced before the job completes.
    /// </remarks>
    public async Task<RewindResult> RewindAsync(Upstream leader, CancellationToken stop)
    {
        var result = await SeenAsync(_rejoin.RewindAsync(leader, stop)).ConfigureAwait(false);
        await _observer.LookAtDiskAsync().ConfigureAwait(false);
        return result;
    }

    public Task<StepResult> DiscardDataDirectoryAsync(DiscardReason reason, CancellationToken stop) =>
        StepAsync(() => _creation.DiscardAsync(reason));

    public Task<ApplyResult> ApplyAsync(ApplyPlan plan, CancellationToken stop) => SeenAsync(ApplyNowAsync(plan, stop));

    public Task<StepResult> SetCommitNamesAsync(string names, CancellationToken stop) =>
        StepAsync(async () =>
        {
            await _side.Disk().ConfigureAwait(false);
            if (_side.Server.Faults.DiskIsFull)
            {
                return "No space left on device";
            }

            _side.Server.SetCommitNames(names);
            var until = _side.Now + NamesWithin;
            while (_side.Process is ServerProcess.Running && _side.Now < until)
            {
                if (
                    (await _observer.AnswerAsync(until, stop).ConfigureAwait(false)).Sql is SqlReading.Answered answered
                    && answered.SynchronousStandbyNames == names
                )
                {
                    return null;
                }

                await _side.Milliseconds(5, 8).ConfigureAwait(false);
            }

            return "the new synchronous_standby_names is not in effect";
        });

    public Task<StepResult> ChangeSlotsAsync(ImmutableArray<SlotChange> changes, CancellationToken stop) =>
        StepAsync(async () =>
        {
            var problems = "";
            var failed = await _sql.LocalAsync(
                    CommandWithin,
                    (run, done) =>
                    {
                        foreach (var change in changes)
                        {
                            problems += run.Senders.Change(change) is { } problem ? $"{change.Name}: {problem}; " : "";
                        }

                        done();
                    },
                    stop
                )
                .ConfigureAwait(false);
            return failed ?? (problems.Length > 0 ? problems : null);
        });

    public Task<LeaderSlots> AskSlotsAsync(
        Upstream leader,
        string own,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken stop
    ) => _rejoin.AskSlotsAsync(leader, own, slots, stop);

    public Task<SlotWalFetch> FetchSlotWalAsync(Upstream leader, string slot, CancellationToken stop) =>
        _rejoin.FetchSlotWalAsync(leader, slot, stop);

    public Task<StepResult> CopySlotsAsync(
        Upstream leader,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken stop
    ) => StepAsync(() => _rejoin.CopySlotsAsync(leader, slots, stop));

    /// <remarks>Free space is not simulated. A full disk is injected as a separate fault.</remarks>
    public Task<ByteCount?> RoomForWalAsync(CancellationToken stop) => Task.FromResult<ByteCount?>(null);

    public Task<StepResult> ResumeReplayAsync(CancellationToken stop) =>
        StepAsync(() =>
            _sql.LocalAsync(
                CommandWithin,
                (run, done) =>
                {
                    run.Receiver.Resume();
                    done();
                },
                stop
            )
        );

    public Task<HistoryFile?> ReadHistoryAsync(Timeline timeline, CancellationToken stop) =>
        _rejoin.ReadHistoryAsync(timeline);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private async Task<ApplyResult> ApplyNowAsync(ApplyPlan plan, CancellationToken stop)
    {
        await _side.Hop().ConfigureAwait(false);
        await _side.Disk().ConfigureAwait(false);
        if (_side.Server.Faults.DiskIsFull)
        {
            return new ApplyResult(Done: false, Reloaded: false, [], "No space left on device");
        }

        var changed = SimStart.WriteFiles(_side.Server, plan.IsPrimary, plan.Follow);
        _side.Directory.HasStandbySignal |= !plan.IsPrimary;
        if (_side.Process is not ServerProcess.Running)
        {
            return new ApplyResult(Done: true, Reloaded: false, [], "");
        }

        var owed = changed || plan.Force;
        try
        {
            var problem = plan.Starting
                ? null
                : await _sql.LocalAsync(ApplyWithin, (_, done) => done(), stop).ConfigureAwait(false);
            if (problem is not null)
            {
                return new ApplyResult(Done: false, Reloaded: false, [], problem);
            }

            if (!owed)
            {
                return new ApplyResult(Done: true, Reloaded: false, [], "");
            }

            owed = false;
            _side.Server.Reload(changed);
            await _side.Milliseconds(5, 40).ConfigureAwait(false);
            return new ApplyResult(Done: true, Reloaded: true, [], "");
        }
        finally
        {
            if (owed)
            {
                _side.Server.Reload(changed); // Reload now, because the next call will find the files unchanged.
            }
        }
    }

    /// <summary>Runs a step off the event loop, measures its duration, and polls the server afterwards.</summary>
    /// <param name="body">Returns an error message, or null on success.</param>
    private async Task<StepResult> StepAsync(Func<Task<string?>> body)
    {
        await _side.Hop().ConfigureAwait(false);
        var began = _side.Now;
        try
        {
            var problem = await body().ConfigureAwait(false);
            var took = _side.Now - began;
            return problem is null ? StepResult.Ok(took) : StepResult.Failed(problem, took);
        }
        finally
        {
            _observer.LookAgain();
        }
    }

    private async Task<T> SeenAsync<T>(Task<T> job)
    {
        try
        {
            return await job.ConfigureAwait(false);
        }
        finally
        {
            _observer.LookAgain();
        }
    }
}
