using System.Net;
using System.Text;
using System.Text.Json;
using HaAgent.Hosting.Logging;
using HaAgent.Platform.Network;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Hosting.Rest.Http;

/// <summary>
/// An ASP.NET Core application on Kestrel whose use of memory and processors is bounded. The REST API and the web page
/// each have one. See docs/develop/adr/0065-one-http-stack.md.
/// </summary>
internal sealed class HttpServer(HttpServerOptions options) : IConnectionListenerFactory, IAsyncDisposable
{
    private const int MinBytesPerSecond = 4096;

    /// <summary>The keep-alive timeout. It is longer than the check interval of common monitoring tools.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(75);

    private readonly ConnectionTable _table = new(options);
    private readonly CancellationTokenSource _stop = new();
    private WebApplication? _application;

    public int ConnectionCount => _table.Count;

    /// <summary>The bound addresses. If port 0 was configured, they have the port that the kernel assigned.</summary>
    public IReadOnlyList<Uri> Addresses =>
        [.. (_application?.Urls ?? []).Select(url => new UriBuilder(url) { Scheme = Scheme }.Uri)];

    private string Scheme => options.Tls.Current is null ? "http" : "https";

    /// <summary>Creates an application that reads no configuration files and no environment variables.</summary>
    public static WebApplicationBuilder CreateBuilder(Action<JsonSerializerOptions> configureJson)
    {
        // Patroni ignores a fragment, which a health check sends if it was configured with a whole URL.
        AppContext.SetSwitch("Microsoft.AspNetCore.Server.Kestrel.AllowFragmentInRequestTarget", true);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ContentRootPath = "/" });
        builder.WebHost.UseKestrelCore();
        builder.Services.AddRoutingCore();
        builder.Services.AddSingleton<IHostLifetime, EmbeddedLifetime>();
        builder.Services.ConfigureHttpJsonOptions(json => configureJson(json.SerializerOptions));
        return builder;
    }

    /// <summary>Starts listening. Throws if the address cannot be resolved or bound.</summary>
    /// <param name="listen">An empty host or <c>*</c> means all interfaces.</param>
    /// <param name="configure">Adds the middleware and the endpoints.</param>
    public async Task StartAsync(
        (string Host, int Port) listen,
        Action<WebApplication> configure,
        CancellationToken cancellationToken
    )
    {
        var addresses = await ResolveAsync(listen.Host, cancellationToken);
        var builder = CreateBuilder(options.ConfigureJson);
        builder.Services.AddSingleton<ILoggerFactory>(new KestrelLoggerFactory(options));
        builder.Services.RemoveAll<IConnectionListenerFactory>().AddSingleton<IConnectionListenerFactory>(this);
        builder.WebHost.ConfigureKestrel(kestrel => ConfigureKestrel(kestrel, addresses, listen.Port));
        _application = builder.Build();
        _application.Use((context, next) => context.Request.GetSession().HandleRequestAsync(context, next));
        configure(_application);
        await _application.StartAsync(cancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        if (_application is not null)
        {
            using var timeout = new CancellationTokenSource(options.ShutdownTimeout);
            await _application.StopAsync(timeout.Token);
            await _application.DisposeAsync();
        }

        _table.Dispose();
    }

    ValueTask<IConnectionListener> IConnectionListenerFactory.BindAsync(
        EndPoint endpoint,
        CancellationToken cancellationToken
    ) => new(new ClientListener(ClientListener.Listen(endpoint), _table, options));

    /// <summary>Returns the addresses to bind; null for all interfaces.</summary>
    private static async Task<IReadOnlyList<IPAddress>?> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        if (host is "" or "*")
        {
            return null;
        }

        var lookup = await HostResolver.Shared.ResolveAsync(host, HostResolver.CommandTimeout, cancellationToken);
        return lookup.Addresses.IsEmpty ? throw new HostLookupException(lookup.Problem!) : lookup.Addresses;
    }

    private void ConfigureKestrel(KestrelServerOptions kestrel, IReadOnlyList<IPAddress>? addresses, int port)
    {
        kestrel.AddServerHeader = false;

        // Every byte is valid Latin-1, so no header value is rejected.
        kestrel.RequestHeaderEncodingSelector = _ => Encoding.Latin1;
        kestrel.Limits.MaxRequestLineSize = RequestHead.MaxRequestLine;
        kestrel.Limits.MaxRequestHeadersTotalSize = RequestHead.MaxHeaderBytes;
        kestrel.Limits.MaxRequestBodySize = options.MaxBodyBytes;
        kestrel.Limits.RequestHeadersTimeout = options.ClientTimeout;
        kestrel.Limits.KeepAliveTimeout = IdleTimeout;
        kestrel.Limits.MinRequestBodyDataRate = new MinDataRate(MinBytesPerSecond, options.ClientTimeout);
        kestrel.Limits.MinResponseDataRate = kestrel.Limits.MinRequestBodyDataRate;
        kestrel.ConfigureEndpointDefaults(endpoint =>
        {
            endpoint.Protocols = HttpProtocols.Http1;
            endpoint.Use(http =>
                client => new HttpSession((ClientConnection)client, options, _stop.Token).RunAsync(http)
            );
        });
        if (addresses is null)
        {
            kestrel.ListenAnyIP(port);
        }

        foreach (var address in addresses ?? [])
        {
            kestrel.Listen(address, port);
        }
    }

    /// <summary>Replaces the default lifetime, which would handle the signals of the agent's process.</summary>
    private sealed class EmbeddedLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    /// <summary>
    /// Passes on only Kestrel's warnings and errors, which include the exceptions of handlers. Its lower levels have a
    /// stack trace for each client error, and the host would log one for each failed start.
    /// </summary>
    private sealed class KestrelLoggerFactory(HttpServerOptions options) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) =>
            categoryName.Contains(".Kestrel", StringComparison.Ordinal)
                ? new ThrottledLogger(options.Logger, options.Clock, LogLevel.Warning)
                : NullLogger.Instance;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose() { }
    }
}
