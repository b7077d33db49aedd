using HaAgent.Configuration.Options;
using HaAgent.Features.Web.Access;
using HaAgent.Features.Web.Actions;
using HaAgent.Features.Web.Api;
using HaAgent.Features.Web.Monitoring;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Logging;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Rest;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Model.Values;
using HaAgent.Platform.Threading;

namespace HaAgent.Features.Web;

/// <summary>
/// Starts, moves and stops the web page as the settings change. While the page is off, no other part of it exists.
/// </summary>
/// <param name="restApi">Completes when the REST API has the TLS settings and access rules that the page uses.</param>
/// <remarks>The page runs in the background. Its failures are logged and retried, and never stop the agent.</remarks>
internal sealed class WebService(MonitorSources sources, Task<RestApi> restApi, ILoggerFactory loggerFactory)
    : IReloadable,
        IAsyncDisposable
{
    public const int MaxConnections = 128;

    /// <summary>A request can poll the members, so its cost is not only local.</summary>
    private const int MaxRequestsPerSecond = 100;

    private const int MaxBodyBytes = 8 << 10;

    private static readonly TimeSpan AcceptInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private ActivePage? _active;
    private Task _stopped = Task.CompletedTask;
    private bool _isDisposed;

    bool IReloadable.UsesCredentials => true;

    void IReloadable.Apply(AgentOptions options) => Apply(options.Features.Find<WebOptions>()!, options.Ctl);

    ValueTask IReloadable.StopAsync() => DisposeAsync();

    /// <summary>Applies the settings at startup or after a reload. Does not wait for the listener.</summary>
    public void Apply(WebOptions options, CtlOptions ctl)
    {
        lock (_lock)
        {
            if (_active is { } active && active.Options == options)
            {
                active.Client.ApplyOptions(ctl);
                return;
            }

            StopActive();
            if (options.Listen is not null && !_isDisposed)
            {
                Start(options, ctl);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        lock (_lock)
        {
            _isDisposed = true;
            StopActive();
        }

        await _stopped;
    }

    private void Start(WebOptions options, CtlOptions ctl)
    {
        var logger = new ThrottledLogger(loggerFactory.CreateLogger("HaAgent.Web"), sources.Clock);

        // The page has its own connections to the members, so that an election never waits for one of them.
        var client = new AgentMemberClient(ctl, sources.Clock, logger);
        _active = new ActivePage(options, client, logger, new());
        _stopped = RunAsync(_active, previous: _stopped).Observe("serving the web page", logger);
    }

    private void StopActive()
    {
        _ = _active?.Stop.CancelAsync().Observe("stopping the web page");
        _active = null;
    }

    private async Task RunAsync(ActivePage page, Task previous)
    {
        // The previous listener may still have the port.
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        using var client = page.Client;
        var stoppingToken = page.Stop.Token;
        var problems = new RepeatFilter();
        while (!stoppingToken.IsCancellationRequested)
        {
            var serving = ServeAsync(page, stoppingToken);
            await serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (serving.Exception?.GetBaseException().Message is { } problem && problems.IsNew(problem))
            {
                var (host, port) = page.Options.Listen.GetValueOrDefault();
                WebLog.NotAvailable(page.Logger, host, port, problem);
            }

            await Task.Delay(RetryInterval, sources.Clock, stoppingToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ServeAsync(ActivePage page, CancellationToken stoppingToken)
    {
        var rest = await restApi.WaitAsync(stoppingToken);
        var monitor = new ClusterMonitor(sources, page.Client);
        var security = new WebSecurity(rest, page.Options, sources, page.Logger);
        var actions = new ActionRunner(monitor, page.Client, sources, page.Logger);
        var endpoints = new WebEndpoints(monitor, actions, security);

        // The rate limiters of .NET run a timer even while there are no requests. The semaphore is not disposed,
        // because its last permits return after the server has stopped.
        var permits = new SemaphoreSlim(MaxRequestsPerSecond);
        await using var server = new HttpServer(
            new("web page", rest.Tls, sources.Clock, page.Logger)
            {
                MaxConnections = MaxConnections,
                MaxBodyBytes = MaxBodyBytes,
                AcceptInterval = AcceptInterval,
                ConfigureJson = WebEndpoints.ConfigureJson,
            }
        );
        await server.StartAsync(page.Options.Listen.GetValueOrDefault(), Configure, stoppingToken);
        WebLog.Listening(page.Logger, string.Join(", ", server.Addresses));
        await monitor.RunAsync(stoppingToken);

        void Configure(WebApplication application)
        {
            application.Use(
                async (context, next) =>
                {
                    await permits.WaitAsync(context.RequestAborted);
                    _ = ReturnPermitAsync().Observe("limiting the requests", page.Logger);
                    await security.HandleAsync(context, next);
                }
            );
            endpoints.Map(application);
        }

        async Task ReturnPermitAsync()
        {
            await Task.Delay(TimeSpan.FromSeconds(1), CancellationToken.None);
            permits.Release();
        }
    }

    private sealed record ActivePage(
        WebOptions Options,
        AgentMemberClient Client,
        ILogger Logger,
        CancellationTokenSource Stop
    );
}
