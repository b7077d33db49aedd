using System.Net;
using System.Text;
using HaAgent.Model.Settings;
using HaAgent.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Options;

namespace HaAgent.Rest.Http;

/// <summary>An HTTP server that uses Kestrel directly, without the ASP.NET Core pipeline or host.</summary>
internal sealed class HttpListener : IAsyncDisposable
{
    public const int MaxRequestLine = 65536;
    public const int MaxHeaderBytes = 32768;

    /// <summary>
    /// The default timeout for the TLS handshake and for the request headers. It is also the grace period before
    /// <see cref="MinBytesPerSecond"/> is enforced.
    /// </summary>
    public static readonly TimeSpan DefaultClientTimeout = TimeSpan.FromSeconds(15);

    /// <summary>The keep-alive timeout. It is longer than the check interval of common monitoring tools.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(75);

    /// <summary>
    /// The minimum data rate. A client that sends or reads more slowly is disconnected once the client timeout has
    /// passed.
    /// </summary>
    private const int MinBytesPerSecond = 4096;

    private readonly CancellationTokenSource _stop = new();
    private readonly ListenerContext _context;
    private readonly SocketTransport _transport;
    private readonly KestrelServer _kestrel;

    private HttpListener(int backlog, ListenerContext context, ILoggerFactory loggerFactory)
    {
        _context = context;
        var minRate = new MinDataRate(MinBytesPerSecond, gracePeriod: context.ClientTimeout);
        var options = new KestrelServerOptions
        {
            AddServerHeader = false,
            // Every byte is valid Latin-1, so no header value is rejected.
            RequestHeaderEncodingSelector = _ => Encoding.Latin1,
            Limits =
            {
                MaxRequestLineSize = MaxRequestLine,
                MaxRequestHeadersTotalSize = MaxHeaderBytes,
                MaxRequestHeaderCount = 100,
                MaxRequestBodySize = RestRequest.MaxBodyBytes,
                RequestHeadersTimeout = context.ClientTimeout,
                KeepAliveTimeout = IdleTimeout,
                MinRequestBodyDataRate = minRate,
                MinResponseDataRate = minRate,
            },
        };

        _transport = new SocketTransport(backlog, context);
        _kestrel = new KestrelServer(
            Options.Create(options),
            _transport,
            new KestrelLoggerFactory(loggerFactory, context.Clock)
        );
    }

    public int ConnectionCount => _transport.ConnectionCount;

    /// <summary>
    /// The bound addresses. If port 0 was configured, the addresses contain the port that the kernel assigned.
    /// </summary>
    public IReadOnlyList<Uri> Addresses =>
        [.. (_kestrel.Features.Get<IServerAddressesFeature>()?.Addresses ?? []).Select(ToConnectableUri)];

    /// <param name="listen"><c>restapi.listen</c>: host (empty or <c>*</c>: all interfaces) and port.</param>
    /// <exception cref="ConfigurationException">The address cannot be listened on.</exception>
    public static async Task<HttpListener> StartAsync(
        (string Host, int Port) listen,
        int backlog,
        ListenerContext context,
        ILoggerFactory loggerFactory,
        CancellationToken cancellationToken
    )
    {
        var listener = new HttpListener(backlog, context, loggerFactory);
        try
        {
            var addresses = await ResolveAsync(listen.Host, cancellationToken);
            AddEndpoints(listener._kestrel.Options, addresses, listen.Port, listener.ConfigureEndpoint);
            await listener._kestrel.StartAsync(new Application(), cancellationToken);
            return listener;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            await listener.DisposeAsync();
            // The first part of the message is Patroni's wording.
            throw new ConfigurationException(
                $"Couldn't start a service on '{listen.Host}:{listen.Port}', please check your `restapi.listen` configuration"
                    + $" ({e.GetBaseException().Message})"
            );
        }
    }

    /// <summary>Closes idle connections at once, and waits up to one second for requests in progress.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(1));
        await _kestrel.StopAsync(timeout.Token);
        _kestrel.Dispose();
        _transport.Dispose();
        _stop.Dispose();
    }

    private static Uri ToConnectableUri(string address) =>
        new(address.Replace("[::]", "[::1]", StringComparison.Ordinal));

    /// <param name="addresses">The result of <see cref="ResolveAsync"/>.</param>
    public static void AddEndpoints(
        KestrelServerOptions kestrel,
        IReadOnlyList<IPAddress>? addresses,
        int port,
        Action<ListenOptions> configure
    )
    {
        if (addresses is null)
        {
            kestrel.ListenAnyIP(port, configure);
        }

        foreach (var address in addresses ?? [])
        {
            kestrel.Listen(address, port, configure);
        }
    }

    /// <summary>Returns the addresses to bind; null for all interfaces.</summary>
    public static async Task<IReadOnlyList<IPAddress>?> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        if (host is "" or "*")
        {
            return null;
        }

        var lookup = await HostResolver.Shared.ResolveAsync(host, HostResolver.CommandTimeout, cancellationToken);
        return lookup.Addresses.IsEmpty ? throw new HostLookupException(lookup.Problem!) : lookup.Addresses;
    }

    private void ConfigureEndpoint(ListenOptions endpoint)
    {
        endpoint.Protocols = HttpProtocols.Http1;
        endpoint.Use(http => connection => ServeAsync(connection, http));
    }

    private Task ServeAsync(ConnectionContext context, ConnectionDelegate http)
    {
        var connection = new HttpConnection((ClientConnection)context, _context, _stop.Token);
        context.Features.Set(connection);
        return connection.RunAsync(http);
    }

    /// <summary>
    /// Rate-limits Kestrel's log messages. Messages below Warning are dropped, because Kestrel uses those levels to log
    /// client errors with stack traces.
    /// </summary>
    private sealed class KestrelLoggerFactory(ILoggerFactory loggerFactory, TimeProvider clock) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) =>
            new ThrottledLogger(loggerFactory.CreateLogger(categoryName), clock, minimumLevel: LogLevel.Warning);

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose()
        {
            // The wrapped factory belongs to the agent, which disposes it.
        }
    }

    /// <summary>Passes each request from Kestrel to the <see cref="HttpConnection"/> on which it arrived.</summary>
    private sealed class Application : IHttpApplication<IFeatureCollection>
    {
        public IFeatureCollection CreateContext(IFeatureCollection contextFeatures) => contextFeatures;

        public Task ProcessRequestAsync(IFeatureCollection context) =>
            context.GetRequiredFeature<HttpConnection>().HandleRequestAsync(context);

        public void DisposeContext(IFeatureCollection context, Exception? exception) { }
    }
}
