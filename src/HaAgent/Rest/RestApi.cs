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

/// <summary>What the REST API answers from.</summary>
/// <param name="LogQueueLength">Log records waiting to be written.</param>
/// <param name="LogRecordsLost">Log records dropped since the start.</param>
internal sealed record RestInputs(
    NodeName Name,
    string Scope,
    StatusBoard Board,
    IDcs Dcs,
    IPostgresServer Postgres,
    Mailbox Mailbox,
    TimeProvider Clock,
    ILoggerFactory Logs,
    Func<int> LogQueueLength,
    Func<long> LogRecordsLost
)
{
    /// <summary>How long the store took to answer single requests since the start.</summary>
    public Func<DelayHistogram> StoreRoundTrips { get; init; } = static () => DelayHistogram.Empty;

    /// <summary>Returns the local server's parameter catalog, or null.</summary>
    public Func<IParameterCatalog?> Catalog { get; init; } = static () => null;

    /// <summary>How long a client may keep the server waiting. More than a second, as Kestrel looks once a second.</summary>
    public TimeSpan ClientTimeout { get; init; } = HttpListener.DefaultClientTimeout;

    /// <summary>How many files the process may open. Clients get half of them at most.</summary>
    public int OpenFileLimit { get; init; } = ProcessResources.OpenFileLimit();

    /// <summary>Called on the thread pool some seconds after a high load has ended.</summary>
    public Action ReleaseMemory { get; init; } = static () => { };
}

/// <summary>The REST API of the agent: listening, and taking changed settings while it does.</summary>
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
        _tls = new(inputs.Clock, _logger);
        _writer = new(inputs.Clock, ServerHeader(options), options.HttpExtraHeaders);
        _secureWriter = new(inputs.Clock, ServerHeader(options), options.HttpsExtraHeaders);
        var stop = _stop.Token; // a question that waits for its turn may outlive the source of the token
        var answers = new StatusAnswers(inputs.Board, inputs.Clock, inputs.LogQueueLength, inputs.LogRecordsLost);
        var store = new SharedQuestion<ClusterState>(ReadStoreAsync, () => answers.RetryTimeout, inputs.Clock, stop);
        var status = new StatusEndpoints(
            inputs.Name,
            inputs.Scope,
            answers,
            inputs.Dcs,
            new(answers, inputs.Postgres, inputs.Clock, stop),
            store,
            () =>
                new(inputs.LogQueueLength(), inputs.LogRecordsLost(), inputs.StoreRoundTrips(), _tls.Current?.NotAfter)
        );
        var config = new ConfigEndpoints(inputs.Dcs, inputs.Clock, status, new(inputs.Catalog));
        var desk = new RequestDesk(inputs.Mailbox, inputs.Clock);
        var operators = new OperatorEndpoints(desk, inputs.Dcs, answers, status, inputs.Clock, _logger);
        var failsafe = new FailsafeEndpoint(inputs.Mailbox, answers, inputs.Dcs, inputs.Clock);
        _router = new(status, config, operators, new(desk, answers, inputs.Clock), failsafe, _logger);

        async Task<ClusterState?> ReadStoreAsync()
        {
            var reading = await inputs
                .Dcs.ReadFreshAsync(answers.Now + answers.RetryTimeout, stop)
                .ConfigureAwait(false);
            return (reading as DcsReading.Answered)?.Cluster;
        }
    }

    /// <summary>Where it listens.</summary>
    public IReadOnlyList<Uri> Addresses => _listener?.Addresses ?? [];

    /// <summary>The address for the other members. It follows the settings that are really in force.</summary>
    public string ApiUrl => _options.ApiUrl;

    public int ConnectionCount => _listener?.ConnectionCount ?? 0;

    /// <summary>Whether the API could not yet move to a changed <c>restapi.listen</c>.</summary>
    public bool HasPendingMove => _pendingMove is not null;

    /// <exception cref="ConfigurationException">
    /// <c>restapi.listen</c> cannot be listened on, or a certificate's file cannot be used.
    /// </exception>
    public static async Task<RestApi> StartAsync(RestInputs inputs, RestApiOptions options, CancellationToken stop)
    {
        var api = new RestApi(inputs, options);
        try
        {
            api._tls.Use(options.Tls);
            api.Use(await AccessRules.LoadAsync(options, inputs.Clock, api._logger, stop).ConfigureAwait(false));
            api._listener = await api.ListenAsync(options, stop).ConfigureAwait(false);
            return api;
        }
        catch (ConfigurationException)
        {
            await api.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Applies changed settings and certificate files. A changed <c>listen</c> moves the listener; when that fails it stays where it is.
    /// </summary>
    /// <remarks>
    /// Changed TLS settings and access rules are applied together. An operator who replaces the password by certificates must never be without both.
    /// </remarks>
    public async Task ApplyAsync(RestApiOptions options, CancellationToken stop)
    {
        // Resolve names first: no time may pass between dropping client certificates and requiring a password.
        var access = await AccessRules.LoadAsync(options, _inputs.Clock, _logger, stop).ConfigureAwait(false);
        var inForce = TlsInForce(options.Tls);
        if (inForce != options.Tls)
        {
            options = options with
            {
                Tls = inForce,
                Authentication = _options.Authentication,
                Allowlist = _options.Allowlist,
                AllowlistIncludeMembers = _options.AllowlistIncludeMembers,
                ListenHost = _options.ListenHost, // the new address may be safe only with the new TLS settings
                ListenPort = _options.ListenPort,
                ConnectAddress = _options.ConnectAddress,
            };
            access = await AccessRules.LoadAsync(options, _inputs.Clock, _logger, stop).ConfigureAwait(false);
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
        await TryMoveAsync(stop).ConfigureAwait(false);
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
            _listener = await ListenAsync(options, stop).ConfigureAwait(false);
            _options = options;
            _pendingMove = null;
            await old.DisposeAsync().ConfigureAwait(false);
        }
        catch (ConfigurationException e)
        {
            RestLog.CouldNotMove(_logger, e.Message);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        if (_listener is not null)
        {
            await _listener.DisposeAsync().ConfigureAwait(false);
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
