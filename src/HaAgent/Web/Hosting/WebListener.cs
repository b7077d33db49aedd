using System.Net;
using System.Text.Json;
using System.Threading.RateLimiting;
using HaAgent.Rest.Http;
using HaAgent.Rest.Tls;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using HttpListener = HaAgent.Rest.Http.HttpListener;

namespace HaAgent.Web.Hosting;

/// <summary>What a <see cref="WebListener"/> serves.</summary>
internal interface IWebApi
{
    void ConfigureJson(JsonSerializerOptions options);

    void Map(IEndpointRouteBuilder routes);
}

/// <summary>The HTTP server of the web page: an ASP.NET Core application with small, fixed limits.</summary>
/// <remarks>
/// Requests run on the thread pool, which the DCS client also needs. The limits keep a flood of requests from taking
/// more than a small share of it. Such a flood makes only the page slow.
/// </remarks>
internal sealed class WebListener(
    TlsAcceptor tls,
    WebSecurity security,
    TimeProvider clock,
    ILoggerFactory loggerFactory
) : IAsyncDisposable
{
    public const int MaxConnections = 128;

    private const int MaxBodyBytes = 8 << 10;
    private const int BufferBytes = 64 << 10;

    /// <summary>Each new connection and each request takes one token, or waits for it.</summary>
    private readonly TokenBucketRateLimiter _rate = new(
        new()
        {
            TokenLimit = 100,
            TokensPerPeriod = 25,
            ReplenishmentPeriod = TimeSpan.FromMilliseconds(250),
            QueueLimit = 2 * MaxConnections,
        }
    );

    private WebApplication? _application;

    /// <summary>Starts listening. Throws if the address cannot be resolved or bound.</summary>
    /// <returns>The URLs of the page, for the log.</returns>
    public async Task<string> StartAsync(
        (string Host, int Port) listen,
        IWebApi api,
        CancellationToken cancellationToken
    )
    {
        var addresses = await HttpListener.ResolveAsync(listen.Host, cancellationToken);
        var builder = CreateBuilder(api);
        var loggers = new ListenerLoggerFactory(loggerFactory, clock);
        var socketOptions = Options.Create(new SocketTransportOptions { MaxReadBufferSize = BufferBytes });
        var transport = new ThrottledTransport(new SocketTransportFactory(socketOptions, loggers), WaitForTokenAsync);
        builder.Services.AddSingleton<ILoggerFactory>(loggers);
        builder.Services.RemoveAll<IConnectionListenerFactory>().AddSingleton<IConnectionListenerFactory>(transport);
        builder.WebHost.ConfigureKestrel(kestrel => Configure(kestrel, addresses, listen.Port));

        _application = builder.Build();
        _application.Use(ThrottleAsync);
        _application.Use(security.HandleAsync);
        api.Map(_application);
        await _application.StartAsync(cancellationToken);

        var scheme = tls.Current is null ? "http" : "https";
        return string.Join(", ", _application.Urls.Select(url => $"{scheme}://{new Uri(url).Authority}/"));
    }

    /// <summary>Creates an application that reads no configuration files and no environment variables.</summary>
    public static WebApplicationBuilder CreateBuilder(IWebApi api)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ContentRootPath = "/" });
        builder.WebHost.UseKestrelCore();
        builder.Services.AddRoutingCore();
        builder.Services.AddSingleton<IHostLifetime, EmbeddedLifetime>();
        builder.Services.ConfigureHttpJsonOptions(json => api.ConfigureJson(json.SerializerOptions));
        return builder;
    }

    /// <summary>Closes all connections without waiting for requests in progress.</summary>
    public async ValueTask DisposeAsync()
    {
        await _rate.DisposeAsync();
        if (_application is not null)
        {
            await _application.StopAsync(new CancellationToken(canceled: true));
            await _application.DisposeAsync();
        }
    }

    private void Configure(KestrelServerOptions kestrel, IReadOnlyList<IPAddress>? addresses, int port)
    {
        kestrel.AddServerHeader = false;
        kestrel.Limits.MaxConcurrentConnections = MaxConnections;
        kestrel.Limits.MaxRequestBodySize = MaxBodyBytes;
        kestrel.Limits.MaxRequestBufferSize = BufferBytes;
        kestrel.Limits.RequestHeadersTimeout = HttpListener.DefaultClientTimeout;
        kestrel.Limits.KeepAliveTimeout = HttpListener.DefaultClientTimeout;
        HttpListener.AddEndpoints(kestrel, addresses, port, endpoint =>
        {
            endpoint.Protocols = HttpProtocols.Http1;
            endpoint.Use(http => connection => new WebConnection(connection, tls).RunAsync(http));
        });
    }

    private async Task ThrottleAsync(HttpContext context, RequestDelegate next)
    {
        if (!await WaitForTokenAsync())
        {
            context.Abort();
            return;
        }

        await next(context);
    }

    /// <returns>False if the listener is stopping.</returns>
    private async Task<bool> WaitForTokenAsync()
    {
        try
        {
            using var token = await _rate.AcquireAsync();
            return token.IsAcquired;
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>Replaces the default lifetime, which would handle the signals of the agent's process.</summary>
    private sealed class EmbeddedLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    /// <summary>
    /// Passes on only Kestrel's warnings and errors. The host would log each failed start with a stack trace.
    /// </summary>
    private sealed class ListenerLoggerFactory(ILoggerFactory inner, TimeProvider clock) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName)
        {
            var isKestrel = categoryName.Contains(".Kestrel", StringComparison.Ordinal);
            var minimumLevel = isKestrel ? LogLevel.Warning : LogLevel.Critical;
            return new ThrottledLogger(inner.CreateLogger(categoryName), clock, minimumLevel);
        }

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose()
        {
            // The wrapped factory belongs to the agent, which disposes it.
        }
    }
}
