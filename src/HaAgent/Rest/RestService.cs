using HaAgent.Configuration.Options;
using HaAgent.Core.Settings;

namespace HaAgent.Rest;

/// <summary>
/// Manages the lifetime of the REST API. If PostgreSQL is already running, the API may start after the HA loop, and its
/// settings may change before it starts.
/// </summary>
/// <param name="publish">Called with the URL for the other members whenever that URL may have changed.</param>
internal sealed class RestService(RestInputs inputs, RestApiOptions options, Action<string> publish) : IAsyncDisposable
{
    private static readonly TimeSpan ListenAgainAfter = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FirstMoveBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxMoveBackoff = TimeSpan.FromMinutes(1);

    private readonly ILogger _logger = inputs.Logs.CreateLogger("HaAgent.Rest");
    private readonly SemaphoreSlim _oneAtATime = new(1, 1);
    private readonly CancellationTokenSource _disposing = new();
    private RestApiOptions _options = options;
    private Task? _moving;
    private volatile RestApi? _api;

    public bool IsListening => _api is not null;

    /// <summary>Starts the API unless it is already listening.</summary>
    /// <exception cref="ConfigurationException">The API cannot listen, or a certificate file is unusable.</exception>
    public async Task StartAsync(CancellationToken stop)
    {
        await _oneAtATime.WaitAsync(stop);
        try
        {
            _api ??= await RestApi.StartAsync(inputs, _options, stop);
            publish(_api.ApiUrl);
        }
        finally
        {
            _oneAtATime.Release();
        }
    }

    /// <summary>
    /// Retries until the API is listening. Used when PostgreSQL is already running, so the agent must not exit.
    /// </summary>
    public async Task KeepStartingAsync(CancellationToken stop)
    {
        while (true)
        {
            try
            {
                await StartAsync(stop);
                return;
            }
            catch (ConfigurationException e)
            {
                HostLog.RestNotStarted(_logger, e.Message);
            }

            await Task.Delay(ListenAgainAfter, inputs.Clock, stop);
        }
    }

    /// <summary>Applies reloaded settings. If the API is not listening yet, it will start with them.</summary>
    public async Task ApplyAsync(RestApiOptions options, CancellationToken stop)
    {
        await _oneAtATime.WaitAsync(stop);
        try
        {
            foreach (var notice in options.Notices.Except(_options.Notices))
            {
                HostLog.Notice(_logger, notice);
            }

            _options = options;
            if (_api is { } api)
            {
                await api.ApplyAsync(options, stop);
                publish(api.ApiUrl);
                if (api.HasPendingMove)
                {
                    _moving ??= KeepMovingAsync(api, _disposing.Token);
                }
            }
        }
        finally
        {
            _oneAtATime.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _disposing.CancelAsync();
        await (_moving ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _oneAtATime.WaitAsync();
        if (_api is { } api)
        {
            await api.DisposeAsync();
        }

        _oneAtATime.Dispose();
        _disposing.Dispose();
    }

    /// <summary>Retries until the API listens on the configured address, which a later reload may change.</summary>
    private async Task KeepMovingAsync(RestApi api, CancellationToken stop)
    {
        for (var backoff = FirstMoveBackoff; ; backoff = backoff * 2 < MaxMoveBackoff ? backoff * 2 : MaxMoveBackoff)
        {
            await Task.Delay(backoff, inputs.Clock, stop);
            await _oneAtATime.WaitAsync(stop);
            try
            {
                await api.TryMoveAsync(stop);
                if (!api.HasPendingMove)
                {
                    _moving = null;
                    publish(api.ApiUrl);
                    return;
                }
            }
            finally
            {
                _oneAtATime.Release();
            }
        }
    }
}
