using HaAgent.Configuration.Options;
using HaAgent.Dcs.Contracts;
using HaAgent.Hosting.Logging;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.Endpoints;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Hosting.Rest.Metrics;
using HaAgent.Hosting.Rest.Status;
using HaAgent.Hosting.Rest.Tls;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Hosting.Rest;

/// <summary>
/// The running REST API. Connects the endpoints to a listener, and applies changed settings without a restart.
/// </summary>
internal sealed class RestApi : IAsyncDisposable
{
    private readonly RestHostOptions _host;
    private readonly ILogger _logger;
    private readonly TlsAcceptor _tls;
    private readonly RestPipeline _pipeline;
    private readonly CancellationTokenSource _stop = new();
    private volatile RestApiOptions _options;
    private volatile AccessRules? _access;
    private RestApiOptions? _pendingMove;
    private volatile HttpServer? _listener;

    private RestApi(IServiceProvider services, RestApiOptions options)
    {
        _host = services.GetRequiredService<RestHostOptions>();
        _options = options;
        var clock = _host.Clock;
        _logger = new ThrottledLogger(
            services.GetRequiredService<ILoggerFactory>().CreateLogger("HaAgent.Rest"),
            clock
        );
        _tls = new TlsAcceptor(clock, _logger);

        // These objects belong to one attempt to start the API, so the container only supplies their arguments.
        var statusCache = ActivatorUtilities.CreateInstance<StatusResponseCache>(services, clock);
        var loop = ActivatorUtilities.CreateInstance<OperatorRequestDispatcher>(services, clock);
        Clusters = CreateClusterReader(services.GetRequiredService<IDcs>(), statusCache);
        var status = CreateStatusEndpoints(services, statusCache);
        var failsafe = ActivatorUtilities.CreateInstance<FailsafeEndpoint>(services, Clusters, clock, statusCache);
        _pipeline = new RestPipeline(() => (_options, Access), Clusters, failsafe, clock, _logger);
        Endpoints =
        [
            status,
            failsafe,
            ActivatorUtilities.CreateInstance<ConfigEndpoints>(services, Clusters, _logger),
            ActivatorUtilities.CreateInstance<OperatorEndpoints>(services, loop, Clusters, _logger),
            ActivatorUtilities.CreateInstance<ReloadEndpoint>(services, loop, clock),
            ActivatorUtilities.CreateInstance<WalEndpoint>(services),
            .. services.GetServices<IRestEndpoints>(),
        ];
    }

    public IReadOnlyList<IRestEndpoints> Endpoints { get; }

    public RestClusterReader Clusters { get; }

    /// <summary>The addresses on which the API listens.</summary>
    public IReadOnlyList<Uri> Addresses => _listener?.Addresses ?? [];

    /// <summary>
    /// The URL to publish to the other members. It reflects only the settings that were applied successfully.
    /// </summary>
    public string ApiUrl => _options.ApiUrl;

    /// <summary>The TLS settings in force. The web page uses them too.</summary>
    public TlsAcceptor Tls => _tls;

    /// <summary>The access rules in force. The web page uses them too.</summary>
    public AccessRules Access => _access!; // CreateAsync has set them.

    public bool IsListening => _listener is not null;

    public int ConnectionCount => _listener?.ConnectionCount ?? 0;

    /// <summary>
    /// Whether <c>restapi.listen</c> has changed and the listener has not moved to the new address yet.
    /// </summary>
    public bool HasPendingMove => _pendingMove is not null;

