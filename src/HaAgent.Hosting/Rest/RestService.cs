using HaAgent.Configuration.Options;
using HaAgent.Hosting.Logging;
using HaAgent.Model.Settings;
using HaAgent.Platform.Threading;

namespace HaAgent.Hosting.Rest;

/// <summary>
/// Manages the lifetime of the REST API. If PostgreSQL is already running, the HA loop does not wait for the API to
/// start, so a reload can change the API's settings before the API has started.
/// </summary>
/// <param name="publish">
/// Called with this node's API URL and the fingerprint of its TLS key, whenever they may have changed.
/// </param>
internal sealed class RestService(IServiceProvider services, RestApiOptions options, Action<string, string?> publish)
    : IAsyncDisposable
{
    private static readonly TimeSpan ListenRetryInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FirstMoveBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxMoveBackoff = TimeSpan.FromMinutes(1);

    private readonly TimeProvider _clock = services.GetRequiredService<RestHostOptions>().Clock;
    private readonly ILogger _logger = services.GetRequiredService<ILoggerFactory>().CreateLogger("HaAgent.Rest");
    private readonly SemaphoreSlim _mutex = new(1, 1);
    private readonly CancellationTokenSource _disposing = new();
    private readonly TaskCompletionSource<RestApi> _prepared = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private RestApiOptions _options = options;
    private Task? _moveTask;
    private volatile RestApi? _api;

    public bool IsListening => _api is { IsListening: true };

    /// <summary>Completes when the API has its TLS settings and access rules. It may not be listening yet.</summary>
    public Task<RestApi> Prepared => _prepared.Task;

    /// <summary>Loads the TLS settings and access rules, but does not listen.</summary>
    public async Task TryPrepareAsync(CancellationToken cancellationToken)
    {
        await _mutex.WaitAsync(cancellationToken);
        try
        {
            _api ??= await RestApi.CreateAsync(services, _options, cancellationToken);
            _prepared.TrySetResult(_api);
        }
        catch (ConfigurationException)
        {
            // StartAsync meets the same error, and its caller knows whether that is fatal.
        }
        finally
        {
            _mutex.Release();
        }
    }

    /// <summary>Starts the API unless it is already listening.</summary>
    /// <exception cref="ConfigurationException">The API cannot listen, or a certificate file is unusable.</exception>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await _mutex.WaitAsync(cancellationToken);
        try
        {
            _api ??= await RestApi.CreateAsync(services, _options, cancellationToken);
            await _api.StartAsync(cancellationToken);
            Publish(_api);
            _prepared.TrySetResult(_api);
        }
        finally
        {
            _mutex.Release();
        }
    }

    /// <summary>
    /// Retries until the API is listening. Used when PostgreSQL is already running, because the agent must then keep
    /// running even if it cannot listen.
    /// </summary>
    public async Task StartWithRetryAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                await StartAsync(cancellationToken);
                return;
            }
            catch (ConfigurationException e)
            {
                HostLog.RestNotStarted(_logger, e.Message);
            }

            await Task.Delay(ListenRetryInterval, _clock, cancellationToken);
        }
    }

    /// <summary>
    /// Applies reloaded settings. If the API is not listening yet, it will use these settings when it starts.
    /// </summary>
    public async Task ApplyAsync(RestApiOptions options, CancellationToken cancellationToken)
    {
        await _mutex.WaitAsync(cancellationToken);
        try
        {
            foreach (var notice in options.Notices.Except(_options.Notices))
            {
                HostLog.Notice(_logger, notice);
            }

            _options = options;
            if (_api is { } api)
            {
                await api.ApplyAsync(options, cancellationToken);
                if (api.IsListening)
                {
                    Publish(api);
                }

                if (api.HasPendingMove)
                {
                    _moveTask ??= RetryMoveAsync(api, _disposing.Token).Observe("moving the REST API", _logger);
                }
            }
        }
        finally
        {
            _mutex.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _disposing.CancelAsync();
        await (_moveTask ?? Task.CompletedTask);
        await _mutex.WaitAsync();
        if (_api is { } api)
        {
            await api.DisposeAsync();
        }

        _mutex.Dispose();
        _disposing.Dispose();
    }

    private void Publish(RestApi api) => publish(api.ApiUrl, api.Tls.Current?.Key);

    /// <summary>Retries until the API listens on the configured address, which a later reload may change.</summary>
    private async Task RetryMoveAsync(RestApi api, CancellationToken cancellationToken)
    {
        var backoff = FirstMoveBackoff;
        while (true)
        {
            await Task.Delay(backoff, _clock, cancellationToken);
            backoff = backoff * 2 < MaxMoveBackoff ? backoff * 2 : MaxMoveBackoff;
            await _mutex.WaitAsync(cancellationToken);
            try
            {
                await api.TryMoveAsync(cancellationToken);
                if (!api.HasPendingMove)
                {
                    _moveTask = null;
                    Publish(api);
                    return;
                }
            }
            finally
            {
                _mutex.Release();
            }
        }
    }
}
