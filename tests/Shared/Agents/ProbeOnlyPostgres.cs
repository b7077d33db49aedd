using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Shared.Agents;

/// <summary>A fake PostgreSQL server that supports only the probe, and can simulate a hang.</summary>
internal sealed class ProbeOnlyPostgres(TimeProvider clock) : IServerWal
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

    public void RequestQuery() { }

    public Task<DataDirectory> ReadDirectoryAsync() => Task.FromResult(Latest.Directory);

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

    public Task<WriteProbeResult> ProbeWritesAsync(Instant deadline) => Task.FromResult<WriteProbeResult>(default);

    public Task<long> SampleRecoveryActivityAsync() => throw Unexpected();

    public Task<RemoteServerState> QueryRemoteRoleAsync(string connUrl, TimeSpan timeout) => throw Unexpected();

    public Task<WalChunk?> ReadWalAsync(WalPosition start, Lsn finalLsn, CancellationToken cancellationToken) =>
        throw Unexpected();

    /// <summary>The last chunk that was passed to <see cref="AppendWalAsync"/>.</summary>
    public WalChunk? AppendedChunk { get; private set; }

    public Task<StepResult> AppendWalAsync(WalChunk chunk, CancellationToken cancellationToken)
    {
        AppendedChunk = chunk;
        return Task.FromResult(StepResult.Ok(TimeSpan.Zero));
    }

    public void SetArchiveUse(ArchiveUse use) { }

    public Task RestoreHistoryAsync(OwnTimelines own, CancellationToken cancellationToken) => throw Unexpected();

    public Task<bool> RefreshNameAtSourceAsync(Upstream source, CancellationToken cancellationToken) =>
        Task.FromResult(false);

    public Task<HistoryFile?> ReadHistoryAsync(Timeline timeline, CancellationToken cancellationToken) =>
        throw Unexpected();

    private static NotSupportedException Unexpected() => new("The REST API must only probe PostgreSQL.");
}
