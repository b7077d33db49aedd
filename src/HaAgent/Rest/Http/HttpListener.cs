using System.Net;
using System.Text;
using HaAgent.Core.Settings;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Options;

namespace HaAgent.Rest.Http;

/// <summary>Kestrel, without the web framework above it and the host around it.</summary>
internal sealed class HttpListener : IAsyncDisposable
{
    public const int MaxRequestLine = 65536;
    public const int MaxHeaderBytes = 32768;

    /// <summary>What a client usually has for the TLS handshake, for a head, and before it may be dropped for being slow.</summary>
    public static readonly TimeSpan DefaultClientTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Between two requests. Longer than the pause between two checks of common monitors.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(75);

    /// <summary>The rate at which a client must send or read once its time is up, in bytes a second. Slower ones are disconnected.</summary>
    private const int SlowestClient = 4096;

    private readonly CancellationTokenSource _stop = new();
    private readonly ConnectionParts _parts;
    private readonly SocketTransport _transport;
    private readonly KestrelServer _kestrel;

    private HttpListener(int backlog, ConnectionParts parts, ILoggerFactory logs)
    {
        _parts = parts;
        var slowest = new MinDataRate(SlowestClient, gracePeriod: parts.ClientTimeout);
        var options = new KestrelServerOptions
        {
            AddServerHeader = false,
            RequestHeaderEncodingSelector = _ => Encoding.Latin1, // any byte is a letter of it: nothing to refuse
            Limits =
            {
                MaxRequestLineSize = MaxRequestLine,
                MaxRequestHeadersTotalSize = MaxHeaderBytes,
                MaxRequestHeaderCount = 100,
                MaxRequestBodySize = RestRequest.MaxBody,
                RequestHeadersTimeout = parts.ClientTimeout,
                KeepAliveTimeout = IdleTimeout,
                MinRequestBodyDataRate = slowest,
                MinResponseDataRate = slowest,
            },
        };

        _transport = new(backlog, parts);
        _kestrel = new(Options.Create(options), _transport, new KestrelLogs(logs, parts.Clock));
    }

    public int ConnectionCount => _transport.ConnectionCount;

    /// <summary>Where it listens, with the port that was given for 0.</summary>
    public IReadOnlyList<Uri> Addresses =>
        [.. (_kestrel.Features.Get<IServerAddressesFeature>()?.Addresses ?? []).Select(Reachable)];

    /// <param name="listen"><c>restapi.listen</c>: host (empty or <c>*</c>: all interfaces) and port.</param>
    /// <exception cref="ConfigurationException">The address cannot be listened on.</exception>
    public static async Task<HttpListener> StartAsync(
        (string Host, int Port) listen,
        int backlog,
        ConnectionParts parts,
        ILoggerFactory logs,
        CancellationToken stop
    )
    {
        var listener = new HttpListener(backlog, parts, logs);
        try
        {
            var addresses = await ResolveAsync(listen.Host, stop).ConfigureAwait(false);
            if (addresses is null)
            {
                listener._kestrel.Options.ListenAnyIP(listen.Port, listener.Serve);
            }

            foreach (var address in addresses ?? [])
            {
                listener._kestrel.Options.Listen(address, listen.Port, listener.Serve);
            }

            await listener._kestrel.StartAsync(new Application(), stop).ConfigureAwait(false);
            return listener;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            await listener.DisposeAsync().ConfigureAwait(false);
            throw new ConfigurationException(
                $"Couldn't start a service on '{listen.Host}:{listen.Port}', please check your `restapi.listen` configuration"
                    + $" ({e.GetBaseException().Message})"
            );
        }
    }

    /// <summary>Closes idle connections at once and waits up to a second for answers under way.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(1));
        await _kestrel.StopAsync(timeout.Token).ConfigureAwait(false);
        _kestrel.Dispose();
        _transport.Dispose();
        _stop.Dispose();
    }

    private static Uri Reachable(string address) => new(address.Replace("[::]", "[::1]", StringComparison.Ordinal));

    /// <returns>Null for all interfaces.</returns>
    private static async Task<IReadOnlyList<IPAddress>?> ResolveAsync(string host, CancellationToken stop)
    {
        if (host is "" or "*")
        {
            return null;
        }

        if (IPAddress.TryParse(host, out var address))
        {
            return [address];
        }

        var found = await Dns.GetHostAddressesAsync(host, stop).ConfigureAwait(false);
        return [.. found.Distinct()];
    }

    private void Serve(ListenOptions endpoint)
    {
        endpoint.Protocols = HttpProtocols.Http1;
        endpoint.Use(http => connection => ServeAsync(connection, http));
    }

    private Task ServeAsync(ConnectionContext context, ConnectionDelegate http)
    {
        var connection = new HttpConnection((ClientConnection)context, _parts, _stop.Token);
        context.Features.Set(connection);
        return connection.RunAsync(http);
    }

    /// <summary>Below the warning level, Kestrel logs the mistakes of clients, with stack traces.</summary>
    private sealed class KestrelLogs(ILoggerFactory logs, TimeProvider clock) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) =>
            new ThrottledLogger(logs.CreateLogger(categoryName), clock, minimum: LogLevel.Warning);

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose()
        {
            // The agent owns the log.
        }
    }

    /// <summary>What Kestrel gives its requests to: the connection that they came on.</summary>
    private sealed class Application : IHttpApplication<IFeatureCollection>
    {
        public IFeatureCollection CreateContext(IFeatureCollection contextFeatures) => contextFeatures;

        public Task ProcessRequestAsync(IFeatureCollection context) =>
            context.GetRequiredFeature<HttpConnection>().AnswerAsync(context);

        public void DisposeContext(IFeatureCollection context, Exception? exception) { }
    }
}
