using System.Collections.Concurrent;
using System.Net.Security;
using System.Runtime.InteropServices;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;
using HaAgent.Model.Settings;
using HaAgent.Net;
using HaAgent.Rest.Tls;

namespace HaAgent.Rest.PeerClient;

/// <summary>
/// Sends requests to the REST APIs of other members, using the credentials and certificates of the <c>ctl</c> section.
/// </summary>
/// <remarks>Requests may start on the event loop thread, so every await uses <c>ConfigureAwait(false)</c>.</remarks>
internal sealed class MemberClient : IDisposable
{
    /// <summary>
    /// Connections are reopened after this time, which repeats the DNS lookup and the certificate check.
    /// </summary>
    public static readonly TimeSpan ConnectionLifetime = TimeSpan.FromMinutes(5);

    /// <summary>The timeout for opening a connection, including the TLS handshake.</summary>
    public static readonly TimeSpan DefaultConnectTimeout = TimeSpan.FromSeconds(2);

    private readonly TimeSpan _connectTimeout;
    private readonly ILogger _logger;
    private readonly ConcurrentDictionary<string, bool> _reportedPlainHttpAddresses = new();
    private volatile ClientState _state;

    public MemberClient(CtlOptions settings, TimeSpan connectTimeout, ILogger logger)
    {
        _connectTimeout = connectTimeout;
        _logger = logger;
        _state = new ClientState(
            CreateHttpClient(MemberTls.CreateFallback(settings)),
            MemberTls.DoesAgentVerify(settings),
            settings
        );
        ApplyOptions(settings);
    }

    /// <summary>
    /// Applies new credentials and rereads the certificate files. If a file is unusable, the previous certificates stay
    /// in use.
    /// </summary>
    /// <remarks>
    /// The replaced HTTP client is not disposed, because disposal could abort a request during an election. The idle
    /// connections of that client close by themselves.
    /// </remarks>
    public void ApplyOptions(CtlOptions settings)
    {
        var (client, wasVerifying, _) = _state;
        var verifies = MemberTls.DoesAgentVerify(settings);
        _reportedPlainHttpAddresses.Clear();
        try
        {
            _state =
                verifies || wasVerifying
                    ? new ClientState(CreateHttpClient(MemberTls.CreateForAgent(settings)), verifies, settings)
                    : new ClientState(client, VerifiesServers: false, settings);
        }
        catch (ConfigurationException e)
        {
            _state = wasVerifying
                ? _state with
                {
                    Settings = settings,
                }
                : new ClientState(CreateHttpClient(MemberTls.CreateFallback(settings)), verifies, settings);
            PeersLog.CertificateReloadFailed(_logger, e.Message);
        }
    }

    /// <summary>Sends a request and buffers the response.</summary>
    /// <param name="content">The request body, which is disposed with the request; null for none.</param>
    /// <exception cref="HttpRequestException">
    /// The request failed. Other exceptions of <see cref="HttpClient"/> also pass through.
    /// </exception>
    public async Task<HttpResponseMessage> SendAsync(
        HttpMethod method,
        Uri url,
        CancellationToken cancellationToken,
        HttpContent? content = null
    )
    {
        var state = _state;
        using var request = new HttpRequestMessage(method, url) { Content = content };
        if (CtlOptions.NeedsCredentials(method) && GetCredentials(url, state.Settings) is { } credentials)
        {
            request.Headers.TryAddWithoutValidation("Authorization", credentials.ToHeader());
        }

        return await state
            .Client.SendAsync(request, HttpCompletionOption.ResponseContentRead, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Logs an error, once per address, if the REST password would be withheld because the URL does not use TLS.
    /// </summary>
    public void LogIfPasswordWithheld(Uri url) => _ = GetCredentials(url, _state.Settings);

    public void Dispose() => _state.Client.Dispose();

    private BasicCredentials? GetCredentials(Uri url, CtlOptions settings)
    {
        if (settings.Authentication is null || settings.MaySendCredentialsTo(url))
        {
            return settings.Authentication;
        }

        if (_reportedPlainHttpAddresses.TryAdd(url.Authority, true))
        {
            PeersLog.PasswordWithheld(_logger, url.Authority);
        }

        return null;
    }

    private HttpClient CreateHttpClient(SslClientAuthenticationOptions tls)
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false, // A proxy from the environment is meant for external traffic.
            UseCookies = false,
            AllowAutoRedirect = false,
            ActivityHeadersPropagator = null,
            ConnectTimeout = _connectTimeout,
            // Shorter than the keep-alive timeout of the other member's REST API, so that this side closes an idle
            // connection first.
            PooledConnectionIdleTimeout = TimeSpan.FromSeconds(60),
            PooledConnectionLifetime = ConnectionLifetime,
            MaxConnectionsPerServer = 4,
            ConnectCallback = (context, cancellationToken) => ConnectAsync(context, tls, cancellationToken),
        };
        var client = new HttpClient(handler)
        {
            Timeout = Timeout.InfiniteTimeSpan,
            MaxResponseContentBufferSize = 1 << 20,
        };
        client.DefaultRequestHeaders.TryAddWithoutValidation(
            "User-Agent",
            $"HaAgent/{ProductVersion.Current} .NET/{Environment.Version} {RuntimeInformation.RuntimeIdentifier}"
        );
        return client;
    }

    /// <summary>
    /// Opens a connection, including the TLS handshake. The handshake is not left to <see cref="HttpClient"/>, whose
    /// exceptions do not distinguish a member that rejects the client certificate from one that is down.
    /// </summary>
    private async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context,
        SslClientAuthenticationOptions tls,
        CancellationToken cancellationToken
    )
    {
        var plain = await new TcpConnector(_connectTimeout)
            .ConnectAsync(context.DnsEndPoint, cancellationToken)
            .ConfigureAwait(false);
        return context.InitialRequestMessage.RequestUri is { Scheme: "https" }
            ? await MemberTlsStream
                .OpenAsync(plain, context.DnsEndPoint.Host, tls, cancellationToken)
                .ConfigureAwait(false)
            : plain;
    }

    private sealed record ClientState(HttpClient Client, bool VerifiesServers, CtlOptions Settings);
}
