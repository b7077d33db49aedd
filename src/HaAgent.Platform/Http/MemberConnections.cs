using System.Collections.Concurrent;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Platform.Network;

namespace HaAgent.Platform.Http;

/// <summary>The connection pools of a <see cref="MemberClient"/> for one set of certificates. Thread-safe.</summary>
/// <param name="pinsKeys">Whether a pinned key is enforced, because no CA vouches for the members.</param>
/// <remarks>
/// <see cref="HttpClient"/> chooses the connection for a request, so each pinned key has a client of its own.
/// </remarks>
internal sealed class MemberConnections(
    SslClientAuthenticationOptions tls,
    bool pinsKeys,
    TimeSpan connectTimeout,
    int maxResponseBytes
) : IDisposable
{
    /// <summary>Each renewal of a member's key adds a client.</summary>
    private const int MaxClients = 256;

    private const string AnyKey = "*";

    private readonly ConcurrentDictionary<string, HttpClient> _clients = new();

    /// <summary>Returns a client that completes a TLS handshake only with the given key.</summary>
    /// <param name="pinnedKey">A <see cref="KeyFingerprint"/>; null to accept any key.</param>
    public HttpClient GetClient(string? pinnedKey)
    {
        if (_clients.Count > MaxClients)
        {
            _clients.Clear(); // Disposal could abort a request. Idle connections close by themselves.
        }

        var pin = pinsKeys ? pinnedKey : null;
        return _clients.GetOrAdd(pin is null ? AnyKey : $"={pin}", _ => CreateClient(pin));
    }

    public void Dispose()
    {
        foreach (var client in _clients.Values)
        {
            client.Dispose();
        }
    }

    private HttpClient CreateClient(string? pinnedKey)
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
            PooledConnectionLifetime = MemberClient.ConnectionLifetime,
            MaxConnectionsPerServer = 4,
            ConnectCallback = (context, cancellationToken) => ConnectAsync(context, pinnedKey, cancellationToken),
        };
        return new(handler) { Timeout = Timeout.InfiniteTimeSpan, MaxResponseContentBufferSize = maxResponseBytes };
    }

    /// <summary>
    /// Opens a connection, including the TLS handshake. The handshake is not left to <see cref="HttpClient"/>, whose
    /// exceptions do not distinguish a member that rejects the client certificate from one that is down.
    /// </summary>
    private async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context,
        string? pinnedKey,
        CancellationToken cancellationToken
    )
    {
        var plain = await new TcpConnector(connectTimeout)
            .ConnectAsync(context.DnsEndPoint, cancellationToken)
            .ConfigureAwait(false);
        if (context.InitialRequestMessage.RequestUri is not { Scheme: "https" } url)
        {
            return plain;
        }

        var stream = await MemberTlsStream.OpenAsync(plain, url.IdnHost, tls, cancellationToken).ConfigureAwait(false);
        var key = stream.RemoteCertificate is X509Certificate2 certificate ? KeyFingerprint.Of(certificate) : null;
        if (pinnedKey is null || key == pinnedKey)
        {
            return stream;
        }

        await stream.DisposeAsync().ConfigureAwait(false);
        throw new PeerTlsException(
            "the server's key is not the one that the member has published, so it is not sent the password. If its certificate has just been renewed, try again. Otherwise check whether a different server listens at the member's address. If that is a proxy, put its CA into ctl.cacert, and remove ctl.insecure",
            inner: null
        )
        {
            UnpinnedKey = key,
        };
    }
}
