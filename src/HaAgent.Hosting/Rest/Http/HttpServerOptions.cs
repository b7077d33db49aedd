using System.Text.Json;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Hosting.Rest.Tls;

namespace HaAgent.Hosting.Rest.Http;

/// <summary>The settings of an <see cref="HttpServer"/>.</summary>
/// <param name="Name">The name of the server in log messages, such as "REST API".</param>
/// <param name="Logger">Must be throttled, because clients can cause messages.</param>
internal sealed record HttpServerOptions(string Name, TlsAcceptor Tls, TimeProvider Clock, ILogger Logger)
{
    public static readonly TimeSpan DefaultClientTimeout = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The timeout for the TLS handshake, for the request headers, and for sending to a client that does not read.
    /// Also the grace period before the minimum data rate is enforced.
    /// </summary>
    public TimeSpan ClientTimeout { get; init; } = DefaultClientTimeout;

    /// <summary>How long a stopping server waits for the requests in progress.</summary>
    public TimeSpan ShutdownTimeout { get; init; }

    /// <summary>The pause after each accepted connection.</summary>
    public TimeSpan AcceptInterval { get; init; }

    /// <summary>By default, half of the file descriptors remain for the DCS, PostgreSQL and child processes.</summary>
    public int MaxConnections { get; init; } = ProcessResources.GetOpenFileLimit() / 2;

    public int MaxBodyBytes { get; init; } = 1 << 20;

    /// <summary>Whether <see cref="RequestHead.Repair"/> applies. It discards an invalid <c>Host</c> header.</summary>
    public bool AcceptsNonstandardRequests { get; init; }

    public Action<JsonSerializerOptions> ConfigureJson { get; init; } = static _ => { };

    /// <summary>Returns unused memory to the kernel. Called a few seconds after a high load has ended.</summary>
    public Action ReleaseMemory { get; init; } = static () => { };
}
