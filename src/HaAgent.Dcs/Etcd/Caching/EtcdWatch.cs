using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd.Caching;

/// <summary>
/// Keeps the <see cref="KeyCache"/> current. Runs an <see cref="EtcdWatchSession"/>, and starts a new session whenever
/// the current one ends.
/// </summary>
internal sealed class EtcdWatch : IAsyncDisposable
{
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromSeconds(0.1);
    private static readonly TimeSpan StallCheckInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CancellationTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(1);

    private readonly EtcdClient _client;
    private readonly EtcdConnection _connection;
    private readonly EtcdMemberRefresher _members;
    private readonly KeyCacheRefresher _refresher;
    private readonly KeyCache _cache;
    private readonly DcsKeys _keys;
    private readonly TimeProvider _clock;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stopSource = new();
    private Task _running = Task.CompletedTask;
    private volatile int _lastFailure = (int)DcsFailure.TimedOut;
    private bool _wasFresh;
    private long _graceEndTicks;

    public EtcdWatch(EtcdClient client, KeyCacheRefresher refresher, TimeProvider clock, ILogger log)
    {
        _client = client;
        _connection = client.Connection;
        _members = new EtcdMemberRefresher(_connection, log);
        _refresher = refresher;
        _cache = refresher.Cache;
        _keys = refresher.Keys;
        _clock = clock;
        _log = log;
        _refresher.Confirmed += RaiseIfAvailabilityChanged;
    }

    /// <summary>Raised when the cache becomes usable or too old to use.</summary>
    public event Action<DcsChange>? Changed;

    /// <summary>
    /// Completes after the next read that confirms the cache, or after the next change of the timing settings.
    /// </summary>
    public Task NextRefresh => _refresher.NextSignal;

    /// <summary>
    /// The cached cluster state if a read has recently confirmed it; otherwise an unavailable reading with the reason
    /// why the last session ended.
    /// </summary>
    public DcsReading Latest =>
        _refresher.ConfirmedAt is { } confirmed && IsFresh(confirmed)
            ? new DcsReading.Available(_cache.State, confirmed)
            : new DcsReading.Unavailable((DcsFailure)_lastFailure);

    public void Start() =>
        _running = WatchSupervisor.RunAsync(
            RunAsync,
            e => DcsLog.WatchCrashed(_log, e, _keys.Prefix),
            _clock,
            _stopSource.Token
        );

    /// <summary>Applies new timing settings, and starts a read if they make one due.</summary>
    public void ChangeTiming(CacheTiming timing)
    {
        if (_refresher.ConfirmedAt is { } confirmed)
        {
            var graceEnd = timing.GetGraceEnd(confirmed + _connection.Timing.MaxCacheAge, _connection.Now);
            Interlocked.Exchange(ref _graceEndTicks, graceEnd.Ticks);
        }

        _connection.Timing = timing;
        _refresher.NotifyTimingChanged();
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
            var (endpoint, endpointSwitched) = _connection.Endpoints.GetCurrentWithToken();
            var channel = endpoint.GetChannel(EtcdChannelKind.Bulk);
            var startedAt = _connection.Now;
            var status = await RunSessionAsync(endpoint, endpointSwitched, cancellationToken);
            _lastFailure = (int)_client.RecordFailure(status);
            DcsLog.WatchEnded(_log, _keys.Prefix, endpoint.ToString(), status.ToString());
            if (EtcdErrors.Classify(status) == EtcdStatusKind.RetryOtherEndpoint)
            {
                if (channel is not null)
                {
                    endpoint.DropChannel(channel);
                }

                _connection.ReportEndpointFailure(endpoint, status, _connection.AttemptTimeout);
            }
            else
            {
                _connection.RecordOutageEvidence(endpoint, status);
            }

            RaiseIfAvailabilityChanged();

            // Back off between short sessions, so that etcd is not flooded. A long session resets the backoff.
            backoff = _connection.Now - startedAt > MaxBackoff ? InitialBackoff : backoff;
            await Task.Delay(backoff, _clock, cancellationToken);
            backoff = backoff * 2 < MaxBackoff ? backoff * 2 : MaxBackoff;
        }
    }

    /// <summary>
    /// Runs one session and returns the reason why it ended. A session that makes no progress for too long is canceled,
    /// and is abandoned if it ignores the cancellation.
    /// </summary>
    private async Task<GrpcStatus> RunSessionAsync(
        EtcdEndpoint endpoint,
        CancellationToken endpointSwitched,
        CancellationToken cancellationToken
    )
    {
        var sessionCancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, endpointSwitched);
        var session = new EtcdWatchSession(_connection, _members, _refresher, endpoint, _clock, _log);
        var running = session.RunAsync(sessionCancellation);
        var startedAt = _connection.Now;
        var isCanceled = false;
        while (
            await Task.WhenAny(
                running,
                Task.Delay(isCanceled ? CancellationTimeout : StallCheckInterval, _clock, CancellationToken.None)
            ) != running
        )
        {
            // The session counts as stuck if it has made no progress for MaxCacheAge.
            if (!sessionCancellation.IsCancellationRequested && IsFresh(Instant.Max(startedAt, session.LastProgressAt)))
            {
                continue;
            }

            if (isCanceled)
            {
                DcsLog.WatchAbandoned(_log, _keys.Prefix, endpoint.ToString(), session.Phase);

                // Observe any later exception of the abandoned session, so that it is not reported as unobserved.
                _ = running.ContinueWith(
                    abandoned => abandoned.Exception?.Handle(_ => true),
                    CancellationToken.None,
                    TaskContinuationOptions.ExecuteSynchronously,
                    TaskScheduler.Default
                );
                cancellationToken.ThrowIfCancellationRequested();
                return GrpcStatus.TimedOut($"the watch did not stop when canceled ({session.Phase})");
            }

            isCanceled = true;
            await sessionCancellation
                .CancelOnCurrentContextAsync()
                .WaitAsync(CancellationTimeout, _clock, CancellationToken.None)
                .ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
                );
        }

        try
        {
            return await running;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            var cause = endpointSwitched.IsCancellationRequested
                ? "the client has switched to another endpoint"
                : "the watch made no progress";
            return GrpcStatus.Unconfirmed(cause) with { IsCausedByClient = true };
        }
        finally
        {
            sessionCancellation.Dispose();
        }
    }

    private void RaiseIfAvailabilityChanged()
    {
        var isFresh = _refresher.ConfirmedAt is { } confirmed && IsFresh(confirmed);
        if (isFresh != _wasFresh)
        {
            _wasFresh = isFresh;
            Changed?.Invoke(DcsChange.Availability);
        }
    }

    private bool IsFresh(Instant confirmedAt) =>
        _connection.Now - confirmedAt <= _connection.Timing.MaxCacheAge
        || _connection.Now.Ticks < Interlocked.Read(ref _graceEndTicks);
}
