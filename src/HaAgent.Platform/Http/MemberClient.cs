using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using HaAgent.Model.Cluster;
using HaAgent.Model.Diagnosis;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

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

    private volatile MemberConnections? _connections;

    /// <summary>Sends a request. Network errors and timeouts are returned, not thrown.</summary>
    /// <exception cref="OperationCanceledException"><paramref name="cancellationToken"/> was canceled.</exception>
    public Task<MemberReply> SendAsync(Member member, MemberRequest request, CancellationToken cancellationToken)
    {
        if (
            Uri.TryCreate(MemberUrl.BracketIpv6Host(member.ApiUrl), UriKind.Absolute, out var api)
            && api.Scheme is "http" or "https"
        )
        {
            var url = request.Path is null ? api : new Uri(api, "/" + request.Path);
            return SendAsync(url, request with { PinnedKey = member.TlsKey }, cancellationToken);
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
        _connections?.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Returns the value of the <c>Authorization</c> header; null to send none.</summary>
    protected abstract string? GetAuthorization(HttpMethod method, Uri url);

    /// <summary>Sets the certificates for later requests. It must be called before the first request.</summary>
    /// <remarks>
    /// The replaced connections are not disposed, because disposal could abort a request during an election. They close
    /// by themselves when they are idle.
    /// </remarks>
    /// <param name="verifiesChain">Whether a CA vouches for the members. If none does, their keys are pinned.</param>
    protected void UseTls(SslClientAuthenticationOptions tls, bool verifiesChain) =>
        _connections = new(tls, pinsKeys: !verifiesChain, connectTimeout, maxResponseBytes);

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
            return new(Status: null, text, failure, IsConnectFailure(e))
            {
                UnpinnedKey = PeerTlsException.Find(e)?.UnpinnedKey,
            };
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
        var credential = request.Credential ?? ("Authorization", GetAuthorization(request.Method, url));
        (string Name, string? Value)[] headers =
        [
            ("User-Agent", userAgent),
            credential,
            (RequestOrigin.OperatorHeader, Uri.EscapeDataString(request.Origin?.Operator ?? "")),
            (RequestOrigin.ReasonHeader, Uri.EscapeDataString(request.Origin?.Reason ?? "")),
        ];
        foreach (var (name, value) in headers.Where(header => !string.IsNullOrEmpty(header.Value)))
        {
            message.Headers.TryAddWithoutValidation(name, value);
        }

        // A read needs no pin, so that an outdated one never hides a member from an election.
        var pinnedKey = credential.Value is not null || request.ChecksKey ? request.PinnedKey : null;
        var http = _connections!.GetClient(pinnedKey); // Set by UseTls.
        using var response = await http.SendAsync(message, token).ConfigureAwait(false);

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
}
