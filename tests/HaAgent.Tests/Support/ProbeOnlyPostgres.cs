using System.Collections.Immutable;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Tests.Support;

/// <summary>A fake PostgreSQL server that supports only the probe, and can simulate a hang.</summary>
internal sealed class ProbeOnlyPostgres(TimeProvider clock) : IPostgresServer
{
    private int _running;
    private ulong _flushed = 0x4000000;

    public bool IsHung { get; set; }

    public bool IsReplica { get; set; }

    /// <summary>Makes the probe return a reading that predates the request, which a real probe must never do.</summary>
    public bool ReturnsStaleReading { get; set; }
    public int ProbeCount { get; private set; }
    public int MaxConcurrentProbes { get; private set; }

    public PostgresReading Latest => PostgresReading.NotProbed;

    public event Action? Changed
    {
        add { }
        remove { }
    }

    public void RequestProbe() { }

    public async Task<PostgresReading> ProbeAsync(Instant deadline, CancellationToken cancellationToken)
    {
        ProbeCount++;
        MaxConcurrentProbes = Math.Max(MaxConcurrentProbes, Interlocked.Increment(ref _running));
        try
        {
            var requestedAt = Instant.Now(clock);
            if (IsHung)
            {
                await Task.Delay(deadline - requestedAt, clock, cancellationToken);
                return NodeStatusBuilder.Primary(clock).Postgres with { Sql = new SqlReading.Unknown("hangs") };
            }

            await Task.Delay(TimeSpan.FromMilliseconds(1), clock, cancellationToken);
            var reading = (IsReplica ? NodeStatusBuilder.Replica(clock) : NodeStatusBuilder.Primary(clock)).Postgres;
            var sql = (SqlReading.Answered)reading.Sql;
            _flushed += 16;
            return reading with
            {
                Sql = sql with
                {
                    QueriedAt = ReturnsStaleReading ? requestedAt - TimeSpan.FromSeconds(5) : requestedAt,
                    Flushed = new(_flushed),
                },
            };
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    public Task<StepResult> InitializeAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task<StepResult> CompleteBootstrapAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task<StartResult> StartAsync(
        StartPlan plan,
        Instant deadline,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => throw Unexpected();

    public void RequestFastShutdown(Instant deadline) => throw Unexpected();

    public Task<StepResult> ArchiveShutdownCheckpointAsync(CancellationToken cancellationToken) => throw Unexpected();

    public bool Signal(StopMode mode) => throw Unexpected();

    public void Kill() => throw Unexpected();

    public Task<bool> WaitForExitAsync(Instant deadline, CancellationToken cancellationToken) => throw Unexpected();

    public Task<bool> WaitForNoClientBackendsAsync(Instant deadline, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<bool> WaitForControlStateAsync(
        ImmutableArray<ControlState> states,
        Instant deadline,
        CancellationToken cancellationToken
    ) => throw Unexpected();

    public Task<string> DescribeShutdownWaitAsync(Instant deadline, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task TerminateHungWalSendersAsync(bool keepLast, CancellationToken cancellationToken) => throw Unexpected();

    public Task<ControlFacts?> ReadControlAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task<StepResult> PromoteAsync(Timeline next, Instant deadline, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<StepResult> CheckpointAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<StepResult> CreateReplicaAsync(ReplicaCreationPlan plan, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<DivergenceFacts> CollectDivergenceFactsAsync(Upstream leader, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<SourceSurvey> SurveySourceAsync(Upstream source, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<StepResult> SaveDivergedWalAsync(DivergenceFacts facts, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<RewindResult?> PrepareRewindAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task<RewindResult> RewindAsync(Upstream leader, CancellationToken cancellationToken) => throw Unexpected();

    public Task<StepResult> DiscardDataDirectoryAsync(DiscardReason reason, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<ApplyResult> ApplyAsync(ApplyPlan plan, CancellationToken cancellationToken) => throw Unexpected();

    public Task<StepResult> ChangeSlotsAsync(ImmutableArray<SlotChange> changes, CancellationToken cancellationToken) =>
        throw Unexpected();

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

    public Task<RemoteServerState> QueryRemoteRoleAsync(string connUrl, TimeSpan timeout) => throw Unexpected();

    public Task ResumeWalSenderAsync(int pid) => throw Unexpected();

    public Task<StepResult> ResumeReplayAsync(CancellationToken cancellationToken) => throw Unexpected();

    public Task WakeRecoveryAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task<WalChunk?> ReadWalAsync(WalPosition start, Lsn finalLsn, CancellationToken cancellationToken) =>
        throw Unexpected();

    /// <summary>The last chunk that was passed to <see cref="AppendWalAsync"/>.</summary>
    public WalChunk? AppendedChunk { get; private set; }

    public Task<StepResult> AppendWalAsync(WalChunk chunk, CancellationToken cancellationToken)
    {
        AppendedChunk = chunk;
        return Task.FromResult(StepResult.Ok(TimeSpan.Zero));
    }

    public Task<HistoryFile?> ReadHistoryAsync(Timeline timeline, CancellationToken cancellationToken) =>
        throw Unexpected();

    private static NotSupportedException Unexpected() => new("The REST API must only probe PostgreSQL.");
}
