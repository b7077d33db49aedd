using HaAgent.Configuration.Options;
using HaAgent.Events;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;
using HaAgent.Platform;
using HaAgent.Rest.AccessControl;
using HaAgent.Rest.Endpoints;
using HaAgent.Rest.Http;
using HaAgent.Rest.Metrics;
using HaAgent.Rest.Status;
using HaAgent.Rest.Tls;
using HaAgent.Runtime.Requests;
using HaAgent.Runtime.Status;

namespace HaAgent.Rest;

/// <summary>The components and data sources that the REST API uses.</summary>
internal sealed record RestDependencies
{
    public required NodeName Name { get; init; }
    public required string Scope { get; init; }
    public required StatusCache PublishedStatus { get; init; }
    public required IDcs Dcs { get; init; }
    public required IServerWal Postgres { get; init; }
    public required RequestQueue RequestQueue { get; init; }

    /// <summary>The source of <c>/events</c>; null to treat that path like any unknown one.</summary>
    public EventRecorder? Events { get; init; }
    public required TimeProvider Clock { get; init; }
    public required ILoggerFactory LoggerFactory { get; init; }

    /// <summary>Returns the number of log records waiting to be written.</summary>
    public required Func<int> LogQueueLength { get; init; }

    /// <summary>Returns the number of log records lost since the agent started.</summary>
    public required Func<long> LogRecordsLost { get; init; }

    /// <summary>Returns the latency of individual DCS requests since the agent started.</summary>
    public Func<DelayHistogram> DcsRoundTrips { get; init; } = static () => DelayHistogram.Empty;

    /// <summary>
    /// Returns the catalog of parameters that the local PostgreSQL server accepts; null if it is not known yet.
    /// </summary>
    public Func<IParameterCatalog?> Catalog { get; init; } = static () => null;

    /// <summary>The source of the responses to <c>haagentctl doctor</c>. If it is null, they have status 503.</summary>
    public IDoctorSource? Doctor { get; init; }

    /// <summary>
    /// How long a client may keep the HTTP server waiting. Must exceed one second, because Kestrel checks timeouts once
    /// per second.
    /// </summary>
    public TimeSpan ClientTimeout { get; init; } = HttpListener.DefaultClientTimeout;

    /// <inheritdoc cref="ListenerContext.OpenFileLimit"/>
    public int OpenFileLimit { get; init; } = ProcessResources.GetOpenFileLimit();

    /// <inheritdoc cref="ListenerContext.ReleaseMemory"/>
    public Action ReleaseMemory { get; init; } = static () => { };
}

/// <summary>
/// The running REST API. Connects the endpoints to a listener, and applies changed settings without a restart.
/// </summary>
internal sealed class RestApi : IAsyncDisposable
{
    private readonly RestDependencies _dependencies;
    private readonly ILogger _logger;
    private readonly TlsAcceptor _tls;
    private readonly ReplyWriter _writer;
    private readonly ReplyWriter _secureWriter;
    private readonly RestRouter _router;
    private readonly CancellationTokenSource _stop = new();
    private RestApiOptions _options;
    private RestApiOptions? _pendingMove;
    private HttpListener? _listener;
    private bool _isUnprotected;

    private RestApi(RestDependencies dependencies, RestApiOptions options)
    {
        _dependencies = dependencies;
        _options = options;
        _logger = new ThrottledLogger(dependencies.LoggerFactory.CreateLogger("HaAgent.Rest"), dependencies.Clock);
        _tls = new TlsAcceptor(dependencies.Clock, _logger);
        _writer = new ReplyWriter(dependencies.Clock, GetServerHeader(options), options.HttpExtraHeaders);
        _secureWriter = new ReplyWriter(dependencies.Clock, GetServerHeader(options), options.HttpsExtraHeaders);
        _router = CreateRouter(dependencies, _stop.Token);
    }

    /// <summary>The addresses on which the API listens.</summary>
    public IReadOnlyList<Uri> Addresses => _listener?.Addresses ?? [];

