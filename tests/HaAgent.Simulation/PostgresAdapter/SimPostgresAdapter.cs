using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.PostgresAdapter;

/// <summary>
/// Implements <see cref="IPostgresServer"/> for one agent process on top of a simulated server. This class mirrors the
/// behavior and the timing of the real adapter.
/// </summary>
internal sealed class SimPostgresAdapter : IPostgresServer
{
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(10);

    private readonly SimAdapterContext _context;
    private readonly SimReadingCache _cache = new();
    private readonly SimServerMonitor _monitor;
    private readonly SimSqlRunner _sql;
    private readonly SimServerStarter _starter;
    private readonly SimDataDirectoryJobs _directoryJobs;
    private readonly SimServerStopper _stopper;
    private readonly SimPromoter _promoter;
    private readonly SimWriteProbe _writeProbe;
    private readonly SimConfigurationWriter _configuration;
    private readonly SimTimelineReader _timelines;
    private readonly SimRewindJobs _rewindJobs;
    private readonly SimLogicalSlotJobs _slotJobs;
    private readonly SimWalTransfer _walTransfer;

    /// <summary>
    /// Kills the commands that a previous agent left running, adopts a running server, and takes the first reading.
    /// </summary>
    public SimPostgresAdapter(SimPostgresServer server, SimProcess agent, TimeProvider clock)
    {
        if (server.Tool is { Process.Name: not SimPgRewind.SingleUserProcessName } orphan)
        {
            server.Log($"{orphan.Process.Name}, left by a previous agent, is killed");
            server.World.Count("orphaned tool killed");
            server.KillTools();
        }

        _context = new(server, agent, clock);
        _monitor = new(_context, _cache);
        _sql = new(_context);
        _starter = new(_context, _monitor, _sql);
        _directoryJobs = new(_context, _sql);
        _stopper = new(_context, _cache);
        _promoter = new(_context, _starter);
        _writeProbe = new(_context);
        _configuration = new(_context, _monitor, _sql);
        _timelines = new(_context, _cache, _sql);
        _rewindJobs = new(_context, _cache, _sql, _directoryJobs, _timelines);
        _slotJobs = new(_context, _sql);
        _walTransfer = new(_context);
        _monitor.PollAtStartup();
    }

    public PostgresReading Latest => _cache.Latest;

    public event Action? Changed
    {
        add => _cache.Changed += value;
        remove => _cache.Changed -= value;
    }

    /// <summary>
    /// A test hook that runs between the final deadline check and an action that can make the server writable. The hook
    /// receives the name of the action.
    /// </summary>
    /// <remarks>
    /// If the hook freezes the agent, the action happens after the thaw. If the hook kills the agent, the action never
    /// happens.
    /// </remarks>
    public Action<string>? BeforeEffect
    {
        get => _starter.BeforeEffect;
        set => _starter.BeforeEffect = value;
    }

    public void RequestProbe() => _monitor.RequestPoll();

    public void RequestQuery() => _monitor.RequestPoll(isQueryOnly: true);

    public async Task<DataDirectory> ReadDirectoryAsync()
    {
        await _monitor.PollNowAsync();
        return Latest.Directory;
    }

    public Task<PostgresReading> ProbeAsync(Instant deadline, CancellationToken cancellationToken) =>
        _monitor.QueryAsync(deadline, cancellationToken);

    public Task<WriteProbeResult> ProbeWritesAsync(Instant deadline) => _writeProbe.RunAsync(deadline);

    public Task<StepResult> InitializeAsync(CancellationToken cancellationToken) =>
        RunStepAsync(() => _directoryJobs.InitializeAsync(cancellationToken));

    public Task<StepResult> CompleteBootstrapAsync(CancellationToken cancellationToken) =>
        RunStepAsync(() => _directoryJobs.FinishInitializeAsync(cancellationToken));

