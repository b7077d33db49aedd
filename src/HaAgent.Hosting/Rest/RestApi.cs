using HaAgent.Configuration.Options;
using HaAgent.Hosting.Logging;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.Endpoints;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Hosting.Rest.Metrics;
using HaAgent.Hosting.Rest.Status;
using HaAgent.Hosting.Rest.Tls;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;

namespace HaAgent.Hosting.Rest;

/// <summary>
/// The running REST API. Connects the endpoints to a listener, and applies changed settings without a restart.
/// </summary>
internal sealed class RestApi : IAsyncDisposable
{
    private readonly RestDependencies _dependencies;
    private readonly ILogger _logger;
    private readonly TlsAcceptor _tls;
    private readonly RestPipeline _pipeline;
    private readonly CancellationTokenSource _stop = new();
    private volatile RestApiOptions _options;
    private volatile AccessRules? _access;
    private RestApiOptions? _pendingMove;
    private HttpServer? _listener;

    private RestApi(RestDependencies dependencies, RestApiOptions options)
    {
        _dependencies = dependencies;
        _options = options;
        _logger = new ThrottledLogger(dependencies.LoggerFactory.CreateLogger("HaAgent.Rest"), dependencies.Clock);
        _tls = new TlsAcceptor(dependencies.Clock, _logger);
        var statusCache = new StatusResponseCache(
            dependencies.PublishedStatus,
            dependencies.Clock,
            dependencies.LogQueueLength,
            dependencies.LogRecordsLost
        );
        var status = CreateStatusEndpoints(statusCache, _stop.Token);
        var failsafe = new FailsafeEndpoint(dependencies, statusCache);
        _pipeline = new RestPipeline(() => (_options, Access), status, failsafe, dependencies.Clock, _logger);
        Endpoints =
        [
            status,
            failsafe,
            new ConfigEndpoints(dependencies, status, _logger),
            new OperatorEndpoints(dependencies, status, _logger),
            new WalEndpoint(dependencies.Dcs, dependencies.Postgres),
            .. dependencies.Endpoints,
        ];
    }

    public IReadOnlyList<IRestEndpoints> Endpoints { get; }

    /// <summary>The addresses on which the API listens.</summary>
    public IReadOnlyList<Uri> Addresses => _listener?.Addresses ?? [];

    /// <summary>
    /// The URL to publish to the other members. It reflects only the settings that were applied successfully.
    /// </summary>
    public string ApiUrl => _options.ApiUrl;

    /// <summary>The TLS settings in force. The web page uses them too.</summary>
    public TlsAcceptor Tls => _tls;

    /// <summary>The access rules in force. The web page uses them too.</summary>
    public AccessRules Access => _access!; // StartAsync has set them.

    public int ConnectionCount => _listener?.ConnectionCount ?? 0;

    /// <summary>
    /// Whether <c>restapi.listen</c> has changed and the listener has not moved to the new address yet.
    /// </summary>
    public bool HasPendingMove => _pendingMove is not null;

    /// <summary>Starts listening.</summary>
    /// <exception cref="ConfigurationException">
    /// The API cannot listen on <c>restapi.listen</c>, or a certificate file is unusable.
    /// </exception>
    public static async Task<RestApi> StartAsync(
        RestDependencies dependencies,
        RestApiOptions options,
        CancellationToken cancellationToken
    )
    {
        var api = new RestApi(dependencies, options);
        try
        {
            api._tls.ApplyOptions(options.Tls);
            api._access = await AccessRules.LoadAsync(options, dependencies.Clock, api._logger, cancellationToken);
            api._listener = await api.ListenAsync(options, cancellationToken);
            return api;
        }
        catch (ConfigurationException)
        {
            await api.DisposeAsync();
            throw;
        }
    }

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
        var access = await AccessRules.LoadAsync(options, _dependencies.Clock, _logger, cancellationToken);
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
            access = await AccessRules.LoadAsync(options, _dependencies.Clock, _logger, cancellationToken);
        }

        _access = access;
        var hasNewAddress = (options.ListenHost, options.ListenPort) != (_options.ListenHost, _options.ListenPort);
        _options = !hasNewAddress
            ? options
            : options with
            {
                ListenHost = _options.ListenHost,
                ListenPort = _options.ListenPort,
                ConnectAddress = _options.ConnectAddress,
            };
        _pendingMove = hasNewAddress ? options : null;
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

    private StatusEndpoints CreateStatusEndpoints(StatusResponseCache statusCache, CancellationToken cancellationToken)
    {
        var (dcs, clock) = (_dependencies.Dcs, _dependencies.Clock);
        return new StatusEndpoints(
            new ScopedMemberName(_dependencies.Scope, _dependencies.Name),
            statusCache,
            dcs,
            new FreshStatusProvider(
                statusCache,
                _dependencies.Postgres,
                _dependencies.GetFindingsAsync,
                clock,
                cancellationToken
            ),
            new CoalescedQuery<ClusterState>(ReadDcsAsync, () => statusCache.RetryTimeout, clock, cancellationToken),
            GetProcessStatistics
        );

        async Task<ClusterState?> ReadDcsAsync()
        {
            var reading = await dcs.ReadFreshAsync(statusCache.Now + statusCache.RetryTimeout, cancellationToken);
            return (reading as DcsReading.Available)?.Cluster;
        }
    }

    private ProcessStatistics GetProcessStatistics() =>
        new(
            _dependencies.LogQueueLength(),
            _dependencies.LogRecordsLost(),
            _dependencies.DcsRoundTrips(),
            _tls.Current?.NotAfter,
            _dependencies.Metrics
        );

    private async Task<HttpServer> ListenAsync(RestApiOptions options, CancellationToken cancellationToken)
    {
        var (host, port) = (options.ListenHost, options.ListenPort);
        var server = new HttpServer(
            new("REST API", _tls, _dependencies.Clock, _logger)
            {
                AcceptsNonstandardRequests = true,
                ClientTimeout = _dependencies.ClientTimeout,
                ShutdownTimeout = TimeSpan.FromSeconds(1),
                ReleaseMemory = _dependencies.ReleaseMemory,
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
