using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Consul.Client;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Consul.Keys;

/// <summary>
/// Keeps the cache current with blocking queries, and confirms it with a consistent read whenever no other request has
/// done so for <see cref="CacheTiming.RefreshInterval"/>.
/// </summary>
internal sealed class ConsulWatch : IAsyncDisposable
{
    /// <summary>Limits the rate of requests if they fail, or if blocking queries end early without a change.</summary>
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromSeconds(0.1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(1);

    private readonly ConsulConnection _connection;
    private readonly ConsulKeyStore _keys;
    private readonly ConsulOutageReporter _outages;
    private readonly BroadcastSignal _confirmed = new();
    private readonly CancellationTokenSource _stopSource = new();
    private CancellationTokenSource _interruptSource = new();
    private Task _running = Task.CompletedTask;
    private bool _wasFresh;
    private long _graceEndTicks;

    public ConsulWatch(ConsulConnection connection, ConsulKeyStore keys)
    {
        _connection = connection;
        _keys = keys;
        _outages = new ConsulOutageReporter(connection);
        keys.Cache.Confirmed += RaiseIfAvailabilityChanged;
        keys.Cache.Confirmed += _confirmed.Signal;

        // A blocking query on a frozen Consul agent fails only after its whole wait, so check earlier if there is
        // doubt.
        connection.Failed += Interrupt;
    }

    /// <summary>Raised when the cache becomes usable or too old to use.</summary>
    public event Action<DcsChange>? Changed;

    /// <summary>The cached cluster state if a linearizable request has recently confirmed it.</summary>
    public DcsReading Latest =>
        _keys.Cache.ConfirmedAt is { } confirmed && IsFresh(confirmed)
            ? new DcsReading.Available(_keys.Cache.Keys.State, confirmed)
            : new DcsReading.Unavailable(_connection.LastError?.Failure ?? DcsFailure.TimedOut);

    public void Start() =>
        _running = WatchSupervisor.RunAsync(
            RunAsync,
            e => ConsulLog.WatchCrashed(_connection.Log, e),
            _connection.Clock,
            _stopSource.Token
        );

    /// <inheritdoc cref="IDcs.ReadAsync"/>
    public Task<DcsReading> ReadAsync(Instant deadline, CancellationToken cancellationToken) =>
        CacheWaiter.WaitAsync(() => _confirmed.Next, () => Latest, deadline, _connection.Clock, cancellationToken);

    /// <summary>Applies new timing settings, and ends a blocking query that was sized for the previous ones.</summary>
    public void ChangeTiming(CacheTiming timing)
    {
        if (timing == _connection.Timing)
        {
            return;
        }

        if (_keys.Cache.ConfirmedAt is { } confirmed)
        {
            var graceEnd = timing.GetGraceEnd(confirmed + _connection.Timing.MaxCacheAge, _connection.Now);
            Interlocked.Exchange(ref _graceEndTicks, graceEnd.Ticks);
        }

        _connection.Timing = timing;
        Interrupt();
    }

    public async ValueTask DisposeAsync()
    {
        if (_stopSource.IsCancellationRequested)
        {
            return;
        }

        await _stopSource.CancelOnCurrentContextAsync();
        await _running;
        _stopSource.Dispose();
    }

    private async Task RunAsync(CancellationToken cancellationToken)
    {
        var backoff = InitialBackoff;
        while (true)
        {
            var (startedAt, aclToken) = (_connection.Now, _connection.Token);
            if (await FollowAsync(cancellationToken) is { } error)
            {
                await _outages.RecordFailureAsync(error, aclToken, cancellationToken);
                RaiseIfAvailabilityChanged();
            }

            if (_connection.Now - startedAt > MaxBackoff)
            {
                backoff = InitialBackoff;
                continue;
            }

            await Task.Delay(backoff, _connection.Clock, cancellationToken);
            backoff = backoff * 2 < MaxBackoff ? backoff * 2 : MaxBackoff;
        }
    }

    /// <summary>Reads the keys, and follows their changes until the next consistent read is due.</summary>
    /// <returns>The error if a request has failed; otherwise null.</returns>
    private async Task<ConsulError?> FollowAsync(CancellationToken cancellationToken)
    {
        var interrupted = Volatile.Read(ref _interruptSource).Token;
        var call = new ConsulCall(_connection.Now + _connection.RequestTimeout * 2, cancellationToken);
        if ((await _keys.RefreshAsync(call)).Error is { } error)
        {
            return error;
        }

        _outages.RecordSuccess();
        using var source = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, interrupted);
        try
        {
            while (
                _keys.Cache.ConfirmedAt + _connection.Timing.RefreshInterval - _connection.Now is { Ticks: > 0 } left
            )
            {
                var hasChanged = await _keys.WaitForChangeAsync(left, source.Token);
                if (hasChanged.HasFailed || !hasChanged.Value)
                {
                    return hasChanged.Error;
                }
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // The wait was interrupted, and the caller reads the keys next.
        }

        return null;
    }

    /// <summary>Ends the blocking query that is in flight.</summary>
    private void Interrupt() => _ = Interlocked.Exchange(ref _interruptSource, new()).CancelOnCurrentContextAsync();

    private void RaiseIfAvailabilityChanged()
    {
        var isFresh = _keys.Cache.ConfirmedAt is { } confirmed && IsFresh(confirmed);
        if (Interlocked.Exchange(ref _wasFresh, isFresh) != isFresh)
        {
            Changed?.Invoke(DcsChange.Availability);
        }
    }

    private bool IsFresh(Instant confirmedAt) =>
        _connection.Now - confirmedAt <= _connection.Timing.MaxCacheAge
        || _connection.Now.Ticks < Interlocked.Read(ref _graceEndTicks);
}