    public Task<StartResult> StartAsync(
        StartPlan plan,
        Instant deadline,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => AwaitThenPollAsync(_starter.StartAsync(plan, deadline, timeout, cancellationToken));

    public void RequestFastShutdown(Instant deadline) => Signal(StopMode.Fast);

    public Task<StepResult> ArchiveShutdownCheckpointAsync(CancellationToken cancellationToken) =>
        throw new NotSupportedException("Standby clusters are not simulated.");

    public bool Signal(StopMode mode) => _stopper.Signal(mode);

    public void Kill() => _stopper.Kill();

    public Task<bool> WaitForExitAsync(Instant deadline, CancellationToken cancellationToken) =>
        _stopper.WaitForExitAsync(deadline, cancellationToken);

    public Task<bool> WaitForNoClientBackendsAsync(Instant deadline, CancellationToken cancellationToken) =>
        _stopper.WaitForNoClientBackendsAsync(deadline, cancellationToken);

    public Task<bool> WaitForControlStateAsync(
        ImmutableArray<ControlState> states,
        Instant deadline,
        CancellationToken cancellationToken
    ) => _stopper.WaitForControlStateAsync(states, deadline, cancellationToken);

    public Task TerminateHungWalSendersAsync(bool keepLast, CancellationToken cancellationToken) =>
        _stopper.TerminateHungWalSendersAsync(keepLast, cancellationToken);

    public Task<ShutdownWait> GetShutdownWaitAsync(Instant deadline, CancellationToken cancellationToken) =>
        _stopper.GetShutdownWaitAsync(deadline, cancellationToken);

    public async Task<ControlFacts?> ReadControlAsync(CancellationToken cancellationToken)
    {
        await _context.SwitchToThreadPoolAsync().ConfigureAwait(false);
        return await _timelines.ReadControlAsync().ConfigureAwait(false);
    }

    public Task<StepResult> PromoteAsync(Timeline next, Instant deadline, CancellationToken cancellationToken) =>
        RunStepAsync(() => _promoter.PromoteAsync(next, deadline, cancellationToken));

    public async Task<long> SampleRecoveryActivityAsync()
    {
        await _context.SwitchToThreadPoolAsync().ConfigureAwait(false);
        return _context.MonitoredInstance is { Startup.IsWorking: true } ? _context.Now.Ticks : 0;
    }

    public async Task ResumeWalSenderAsync(int pid)
    {
        await _context.SwitchToThreadPoolAsync().ConfigureAwait(false);
        _context.MonitoredInstance?.Senders.Streams.FirstOrDefault(stream => stream.Pid == pid)?.Continue();
    }

    public Task<StepResult> CheckpointAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        RunStepAsync(() =>
            _sql.RunLocalAsync(timeout, (instance, done) => instance.Checkpoint(done), cancellationToken)
        );

    public Task<StepResult> CreateReplicaAsync(ReplicaCreationPlan plan, CancellationToken cancellationToken) =>
        RunStepAsync(() =>
            plan.Source is { } source
                ? _directoryJobs.CloneAsync(source, cancellationToken)
                : throw new NotSupportedException("Simulated clusters can clone only from a running server.")
        );

    public Task<DivergenceFacts> CollectDivergenceFactsAsync(Upstream leader, CancellationToken cancellationToken) =>
        _timelines.CollectDivergenceFactsAsync(leader, cancellationToken);

    public Task<SourceSurvey> SurveySourceAsync(Upstream source, CancellationToken cancellationToken) =>
        throw new NotSupportedException("Standby clusters are not simulated.");

    public async Task<RemoteServerState> QueryRemoteRoleAsync(string connUrl, TimeSpan timeout)
    {
        var systemIdentifier = (Latest.Directory as DataDirectory.Initialized)?.SystemIdentifier;
        var state = RemoteServerState.Unreachable;
        var problem = await _sql.RunRemoteAsync(
                connUrl,
                timeout,
                instance =>
                {
                    var role = instance.IsInRecovery ? RemoteServerState.Standby : RemoteServerState.Primary;
                    var isSameCluster = instance.Server.Directory.SystemIdentifier == systemIdentifier;
                    state = isSameCluster ? role : RemoteServerState.Rejected;
                },
                CancellationToken.None
            )
            .ConfigureAwait(false);
        if (problem == SimSqlRunner.ConnectionRefused)
        {
            return RemoteServerState.Stopped;
        }

        return SimSqlRunner.IsServerError(problem) ? RemoteServerState.Rejected : state;
    }

    /// <remarks>Simulated nodes behave as with <c>haagent.diverged_wal.max_size: 0</c>.</remarks>
    public Task<StepResult> SaveDivergedWalAsync(
        DivergenceFacts facts,
        bool leaderHasAllCommits,
        CancellationToken cancellationToken
    ) => Task.FromResult(StepResult.Ok(TimeSpan.Zero));

    public Task<RewindResult?> PrepareRewindAsync(CancellationToken cancellationToken) =>
        AwaitThenPollAsync(_rewindJobs.PrepareRewindAsync(cancellationToken));

    /// <remarks>
    /// As in the real adapter, the directory is polled before the job completes. Otherwise the latest reading could
    /// still show the directory as partially rewound.
    /// </remarks>
    public async Task<RewindResult> RewindAsync(
        Upstream leader,
        CancellationToken cancellationToken,
        bool leaderHasAllCommits = false
    )
    {
        var result = await AwaitThenPollAsync(_rewindJobs.RewindAsync(leader, cancellationToken)).ConfigureAwait(false);
        await _monitor.PollDirectoryAsync().ConfigureAwait(false);
        return result;
    }

    public Task<string?> SelectProgramsAsync(Upstream source, CancellationToken cancellationToken) =>
        Task.FromResult<string?>(null);

    public Task<StepResult> DiscardDataDirectoryAsync(
        DiscardReason reason,
        CancellationToken cancellationToken,
        ReplicaCreationPlan? replacement = null
    ) =>
        RunStepAsync(() =>
            _rewindJobs.SaveUnarchivedWal() is { } problem
                ? Task.FromResult<ErrorMessage?>(problem)
                : _directoryJobs.DiscardAsync(reason)
        );

    public Task<ApplyResult> ApplyAsync(ApplyPlan plan, CancellationToken cancellationToken) =>
        AwaitThenPollAsync(_configuration.ApplyAsync(plan, cancellationToken));

    public Task<StepResult> SetSyncStandbyNamesAsync(string names, CancellationToken cancellationToken) =>
        RunStepAsync(() => _configuration.SetSyncStandbyNamesAsync(names, cancellationToken));

    public Task<StepResult> ChangeSlotsAsync(ImmutableArray<SlotChange> changes, CancellationToken cancellationToken) =>
        RunStepAsync(async () =>
        {
            var problems = "";
            var failed = await _sql.RunLocalAsync(
                    CommandTimeout,
                    (instance, done) =>
                    {
                        foreach (var change in changes)
                        {
                            problems += instance.Senders.ApplySlotChange(change) is { } problem
                                ? $"{change.Name}: {problem}; "
                                : "";
                        }

                        done();
                    },
                    cancellationToken
                )
                .ConfigureAwait(false);
            return failed ?? (problems.Length > 0 ? problems : null);
        });

    public Task<LeaderSlots> QueryLeaderSlotsAsync(
        Upstream leader,
        string physicalSlot,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken cancellationToken
    ) => _slotJobs.QueryLeaderSlotsAsync(leader, physicalSlot, slots, cancellationToken);

    public Task<SlotWalFetch> FetchSlotWalAsync(Upstream leader, string slot, CancellationToken cancellationToken) =>
        _slotJobs.FetchSlotWalAsync(leader, slot, cancellationToken);

    public Task<StepResult> CopySlotsAsync(
        Upstream leader,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken cancellationToken
    ) => RunStepAsync(() => _slotJobs.CopySlotsAsync(leader, slots, cancellationToken));

    /// <remarks>Free space is not simulated. A full disk is injected as a separate fault.</remarks>
    public Task<ByteCount?> GetFreeWalSpaceAsync(CancellationToken cancellationToken) =>
        Task.FromResult<ByteCount?>(null);

    public Task<StepResult> ResumeReplayAsync(CancellationToken cancellationToken) =>
        RunStepAsync(() =>
            _sql.RunLocalAsync(
                CommandTimeout,
                (instance, done) =>
                {
                    instance.Receiver.Resume();
                    done();
                },
                cancellationToken
            )
        );

    public Task<StepResult> TerminateReplayBlockersAsync(CancellationToken cancellationToken) =>
        ResumeReplayAsync(cancellationToken);

    public Task<StepResult> EndReplayDelayAsync(CancellationToken cancellationToken)
    {
        _context.MonitoredInstance?.Receiver.UnblockReplay();
        return ResumeReplayAsync(cancellationToken);
    }

    public async Task WakeRecoveryAsync(CancellationToken cancellationToken)
    {
        await _context.SwitchToThreadPoolAsync().ConfigureAwait(false);
        _context.MonitoredInstance?.Receiver.WakeUp();
    }

    public Task<WalChunk?> ReadWalAsync(WalPosition start, Lsn finalLsn, CancellationToken cancellationToken) =>
        _walTransfer.ReadAsync(start, finalLsn);

    public Task<StepResult> AppendWalAsync(WalChunk chunk, CancellationToken cancellationToken) =>
        RunStepAsync(() => _walTransfer.AppendAsync(chunk));

    public Task<bool> RefreshNameAtSourceAsync(Upstream source, CancellationToken cancellationToken) =>
        Task.FromResult(false);

    public void SetArchiveUse(ArchiveUse use) =>
        _context.MonitoredInstance?.Startup.MaySkipArchive = use == ArchiveUse.OptionalForPromotion;

    public async Task RestoreHistoryAsync(OwnTimelines own, CancellationToken cancellationToken)
    {
        await _context.SwitchToThreadPoolAsync().ConfigureAwait(false);
        _context.Server.Environment.Archive?.RestoreHistory(_context.Directory, own);
    }

    public Task<HistoryFile?> ReadHistoryAsync(Timeline timeline, CancellationToken cancellationToken) =>
        _timelines.ReadHistoryAsync(timeline);

    /// <summary>Runs a step off the event loop, measures its duration, and polls the server afterwards.</summary>
    private async Task<StepResult> RunStepAsync(Func<Task<ErrorMessage?>> body)
    {
        await _context.SwitchToThreadPoolAsync().ConfigureAwait(false);
        var startedAt = _context.Now;
        try
        {
            var problem = await body().ConfigureAwait(false);
            var elapsed = _context.Now - startedAt;
            return problem is null ? StepResult.Ok(elapsed) : StepResult.Failed(problem.Text, elapsed);
        }
        finally
        {
            _monitor.RequestFreshPoll();
        }
    }

    private async Task<T> AwaitThenPollAsync<T>(Task<T> job)
    {
        try
        {
            return await job.ConfigureAwait(false);
        }
        finally
        {
            _monitor.RequestFreshPoll();
        }
    }
}
