using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Shared.Agents;

/// <summary>An in-memory DCS with only the operations that the REST API uses.</summary>
internal sealed class RestFakeDcs : IDcs
{
    private readonly Lock _lock = new();
    private ClusterState _cluster = ClusterState.Empty;
    private long _version = 100;

    public bool IsUnreachable { get; set; }

    /// <summary>Makes writes fail as if another client had changed the key first.</summary>
    public bool HasWriteConflict { get; set; }

    /// <summary>Makes the outcome of writes unknown.</summary>
    public bool TimesOutWrites { get; set; }
    public List<(DcsRecord Record, string Value, DcsVersion? Expected)> Writes { get; } = [];

    public ClusterState Cluster
    {
        get
        {
            lock (_lock)
            {
                return _cluster;
            }
        }
        set
        {
            lock (_lock)
            {
                _cluster = value;
            }
        }
    }

    public DcsReading Latest =>
        IsUnreachable
            ? new DcsReading.Unavailable(DcsFailure.TimedOut)
            : new DcsReading.Available(Cluster, Instant.Zero);

    public event Action<DcsChange>? Changed;

    public LeaseTerms LeaseTerms => LeaseTerms.Exact;

    public void SetConfig(string json) => Cluster = Cluster with { Config = new(json, new(++_version)) };

    /// <summary><see cref="ReadAsync"/> waits for this task, which simulates a slow first read.</summary>
    public Task Available { get; init; } = Task.CompletedTask;

    public async Task<DcsReading> ReadAsync(Instant deadline, CancellationToken cancellationToken)
    {
        await Available.WaitAsync(cancellationToken);
        return Latest;
    }

    public Task<DcsReading> ReadFreshAsync(Instant deadline, CancellationToken cancellationToken) =>
        Task.FromResult(Latest);

    public Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string? value,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(value);
        lock (_lock)
        {
            if (TimesOutWrites)
            {
                return Task.FromResult(WriteOutcome.Unknown);
            }

            var current = record switch
            {
                DcsRecord.Config => _cluster.Config?.Version ?? DcsVersion.Absent,
                DcsRecord.Timelines => _cluster.Timelines.Version,
                _ => _cluster.Failover.Version,
            };
            if (HasWriteConflict || (expected is { } version && version != current))
            {
                return Task.FromResult(WriteOutcome.Conflict);
            }

            Writes.Add((record, value, expected));
            _cluster =
                record == DcsRecord.Config
                    ? _cluster with
                    {
                        Config = new(value, new(++_version)),
                    }
                    : _cluster with
                    {
                        Failover = FailoverRequest.None,
                    };
        }

        Changed?.Invoke(DcsChange.Config);
        return Task.FromResult(WriteOutcome.Written);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    public Task<LeaseResult> AcquireAsync(
        DcsVersion? syncVersion,
        Instant deadline,
        CancellationToken cancellationToken
    ) => throw Unexpected();

    public Task<LeaseResult> ForceAcquireAsync(Instant deadline, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<LeaseResult> ReclaimAsync(DcsVersion expected, Instant deadline, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<LeaseResult> RenewAsync(bool mayCreate, Instant deadline, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<WriteOutcome> ReleaseAsync(Instant deadline, CancellationToken cancellationToken) => throw Unexpected();

    public Task<WriteOutcome> WriteMemberAsync(string json, Instant deadline, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<WriteOutcome> RenewSessionAsync(Instant deadline, CancellationToken cancellationToken) =>
        throw Unexpected();

    public Task<WriteOutcome> CreateAsync(
        DcsRecord record,
        string value,
        Instant deadline,
        CancellationToken cancellationToken
    ) => throw Unexpected();

    public Task<WriteOutcome> WriteIfLeaderAsync(
        DcsRecord record,
        string? value,
        DcsVersion expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) => throw Unexpected();

    public void Configure(TimeSpan ttl, TimeSpan loopWait, TimeSpan retryTimeout) => throw Unexpected();

    private static NotSupportedException Unexpected() => new("The REST API must not call this DCS operation.");
}