    /// <summary>
    /// The URL to publish to the other members. It reflects only the settings that were applied successfully.
    /// </summary>
    public string ApiUrl => _options.ApiUrl;

    /// <summary>The TLS settings in force. The web page uses them too.</summary>
    public TlsAcceptor Tls => _tls;

    /// <summary>The access rules in force. The web page uses them too.</summary>
    public AccessRules Access => _router.Access!; // StartAsync has set them.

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
            api.ApplyAccessRules(
                await AccessRules.LoadAsync(options, dependencies.Clock, api._logger, cancellationToken)
            );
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

        ApplyAccessRules(access);
        _writer.SetHeaders(GetServerHeader(options), options.HttpExtraHeaders);
        _secureWriter.SetHeaders(GetServerHeader(options), options.HttpsExtraHeaders);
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

    private RestRouter CreateRouter(RestDependencies dependencies, CancellationToken cancellationToken)
    {
        var (dcs, clock) = (dependencies.Dcs, dependencies.Clock);
        var statusCache = new StatusResponseCache(
            dependencies.PublishedStatus,
            clock,
            dependencies.LogQueueLength,
            dependencies.LogRecordsLost
        );
        var dcsRead = new CoalescedQuery<ClusterState>(
            ReadDcsAsync,
            () => statusCache.RetryTimeout,
            clock,
            cancellationToken
        );
        var status = new StatusEndpoints(
            new ScopedMemberName(dependencies.Scope, dependencies.Name),
            statusCache,
            dcs,
            new FreshStatusProvider(statusCache, dependencies.Postgres, clock, cancellationToken),
            dcsRead,
            GetProcessStatistics
        );
        var config = new ConfigEndpoints(dcs, clock, status, new ConfigValidator(dependencies.Catalog));
        var dispatcher = new OperatorRequestDispatcher(dependencies.RequestQueue, clock);
        var operators = new OperatorEndpoints(dispatcher, dcs, statusCache, status, clock, _logger);
        var failsafe = new FailsafeEndpoint(dependencies.RequestQueue, statusCache, dcs, clock);
        var restarts = new RestartEndpoints(dispatcher, statusCache, clock);
        return new RestRouter(status, config, operators, restarts, failsafe, _logger)
        {
            Events = dependencies.Events is { } recorder ? new EventEndpoints(recorder) : null,
            Wal = new WalEndpoint(dcs, dependencies.Postgres),
            Doctor = new DoctorEndpoints(dependencies.Doctor, statusCache, _tls, clock, cancellationToken),
        };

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
            _tls.Current?.NotAfter
        );

    private async Task<HttpListener> ListenAsync(RestApiOptions options, CancellationToken cancellationToken)
    {
        var context = new ListenerContext(
            _router.RouteAsync,
            _writer,
            _secureWriter,
            _tls,
            _dependencies.Clock,
            _dependencies.ClientTimeout
        )
        {
            Logger = _logger,
            OpenFileLimit = _dependencies.OpenFileLimit,
            ReleaseMemory = _dependencies.ReleaseMemory,
        };
        var listener = await HttpListener.StartAsync(
            (options.ListenHost, options.ListenPort),
            options.RequestQueueSize,
            context,
            _dependencies.LoggerFactory,
            cancellationToken
        );
        var scheme = _tls.Current is null ? "http" : "https";
        RestLog.Listening(
            _logger,
            string.Join(", ", listener.Addresses.Select(url => $"{scheme}://{url.Host}:{url.Port}"))
        );
        return listener;
    }

    private void ApplyAccessRules(AccessRules access)
    {
        _router.SetAccessRules(access);
        if (!access.IsProtected && !_isUnprotected)
        {
            RestLog.Unprotected(_logger);
        }

        _isUnprotected = !access.IsProtected;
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

    private static string GetServerHeader(RestApiOptions options) =>
        options.ServerTokens switch
        {
            ServerTokens.Minimal => $"Patroni/{ProductVersion.Patroni}",
            ServerTokens.ProductOnly => "Patroni",
            _ => $"HaAgent/{ProductVersion.Current}",
        };
}
