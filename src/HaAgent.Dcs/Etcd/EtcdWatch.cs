using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd;

/// <summary>
/// Keeps the <see cref="KeyCache"/> current by running an <see cref="EtcdWatchSession"/> and starting a new one
/// whenever it ends.
/// </summary>
internal sealed class EtcdWatch : IAsyncDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(0.1);
    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan EndsWithin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    private readonly EtcdClient _client;
    private readonly EtcdConnection _connection;
    private readonly EtcdMembers _members;
    private readonly EtcdPicture _picture;
    private readonly KeyCache _cache;
    private readonly DcsKeys _keys;
    private readonly TimeProvider _clock;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stop = new();
    private Task _running = Task.CompletedTask;
    private volatile int _failure = (int)DcsFailure.TimedOut;
    private bool _wasFresh;

    public EtcdWatch(EtcdClient client, EtcdPicture picture, TimeProvider clock, ILogger log)
    {
        _client = client;
        _connection = client.Connection;
        _members = new EtcdMembers(_connection, log);
        _picture = picture;
        _cache = picture.Cache;
        _keys = picture.Keys;
        _clock = clock;
        _log = log;
        _picture.Confirmed += NoteFreshness;
    }

    /// <summary>Raised when the cache becomes usable or too old to use.</summary>
    public event Action<DcsChange>? Changed;

    /// <summary>Completes when the cache is next confirmed, or when the timing settings change.</summary>
    public Task NextKnown => _picture.Next;

    /// <summary>The cached cluster state if it was confirmed recently enough; otherwise the last failure.</summary>
    /// <exception cref="InvalidOperationException">The watch has failed because of an internal error.</exception>
    public DcsReading Latest
    {
        get
        {
            if (_running.IsFaulted)
            {
                throw new InvalidOperationException(
                    "the etcd watch failed because of an internal error",
                    _running.Exception.InnerException
                );
            }

            return _picture.CurrentAt is { } at && IsFresh(at)
                ? new DcsReading.Answered(_cache.State, at)
                : new DcsReading.Silent((DcsFailure)_failure);
        }
    }

    public void Start() => _running = RunAsync(_stop.Token);

    public async ValueTask DisposeAsync()
    {
        if (_stop.IsCancellationRequested)
        {
            return;
        }

        await _stop.CancelOnPumpOrPoolAsync();
        try
        {
            await _running;
        }
        catch (OperationCanceledException)
        {
            // Cancellation is the normal way for the watch to end.
        }

        _stop.Dispose();
    }

    private async Task RunAsync(CancellationToken stop)
    {
        try
        {
            var pause = FirstPause;
            while (true)
            {
                var (endpoint, left) = _connection.Endpoints.Use();
                var channel = endpoint.Channel(EtcdPath.Bulk);
                var began = _connection.Now;
                var status = await SessionAsync(endpoint, left, stop);
                _failure = (int)_client.Fail(status);
                DcsLog.WatchEnded(_log, _keys.Prefix, endpoint.ToString(), status.ToString());
                if (EtcdErrors.Meaning(status) == EtcdMeaning.AnotherEndpoint)
                {
                    if (channel is not null)
                    {
                        endpoint.Drop(channel);
                    }

                    _connection.Leave(endpoint, status, _connection.TryTime);
                }

                NoteFreshness();

                // Back off between short sessions, so that etcd is not flooded. A long session resets the backoff.
                pause = _connection.Now - began > LongestPause ? FirstPause : pause;
                await Task.Delay(pause, _clock, stop);
                pause = pause * 2 < LongestPause ? pause * 2 : LongestPause;
            }
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // Wake the HA loop. Its next read of the cluster state throws with this exception as the cause.
            DcsLog.WatchBroken(_log, e, _keys.Prefix);
            Changed?.Invoke(DcsChange.Availability);
            throw;
        }
    }

    /// <summary>
    /// Runs one session. A session that makes no progress for too long is canceled, and is abandoned if it ignores the
    /// cancellation.
    /// </summary>
    private async Task<GrpcStatus> SessionAsync(EtcdEndpoint endpoint, CancellationToken left, CancellationToken stop)
    {
        var ending = CancellationTokenSource.CreateLinkedTokenSource(stop, left);
        var session = new EtcdWatchSession(_connection, _members, _picture, endpoint, _clock, _log);
        var running = session.RunAsync(ending);
        var began = _connection.Now;
        var warned = false;
        while (
            await Task.WhenAny(running, Task.Delay(warned ? EndsWithin : LookEvery, _clock, CancellationToken.None))
            != running
        )
        {
            if (!ending.IsCancellationRequested && IsFresh(Instant.Max(began, session.CheckedAt)))
            {
                continue;
            }

            if (warned)
            {
                DcsLog.WatchLeftBehind(_log, _keys.Prefix, endpoint.ToString(), session.Phase);

                // Observe any later exception of the abandoned session.
                _ = running.ContinueWith(
                    late => late.Exception?.Handle(_ => true),
                    CancellationToken.None,
                    TaskContinuationOptions.ExecuteSynchronously,
                    TaskScheduler.Default
                );
                stop.ThrowIfCancellationRequested();
                return GrpcStatus.TimedOut($"the watch did not stop when canceled ({session.Phase})");
            }

            warned = true;
            await ending
                .CancelOnPumpOrPoolAsync()
                .WaitAsync(EndsWithin, _clock, CancellationToken.None)
                .ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
                );
        }

        try
        {
            return await running;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return GrpcStatus.Unconfirmed("the client has switched to another endpoint");
        }
        finally
        {
            ending.Dispose();
        }
    }

    private void NoteFreshness()
    {
        var isFresh = _picture.CurrentAt is { } at && IsFresh(at);
        if (isFresh != _wasFresh)
        {
            _wasFresh = isFresh;
            Changed?.Invoke(DcsChange.Availability);
        }
    }

    private bool IsFresh(Instant currentAt) => _connection.Now - currentAt <= _connection.Timing.FreshFor;
}
