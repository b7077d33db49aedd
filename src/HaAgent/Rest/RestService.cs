using HaAgent.Configuration.Options;
using HaAgent.Core.Settings;

namespace HaAgent.Rest;

/// <summary>
/// The REST API over the life of the agent. Beside a running server it may start later than the loop, and its settings may change before that.
/// </summary>
/// <param name="publish">Told by what address the other members reach it, whenever that may have changed.</param>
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

    /// <summary>Does nothing if the API listens already.</summary>
    /// <exception cref="ConfigurationException">It cannot listen, or a certificate's file cannot be used.</exception>
    public async Task StartAsync(CancellationToken stop)
    {
        await _oneAtATime.WaitAsync(stop).ConfigureAwait(false);
        try
        {
            _api ??= await RestApi.StartAsync(inputs, _options, stop).ConfigureAwait(false);
            publish(_api.ApiUrl);
        }
        finally
        {
            _oneAtATime.Release();
        }
    }

    /// <summary>Until it can: the server that it speaks for runs already.</summary>
    public async Task KeepStartingAsync(CancellationToken stop)
    {
        while (true)
        {
            try
            {
                await StartAsync(stop).ConfigureAwait(false);
                return;
            }
            catch (ConfigurationException e)
            {
                HostLog.RestNotStarted(_logger, e.Message);
            }

            await Task.Delay(ListenAgainAfter, inputs.Clock, stop).ConfigureAwait(false);
        }
    }

    /// <summary>After a reload. What does not listen yet will start with these settings.</summary>
    public async Task ApplyAsync(RestApiOptions options, CancellationToken stop)
    {
        await _oneAtATime.WaitAsync(stop).ConfigureAwait(false);
        try
        {
            foreach (var notice in options.Notices.Except(_options.Notices))
            {
                HostLog.Notice(_logger, notice);
            }

            _options = options;
            if (_api is { } api)
            {
                await api.ApplyAsync(options, stop).ConfigureAwait(false);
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
        await _oneAtATime.WaitAsync().ConfigureAwait(false);
        if (_api is { } api)
        {
            await api.DisposeAsync().ConfigureAwait(false);
        }

        _oneAtATime.Dispose();
        _disposing.Dispose();
    }

    /// <summary>Retries until the API listens on the configured address, which a later reload may change.</summary>
    private async Task KeepMovingAsync(RestApi api, CancellationToken stop)
    {
        for (var backoff = FirstMoveBackoff; ; backoff = backoff * 2 < MaxMoveBackoff ? backoff * 2 : MaxMoveBackoff)
        {
            await Task.Delay(backoff, inputs.Clock, stop).ConfigureAwait(false);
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
