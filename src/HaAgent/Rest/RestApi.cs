using HaAgent.Configuration.Options;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Rest.Http;
using HaAgent.Rest.Tls;
using HaAgent.Runtime;

namespace HaAgent.Rest;

/// <summary>The components and data sources that the REST API uses.</summary>
internal sealed record RestInputs
{
    public required NodeName Name { get; init; }
    public required string Scope { get; init; }
    public required StatusBoard Board { get; init; }
    public required IDcs Dcs { get; init; }
    public required IPostgresServer Postgres { get; init; }
    public required Mailbox Mailbox { get; init; }
    public required TimeProvider Clock { get; init; }
    public required ILoggerFactory Logs { get; init; }

    /// <summary>Returns the number of log records waiting to be written.</summary>
    public required Func<int> LogQueueLength { get; init; }

    /// <summary>Returns the number of log records lost since the agent started.</summary>
    public required Func<long> LogRecordsLost { get; init; }

    /// <summary>Returns the latency of individual DCS requests since the agent started.</summary>
    public Func<DelayHistogram> StoreRoundTrips { get; init; } = static () => DelayHistogram.Empty;

    /// <summary>Returns the local server's parameter catalog, or null.</summary>
    public Func<IParameterCatalog?> Catalog { get; init; } = static () => null;

    /// <summary>
    /// How long a client may keep the server waiting. Must exceed one second, because Kestrel checks timeouts once per
    /// second.
    /// </summary>
    public TimeSpan ClientTimeout { get; init; } = HttpListener.DefaultClientTimeout;

    /// <inheritdoc cref="ConnectionParts.OpenFileLimit"/>
    public int OpenFileLimit { get; init; } = ProcessResources.OpenFileLimit();

    /// <inheritdoc cref="ConnectionParts.ReleaseMemory"/>
    public Action ReleaseMemory { get; init; } = static () => { };
}

/// <summary>
/// The running REST API. Connects the endpoints to a listener, and applies changed settings without a restart.
/// </summary>
internal sealed class RestApi : IAsyncDisposable
{
    private readonly RestInputs _inputs;
    private readonly ILogger _logger;
    private readonly TlsDoor _tls;
    private readonly ReplyWriter _writer;
    private readonly ReplyWriter _secureWriter;
    private readonly RestRouter _router;
    private readonly CancellationTokenSource _stop = new();
    private RestApiOptions _options;
    private RestApiOptions? _pendingMove;
    private HttpListener? _listener;
    private bool _isUnprotected;

    private RestApi(RestInputs inputs, RestApiOptions options)
    {
        _inputs = inputs;
        _options = options;
        _logger = new ThrottledLogger(inputs.Logs.CreateLogger("HaAgent.Rest"), inputs.Clock);
        _tls = new TlsDoor(inputs.Clock, _logger);
        _writer = new ReplyWriter(inputs.Clock, ServerHeader(options), options.HttpExtraHeaders);
        _secureWriter = new ReplyWriter(inputs.Clock, ServerHeader(options), options.HttpsExtraHeaders);
        var stop = _stop.Token; // Read the token now, because a queued query may outlive the token source.
        var answers = new StatusAnswers(inputs.Board, inputs.Clock, inputs.LogQueueLength, inputs.LogRecordsLost);
        var store = new SharedQuestion<ClusterState>(ReadStoreAsync, () => answers.RetryTimeout, inputs.Clock, stop);
        var status = new StatusEndpoints(
            new ScopedMemberName(inputs.Scope, inputs.Name),
            answers,
            inputs.Dcs,
            new FreshStatus(answers, inputs.Postgres, inputs.Clock, stop),
            store,
            () =>
                new ProcessFigures(
                    inputs.LogQueueLength(),
                    inputs.LogRecordsLost(),
                    inputs.StoreRoundTrips(),
                    _tls.Current?.NotAfter
                )
        );
        var config = new ConfigEndpoints(inputs.Dcs, inputs.Clock, status, new ConfigValidator(inputs.Catalog));
        var desk = new RequestDesk(inputs.Mailbox, inputs.Clock);
        var operators = new OperatorEndpoints(desk, inputs.Dcs, answers, status, inputs.Clock, _logger);
        var failsafe = new FailsafeEndpoint(inputs.Mailbox, answers, inputs.Dcs, inputs.Clock);
        var restarts = new RestartEndpoints(desk, answers, inputs.Clock);
        _router = new RestRouter(status, config, operators, restarts, failsafe, _logger);

        async Task<ClusterState?> ReadStoreAsync()
        {
            var reading = await inputs.Dcs.ReadFreshAsync(answers.Now + answers.RetryTimeout, stop);
            return (reading as DcsReading.Answered)?.Cluster;
        }
    }

    /// <summary>The addresses on which the API listens.</summary>
    public IReadOnlyList<Uri> Addresses => _listener?.Addresses ?? [];

