using System.Collections.Concurrent;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;
using HaAgent.Core.Settings;
using HaAgent.Rest.Tls;

namespace HaAgent.Rest;

/// <summary>Requests to the other members' REST APIs, with the credentials and certificates of the <c>ctl</c> section.</summary>
internal sealed class MemberClient : IDisposable
{
    /// <summary>After this time names are looked up again, and certificates are checked again.</summary>
    public static readonly TimeSpan ConnectionLifetime = TimeSpan.FromMinutes(5);

    /// <summary>How long a connection may take to open, the TLS handshake included.</summary>
    public static readonly TimeSpan UsualConnectTimeout = TimeSpan.FromSeconds(2);

    private readonly TimeSpan _connectTimeout;
    private readonly ILogger _logger;
    private readonly ConcurrentDictionary<string, bool> _reportedPlainText = new();
    private volatile Means _means;

    public MemberClient(CtlOptions settings, TimeSpan connectTimeout, ILogger logger)
    {
        _connectTimeout = connectTimeout;
        _logger = logger;
        _means = new(Client(MemberTls.Fallback(settings)), MemberTls.AgentVerifies(settings), settings);
        Use(settings);
    }

    /// <summary>
    /// Changes the certificate and the password for the next request. Files are read again. If one cannot be used, the old ones stay in use.
    /// </summary>
    /// <remarks>
    /// A replaced client is not disposed, because that would break a request of an election. Its idle connections close by themselves.
    /// </remarks>
    public void Use(CtlOptions settings)
    {
        var (client, verified, _) = _means;
        var verifies = MemberTls.AgentVerifies(settings);
        _reportedPlainText.Clear();
        try
        {
            _means =
                verifies || verified
                    ? new(Client(MemberTls.BetweenAgents(settings)), verifies, settings)
                    : new(client, Verifies: false, settings);
        }
        catch (ConfigurationException e)
        {
            _means = verified
                ? _means with
                {
                    Settings = settings,
                }
                : new(Client(MemberTls.Fallback(settings)), verifies, settings);
            PeersLog.CertificateKept(_logger, e.Message);
        }
    }

    /// <exception cref="HttpRequestException">No answer, like some others that the platform's client throws.</exception>
    /// <param name="json">The body; null: none.</param>
    public async Task<HttpResponseMessage> SendAsync(
        HttpMethod method,
        Uri url,
        CancellationToken stop,
        string? json = null
    )
    {
        var means = _means;
        using var request = new HttpRequestMessage(method, url);
        if (json is not null)
        {
            request.Content = new StringContent(json, Encoding.UTF8, "application/json"); // disposed of with the request
        }

        if (CtlOptions.NeedsCredentials(method) && CredentialsFor(url, means.Settings) is { } credentials)
        {
            request.Headers.TryAddWithoutValidation("Authorization", credentials.ToHeader());
        }

        return await means
            .Client.SendAsync(request, HttpCompletionOption.ResponseContentRead, stop)
            .ConfigureAwait(false);
    }

    /// <summary>Logs an error if the password would not be sent to this URL.</summary>
    public void CheckCredentials(Uri url) => _ = CredentialsFor(url, _means.Settings);

    public void Dispose() => _means.Client.Dispose();

    private BasicCredentials? CredentialsFor(Uri url, CtlOptions settings)
    {
        if (settings.Authentication is null || settings.MaySendCredentialsTo(url))
        {
            return settings.Authentication;
        }

        if (_reportedPlainText.TryAdd(url.Authority, true))
        {
            PeersLog.PasswordWithheld(_logger, url.Authority);
        }

        return null;
    }

    private HttpClient Client(SslClientAuthenticationOptions tls)
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false, // a proxy in the environment is for the outside, not for other members
            UseCookies = false,
            AllowAutoRedirect = false,
            ActivityHeadersPropagator = null,
            ConnectTimeout = _connectTimeout,
            PooledConnectionIdleTimeout = TimeSpan.FromSeconds(60), // below the server's own patience
            PooledConnectionLifetime = ConnectionLifetime,
            MaxConnectionsPerServer = 4,
            ConnectCallback = (context, stop) => ConnectAsync(context, tls, stop),
        };
        var client = new HttpClient(handler)
        {
            Timeout = Timeout.InfiniteTimeSpan,
            MaxResponseContentBufferSize = 1 << 20,
        };
        client.DefaultRequestHeaders.TryAddWithoutValidation(
            "User-Agent",
            $"HaAgent/{ProductVersion.Own} .NET/{Environment.Version} {RuntimeInformation.RuntimeIdentifier}"
        );
        return client;
    }

    /// <summary>The platform's own exception does not tell a member that refuses our certificate from one that is gone.</summary>
    private static async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context,
        SslClientAuthenticationOptions tls,
        CancellationToken stop
    )
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, stop).ConfigureAwait(false);
            var plain = new NetworkStream(socket, ownsSocket: true);
            return context.InitialRequestMessage.RequestUri is { Scheme: "https" }
                ? await MemberStream.OpenAsync(plain, context.DnsEndPoint.Host, tls, stop).ConfigureAwait(false)
                : plain;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private sealed record Means(HttpClient Client, bool Verifies, CtlOptions Settings);
}
