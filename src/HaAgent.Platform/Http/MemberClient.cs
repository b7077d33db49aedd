using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using HaAgent.Model.Cluster;
using HaAgent.Model.Diagnosis;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using HaAgent.Platform.Network;

namespace HaAgent.Platform.Http;

/// <summary>Sends requests to the REST APIs of members. Each instance has its own connections. Thread-safe.</summary>
/// <param name="connectTimeout">The timeout for opening a connection, including TLS, on the system clock.</param>
/// <remarks>
/// A derived class supplies the certificates and the password. Requests may start on the event loop thread, so every
/// await uses <c>ConfigureAwait(false)</c>.
/// </remarks>
public abstract class MemberClient(TimeProvider clock, TimeSpan connectTimeout, string userAgent, int maxResponseBytes)
    : IDisposable
{
    /// <summary>
    /// Connections are reopened after this time, which repeats the DNS lookup and the certificate check.
    /// </summary>
    public static readonly TimeSpan ConnectionLifetime = TimeSpan.FromMinutes(5);

    private volatile HttpClient? _http;

    /// <summary>Sends a request. Network errors and timeouts are returned, not thrown.</summary>
    /// <exception cref="OperationCanceledException"><paramref name="cancellationToken"/> was canceled.</exception>
    public Task<MemberReply> SendAsync(Member member, MemberRequest request, CancellationToken cancellationToken)
    {
        if (
            Uri.TryCreate(MemberUrl.BracketIpv6Host(member.ApiUrl), UriKind.Absolute, out var api)
            && api.Scheme is "http" or "https"
        )
        {
            return SendAsync(request.Path is null ? api : new Uri(api, "/" + request.Path), request, cancellationToken);
        }

        var problem = member.ApiUrl is null
            ? $"{member.Name} has published no api_url"
            : $"{member.Name} has published an api_url that is not a URL: {member.ApiUrl}";
        return Task.FromResult(new MemberReply(Status: null, problem, MemberFailure.UnusableUrl, IsUnsent: true));
    }

    /// <summary>Asks for the clients that hold up a switchover. Returns null if the request fails.</summary>
    public async Task<SwitchoverBlockers?> GetBlockersAsync(Member member, CancellationToken cancellationToken)
    {
        var request = new MemberRequest(HttpMethod.Post, SwitchoverBlockers.Path, SwitchoverBlockers.Timeout, "{}");
        var reply = await SendAsync(member, request, cancellationToken).ConfigureAwait(false);
        return reply.Status == 200 ? SwitchoverBlockers.Parse(reply.Text) : null;
    }

    /// <summary>Sends a GET request that is never retried.</summary>
    public Task<MemberReply> GetAsync(Member member, string path, TimeSpan timeout, CancellationToken token) =>
        SendAsync(member, new(HttpMethod.Get, path, timeout) { FailsFast = true }, token);

    public void Dispose()
    {
        _http?.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Returns the value of the <c>Authorization</c> header; null to send none.</summary>
    protected abstract string? GetAuthorization(HttpMethod method, Uri url);

    /// <summary>Sets the certificates for later requests. It must be called before the first request.</summary>
    /// <remarks>
    /// The replaced HTTP client is not disposed, because disposal could abort a request during an election. Its idle
    /// connections close by themselves.
    /// </remarks>
    protected void UseTls(SslClientAuthenticationOptions tls)
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false, // A proxy from the environment is meant for external traffic.
            UseCookies = false,
            AllowAutoRedirect = false,
            ActivityHeadersPropagator = null,
            ConnectTimeout = connectTimeout,
            // Shorter than the keep-alive timeout of the other member's REST API, so that this side closes an idle
            // connection first.
            PooledConnectionIdleTimeout = TimeSpan.FromSeconds(60),
            PooledConnectionLifetime = ConnectionLifetime,
            MaxConnectionsPerServer = 4,
            ConnectCallback = (context, cancellationToken) => ConnectAsync(context, tls, cancellationToken),
        };
        _http = new(handler) { Timeout = Timeout.InfiniteTimeSpan, MaxResponseContentBufferSize = maxResponseBytes };
    }

    /// <summary>Enforces the timeout of a request, and classifies its failure.</summary>
    protected virtual async Task<MemberReply> SendAsync(Uri url, MemberRequest request, CancellationToken token)
    {
        using var deadline = new TimeoutScope(request.Timeout, clock, token);
        try
        {
            return await ExchangeAsync(url, request, deadline.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            token.ThrowIfCancellationRequested();

            // HttpClient has no timeout of its own except that for connecting.
            var isUnsent = !deadline.HasTimedOut && e.InnerException is TimeoutException;
            return new(Status: null, "no response in time", MemberFailure.Timeout, isUnsent);
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or IOException)
        {
            var (failure, text) = Classify(e);
            return new(Status: null, text, failure, IsConnectFailure(e));
        }
    }

    /// <summary>Sends a request once, and buffers the response. Throws the exceptions of the HTTP client.</summary>
    protected virtual async ValueTask<MemberReply> ExchangeAsync(
        Uri url,
        MemberRequest request,
        CancellationToken token
    )
    {
        using var message = new HttpRequestMessage(request.Method, url);
        message.Content = CreateContent(request);
        (string Name, string? Value)[] headers =
        [
            ("User-Agent", userAgent),
            ("Authorization", GetAuthorization(request.Method, url)),
            (RequestOrigin.OperatorHeader, Uri.EscapeDataString(request.Origin?.Operator ?? "")),
            (RequestOrigin.ReasonHeader, Uri.EscapeDataString(request.Origin?.Reason ?? "")),
        ];
        foreach (var (name, value) in headers.Where(header => !string.IsNullOrEmpty(header.Value)))
        {
            message.Headers.TryAddWithoutValidation(name, value);
        }

        using var response = await _http!.SendAsync(message, token).ConfigureAwait(false); // Set by UseTls.

        // ReadAsStringAsync would throw if the response named an unknown character set.
        var body = await response.Content.ReadAsByteArrayAsync(token).ConfigureAwait(false);
        return new((int)response.StatusCode, Encoding.UTF8.GetString(body))
        {
            Bytes = body,
            Headers = response.Headers,
            ReasonPhrase = response.ReasonPhrase,
        };
    }

    /// <summary>Returns whether the failure proves that the request was not sent.</summary>
    /// <remarks>A bare socket error means a reset before the HTTP client has read the remote address.</remarks>
    protected static bool IsConnectFailure(Exception failure) =>
        failure
            is SocketException
                or HttpRequestException
                {
                    HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
                };

    private static HttpContent? CreateContent(MemberRequest request)
    {
        if (request.Json is not null)
        {
            return new StringContent(request.Json, Encoding.UTF8, "application/json");
        }

        // HttpClient would repeat a request without content if the member closed the connection without a response.
        return request.Method == HttpMethod.Get ? null : new ByteArrayContent(request.Bytes ?? []);
    }

    private static (MemberFailure Failure, string Text) Classify(Exception exception)
    {
        if (PeerTlsException.Find(exception) is { } tls)
        {
            return (MemberFailure.Tls, tls.Message);
        }

        var cause = exception.InnerException;
        if (cause is SocketException { SocketErrorCode: SocketError.ConnectionRefused })
        {
            return (MemberFailure.Refused, exception.Message);
        }

        if (cause is null || exception.Message.Contains(cause.Message, StringComparison.Ordinal))
        {
            return (MemberFailure.Other, exception.Message);
        }

        return (MemberFailure.Other, $"{exception.Message} {cause.Message}");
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
        var plain = await new TcpConnector(connectTimeout)
            .ConnectAsync(context.DnsEndPoint, cancellationToken)
            .ConfigureAwait(false);
        return context.InitialRequestMessage.RequestUri is { Scheme: "https" } url
            ? await MemberTlsStream.OpenAsync(plain, url.IdnHost, tls, cancellationToken).ConfigureAwait(false)
            : plain;
    }
}