    /// <summary>
    /// The URL to publish to the other members. It reflects only the settings that were applied successfully.
    /// </summary>
    public string ApiUrl => _options.ApiUrl;

    public int ConnectionCount => _listener?.ConnectionCount ?? 0;

    /// <summary>Whether the API could not yet move to a changed <c>restapi.listen</c>.</summary>
    public bool HasPendingMove => _pendingMove is not null;

    /// <summary>Starts listening.</summary>
    /// <exception cref="ConfigurationException">
    /// The API cannot listen on <c>restapi.listen</c>, or a certificate file is unusable.
    /// </exception>
    public static async Task<RestApi> StartAsync(RestInputs inputs, RestApiOptions options, CancellationToken stop)
    {
        var api = new RestApi(inputs, options);
        try
        {
            api._tls.Use(options.Tls);
            api.Use(await AccessRules.LoadAsync(options, inputs.Clock, api._logger, stop));
            api._listener = await api.ListenAsync(options, stop);
            return api;
        }
        catch (ConfigurationException)
        {
            await api.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Applies changed settings and certificate files. A changed <c>restapi.listen</c> moves the listener; if that
    /// fails, the old listener stays.
    /// </summary>
    /// <remarks>
    /// TLS settings and access rules are applied together or not at all. When an operator replaces the password with
    /// client certificates, the API must never be left without either.
    /// </remarks>
    public async Task ApplyAsync(RestApiOptions options, CancellationToken stop)
    {
        // Resolve names first, so that there is no gap between dropping client certificates and requiring a password.
        var access = await AccessRules.LoadAsync(options, _inputs.Clock, _logger, stop);
        var inForce = TlsInForce(options.Tls);
        if (inForce != options.Tls)
        {
            options = options with
            {
                Tls = inForce,
                Authentication = _options.Authentication,
                Allowlist = _options.Allowlist,
                AllowlistIncludeMembers = _options.AllowlistIncludeMembers,
                ListenHost = _options.ListenHost, // The new address may be safe only with the new TLS settings.
                ListenPort = _options.ListenPort,
                ConnectAddress = _options.ConnectAddress,
            };
            access = await AccessRules.LoadAsync(options, _inputs.Clock, _logger, stop);
        }

        Use(access);
        _writer.Redecorate(ServerHeader(options), options.HttpExtraHeaders);
        _secureWriter.Redecorate(ServerHeader(options), options.HttpsExtraHeaders);
        var moves = (options.ListenHost, options.ListenPort) != (_options.ListenHost, _options.ListenPort);
        _options = !moves
            ? options
            : options with
            {
                ListenHost = _options.ListenHost,
                ListenPort = _options.ListenPort,
                ConnectAddress = _options.ConnectAddress,
            };
        _pendingMove = moves ? options : null;
        await TryMoveAsync(stop);
    }

    /// <summary>Moves the listener to a changed <c>restapi.listen</c>, if any. A failure is logged.</summary>
    public async Task TryMoveAsync(CancellationToken stop)
    {
        if (_pendingMove is not { } options || _listener is not { } old)
        {
            return;
        }

        try
        {
            _listener = await ListenAsync(options, stop);
            _options = options;
            _pendingMove = null;
            await old.DisposeAsync();
        }
        catch (ConfigurationException e)
        {
            RestLog.CouldNotMove(_logger, e.Message);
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

    private async Task<HttpListener> ListenAsync(RestApiOptions options, CancellationToken stop)
    {
        var parts = new ConnectionParts(
            _router.AnswerAsync,
            _writer,
            _secureWriter,
            _tls,
            _inputs.Clock,
            _inputs.ClientTimeout
        )
        {
            Logger = _logger,
            OpenFileLimit = _inputs.OpenFileLimit,
            ReleaseMemory = _inputs.ReleaseMemory,
        };
        var listener = await HttpListener.StartAsync(
            (options.ListenHost, options.ListenPort),
            options.RequestQueueSize,
            parts,
            _inputs.Logs,
            stop
        );
        RestLog.Listening(_logger, string.Join(", ", listener.Addresses.Select(url => $"{url.Host}:{url.Port}")));
        return listener;
    }

    private void Use(AccessRules access)
    {
        _router.Use(access);
        if (!access.IsProtected && !_isUnprotected)
        {
            RestLog.Unprotected(_logger);
        }

        _isUnprotected = !access.IsProtected;
    }

    private RestTlsOptions? TlsInForce(RestTlsOptions? asked)
    {
        try
        {
            _tls.Use(asked);
            return asked;
        }
        catch (ConfigurationException e)
        {
            TlsLog.Kept(_logger, e.Message);
            return _options.Tls;
        }
    }

    private static string ServerHeader(RestApiOptions options) =>
        options.ServerTokens switch
        {
            ServerTokens.Minimal => $"Patroni/{ProductVersion.Compatibility}",
            ServerTokens.ProductOnly => "Patroni",
            _ => $"HaAgent/{ProductVersion.Own}",
        };
}