    /// <summary>Loads the TLS settings and the access rules.</summary>
    /// <exception cref="ConfigurationException">A certificate file is unusable.</exception>
    public static async Task<RestApi> CreateAsync(
        IServiceProvider services,
        RestApiOptions options,
        CancellationToken cancellationToken
    )
    {
        var api = new RestApi(services, options);
        try
        {
            api._tls.ApplyOptions(options.Tls);
            api._access = await api.LoadAccessRulesAsync(options, cancellationToken);
            return api;
        }
        catch (ConfigurationException)
        {
            await api.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts listening, unless the API listens already.</summary>
    /// <exception cref="ConfigurationException">The API cannot listen on <c>restapi.listen</c>.</exception>
    public async Task StartAsync(CancellationToken cancellationToken) =>
        _listener ??= await ListenAsync(_options, cancellationToken);

    /// <summary>
    /// Applies changed settings and certificate files. If <c>restapi.listen</c> has changed, moves the listener. If the
    /// move fails, the old listener stays.
    /// </summary>
    /// <remarks>
    /// TLS settings and access rules are applied together or not at all. When an operator replaces the password with
    /// client certificates, the API must never be left with neither.
    /// </remarks>
    public async Task ApplyAsync(RestApiOptions options, CancellationToken cancellationToken)
    {
        // Load the access rules before applying the TLS settings, because loading may wait for DNS. In the other order,
        // the API could be unprotected during that wait: client certificates no longer required, and the new password
        // not yet required.
        var access = await LoadAccessRulesAsync(options, cancellationToken);
        var effectiveTls = ApplyTls(options.Tls);
        if (effectiveTls != options.Tls)
        {
            // The new TLS settings were rejected, so keep the previous access rules and address as well.
            options = options with
            {
                Tls = effectiveTls,
                Authentication = _options.Authentication,
                Allowlist = _options.Allowlist,
                AllowlistIncludeMembers = _options.AllowlistIncludeMembers,
                ListenHost = _options.ListenHost, // The new address might be unsafe with the old TLS settings.
                ListenPort = _options.ListenPort,
                ConnectAddress = _options.ConnectAddress,
            };
            access = await LoadAccessRulesAsync(options, cancellationToken);
        }

        _access = access;
        var hasNewAddress = (options.ListenHost, options.ListenPort) != (_options.ListenHost, _options.ListenPort);
        var mustMove = hasNewAddress && IsListening;
        _options = !mustMove
            ? options
            : options with
            {
                ListenHost = _options.ListenHost,
                ListenPort = _options.ListenPort,
                ConnectAddress = _options.ConnectAddress,
            };
        _pendingMove = mustMove ? options : null;
        await TryMoveAsync(cancellationToken);
    }

    /// <summary>Moves the listener to a changed <c>restapi.listen</c>, if any. A failure is logged.</summary>
    public async Task TryMoveAsync(CancellationToken cancellationToken)
    {
        if (_pendingMove is not { } options || _listener is not { } old)
        {
            return;
        }

        try
        {
            _listener = await ListenAsync(options, cancellationToken);
            _options = options;
            _pendingMove = null;
            await old.DisposeAsync();
        }
        catch (ConfigurationException e)
        {
            RestLog.ListenChangeFailed(_logger, e.Message);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        if (_listener is not null)
        {
            await _listener.DisposeAsync();
        }

        _stop.Dispose();
    }

    private Task<AccessRules> LoadAccessRulesAsync(RestApiOptions options, CancellationToken cancellationToken) =>
        AccessRules.LoadAsync(options, _host.FindCaller, _host.Clock, _logger, cancellationToken);

    private RestClusterReader CreateClusterReader(IDcs dcs, StatusResponseCache statusCache)
    {
        var cancellationToken = _stop.Token;
        var read = new CoalescedQuery<ClusterState>(
            ReadAsync,
            () => statusCache.RetryTimeout,
            _host.Clock,
            cancellationToken
        );
        return new RestClusterReader(dcs, statusCache, read);

        async Task<ClusterState?> ReadAsync()
        {
            var reading = await dcs.ReadFreshAsync(statusCache.Now + statusCache.RetryTimeout, cancellationToken);
            return (reading as DcsReading.Available)?.Cluster;
        }
    }

    private StatusEndpoints CreateStatusEndpoints(IServiceProvider services, StatusResponseCache statusCache)
    {
        var cancellationToken = _stop.Token;
        var clock = _host.Clock;
        var dcs = services.GetRequiredService<IDcs>();
        var log = services.GetRequiredService<ILogStatistics>();
        var findings = services.GetService<FindingSource>()
            ?? (_ => Task.FromResult((Array.Empty<Finding>(), MemberReadings.None)));
        var metrics = services.GetServices<FeatureMetrics>().ToList();
        FeatureMetrics writeMetrics = (writer, status) => metrics.ForEach(write => write(writer, status));
        return new StatusEndpoints(
            services.GetRequiredService<ScopedMemberName>(),
            statusCache,
            Clusters,
            new FreshStatusProvider(
                statusCache,
                services.GetRequiredService<IServerProbe>(),
                findings,
                clock,
                cancellationToken
            ),
            () => new(log.QueueLength, log.RecordsLost, GetRoundTrips(), _tls.Current?.NotAfter, writeMetrics)
        );

        DelayHistogram GetRoundTrips() => (dcs as IAgentDcs)?.RoundTrips ?? DelayHistogram.Empty;
    }

    private async Task<HttpServer> ListenAsync(RestApiOptions options, CancellationToken cancellationToken)
    {
        var host = options.ListenHost;
        var port = options.ListenPort;
        var server = new HttpServer(
            new("REST API", _tls, _host.Clock, _logger)
            {
                AcceptsNonstandardRequests = true,
                ClientTimeout = _host.ClientTimeout,
                ShutdownTimeout = TimeSpan.FromSeconds(1),
                ReleaseMemory = _host.ReleaseMemory,
            }
        );
        try
        {
            await server.StartAsync((host, port), app => _pipeline.Configure(app, Endpoints), cancellationToken);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            await server.DisposeAsync();

            // The first part of the message is Patroni's wording.
            throw new ConfigurationException(
                $"Couldn't start a service on '{host}:{port}', please check your `restapi.listen` configuration"
                    + $" ({e.GetBaseException().Message})"
            );
        }

        var urls = server.Addresses.Select(url => $"{url.Scheme}://{url.Host}:{url.Port}");
        RestLog.Listening(_logger, string.Join(", ", urls));
        return server;
    }

    private RestTlsOptions? ApplyTls(RestTlsOptions? requested)
    {
        try
        {
            _tls.ApplyOptions(requested);
            return requested;
        }
        catch (ConfigurationException e)
        {
            TlsLog.ReloadFailed(_logger, e.Message);
            return _options.Tls;
        }
    }
}
