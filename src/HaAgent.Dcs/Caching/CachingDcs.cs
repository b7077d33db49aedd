using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Platform.Threading;

namespace HaAgent.Dcs.Caching;

/// <summary>
/// The part of an agent's DCS that all backends share: a cache of the keys, kept current by a watch, and the calls to
/// the leader lock.
/// </summary>
internal abstract class CachingDcs : IAsyncDisposable
{
    private readonly DcsConnection _connection;
    private readonly CancellationTokenSource _stopSource = new();
    private Task _watching = Task.CompletedTask;

    protected CachingDcs(DcsConnection connection, KeyCache cache)
    {
        _connection = connection;
        Cache = cache;
        Ownership = new MemberNameOwnership(cache);
        cache.Changed += change => Changed?.Invoke(change);
        connection.Freshness.Changed += () => Changed?.Invoke(DcsChange.Availability);
    }

    /// <inheritdoc cref="IDcs.Changed"/>
    public event Action<DcsChange>? Changed;

    /// <summary>The cached state if a read has recently confirmed it; otherwise the reason why none has.</summary>
    public DcsReading Latest =>
        _connection.Freshness.ConfirmedAt is { } confirmed && _connection.Freshness.IsFresh(confirmed)
            ? CreateReading(Cache.State, confirmed)
            : new DcsReading.Unavailable(WatchFailure);

    public IReadOnlyList<string> Notices => _connection.Notices.All;

    public DelayHistogram RoundTrips => _connection.RoundTrips;

    public bool IsNameUnverified
    {
        get => Ownership.IsNameUnverified;
        set => Ownership.IsNameUnverified = value;
    }

    protected KeyCache Cache { get; }

    protected MemberNameOwnership Ownership { get; }

    protected abstract ILeaderLock LeaderLock { get; }

    protected abstract DcsFailure WatchFailure { get; }

    protected virtual DcsReading.Available CreateReading(ClusterState state, Instant asOf) => new(state, asOf);

    public void InheritLeases(IEnumerable<LeaseId> leases) => Ownership.InheritLeases(leases);

    /// <inheritdoc cref="IDcs.ReadAsync"/>
    public async Task<DcsReading> ReadAsync(Instant deadline, CancellationToken cancellationToken)
    {
        while (true)
        {
            var confirmed = _connection.Freshness.WaitForSignalAsync();
            var latest = Latest;
            var timeLeft = deadline - _connection.Now;
            if (latest is DcsReading.Available || timeLeft <= TimeSpan.Zero)
            {
                return latest;
            }

            try
            {
                await confirmed.WaitAsync(timeLeft, _connection.Clock, cancellationToken);
            }
            catch (TimeoutException)
            {
                return Latest;
            }
        }
    }

    /// <inheritdoc cref="IDcsLock.AcquireAsync"/>
    public Task<LeaseResult> AcquireAsync(
        DcsVersion? syncVersion,
        Instant deadline,
        CancellationToken cancellationToken
    ) => CompleteLockRequestAsync(LeaderLock.AcquireAsync(syncVersion, new(deadline, cancellationToken)));

    /// <inheritdoc cref="IDcsLock.ForceAcquireAsync"/>
    public Task<LeaseResult> ForceAcquireAsync(Instant deadline, CancellationToken cancellationToken) =>
        CompleteLockRequestAsync(LeaderLock.ForceAcquireAsync(new(deadline, cancellationToken)));

    /// <inheritdoc cref="IDcsLock.RenewAsync"/>
    public Task<LeaseResult> RenewAsync(bool mayCreate, Instant deadline, CancellationToken cancellationToken) =>
        CompleteLockRequestAsync(LeaderLock.RenewAsync(mayCreate, new(deadline, cancellationToken)));

    /// <inheritdoc cref="IDcsLock.ReclaimAsync"/>
    public Task<LeaseResult> ReclaimAsync(DcsVersion expected, Instant deadline, CancellationToken cancellationToken) =>
        CompleteLockRequestAsync(LeaderLock.ReclaimAsync(expected, new(deadline, cancellationToken)));

    /// <inheritdoc cref="IDcsLock.ReleaseAsync"/>
    public Task<WriteOutcome> ReleaseAsync(Instant deadline, CancellationToken cancellationToken) =>
        CompleteLockRequestAsync(LeaderLock.ReleaseAsync(new(deadline, cancellationToken)));

    /// <inheritdoc cref="IDcs.CreateAsync"/>
    public virtual Task<WriteOutcome> CreateAsync(
        DcsRecord record,
        string value,
        Instant deadline,
        CancellationToken cancellationToken
    ) => WriteAsync(record, value, DcsVersion.Absent, deadline, cancellationToken);

    /// <summary>Writes a key, or deletes it if <paramref name="value"/> is null.</summary>
    /// <param name="expected">The version that the key must have; null accepts any.</param>
    public abstract Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string? value,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    );

    /// <inheritdoc cref="IDcs.Configure"/>
    public virtual void Configure(TimeSpan ttl, TimeSpan loopWait, TimeSpan retryTimeout)
    {
        var timing = new CacheTiming(ttl, loopWait, retryTimeout);
        if (timing != _connection.Timing)
        {
            _connection.Freshness.Timing = timing;
            WakeWatch();
        }
    }

    /// <summary>Stops the watch and closes the connection. The lease is left to expire.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!_stopSource.IsCancellationRequested)
        {
            await _stopSource.CancelOnCurrentContextAsync();
            await _watching;
            _stopSource.Dispose();
        }

        _connection.Dispose();
    }

    /// <summary>Lets a backend act on the end of each request for the leader lock.</summary>
    protected virtual Task<T> CompleteLockRequestAsync<T>(Task<T> lockRequest) => lockRequest;

    /// <summary>Makes the watch check whether a read is due.</summary>
    protected virtual void WakeWatch() => _connection.Freshness.Signal();

    protected void StartWatch(Func<CancellationToken, Task> watch, TimeSpan firstDelay) =>
        _watching = new WatchSupervisor(_connection, firstDelay)
            .RunAsync(watch, _stopSource.Token)
            .Observe("watching the DCS", _connection.Log);
}
