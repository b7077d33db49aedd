using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net.Sockets;
using System.Text;
using HaAgent.Configuration.Options;
using HaAgent.Core.State.Election;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using HaAgent.Rest.Status;
using HaAgent.Rest.Tls;
using HaAgent.Rest.WalTransfer;
using HaAgent.Runtime.Ports;

namespace HaAgent.Rest.PeerClient;

/// <summary>Queries the REST APIs of the other members in parallel.</summary>
/// <remarks>
/// A missing response proves nothing about a member (invariant S6 in docs/invariants.md). Only a refused connection
/// proves that no agent is listening. A TLS failure proves that the member is alive.
/// <para>
/// The HA loop calls this class on the event loop thread. To keep I/O and parsing off that thread, this class,
/// <see cref="MemberClient"/> and <see cref="MemberTlsStream"/> use <c>ConfigureAwait(false)</c>.
/// </para>
/// </remarks>
internal sealed class HttpPeerClient : IPeers, IDisposable
{
    private static readonly TimeSpan WarmUpTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How often TLS connections are rechecked, because a certificate can expire at any time. The interval exceeds the
    /// connection lifetime, so that every check performs a new handshake.
    /// </summary>
    private static readonly TimeSpan TlsCheckInterval = MemberClient.ConnectionLifetime + TimeSpan.FromSeconds(5);

    private readonly TimeProvider _clock;
    private readonly ILogger _logger;
    private readonly MemberClient _client;
    private readonly CancellationTokenSource _stop = new();

    /// <summary>The last TLS error that was logged for each member.</summary>
    private readonly ConcurrentDictionary<NodeName, string> _tlsErrors = new();
    private ImmutableArray<PeerAddress> _checkedPeers = [];
    private long _nextCheckAt;

    /// <param name="settings">See <see cref="ApplyOptions"/>.</param>
    /// <param name="connectTimeout">
    /// The timeout for opening a connection; null uses <see cref="MemberClient.DefaultConnectTimeout"/>. It is measured
    /// on the system clock, not on <paramref name="clock"/>.
    /// </param>
    public HttpPeerClient(
        TimeProvider clock,
        ILoggerFactory loggerFactory,
        CtlOptions settings,
        TimeSpan? connectTimeout = null
    )
    {
        _clock = clock;
        _logger = loggerFactory.CreateLogger("HaAgent.Peers");
        _client = new MemberClient(settings, connectTimeout ?? MemberClient.DefaultConnectTimeout, _logger);
    }

    /// <summary>Sets the credentials and certificates for later requests.</summary>
    public void ApplyOptions(CtlOptions settings)
    {
        _client.ApplyOptions(settings);
        _tlsErrors.Clear(); // Forget the logged errors, so that those that persist are logged again.
        Volatile.Write(ref _nextCheckAt, 0);
    }

    /// <summary>
    /// Tests the TLS connections to the other members in advance, because during an election it is too late to replace
    /// a certificate. Also logs an error for each member from which the REST password is withheld. The checks run after
    /// a start or a reload, when a member's HTTPS address changes, and every few minutes.
    /// </summary>
    /// <remarks>Called on the event loop thread after each HA cycle. Does not block.</remarks>
    public void CheckPeersIfDue(ClusterState cluster, NodeName self)
    {
        ImmutableArray<PeerAddress> tlsPeers =
        [
            .. from member in cluster.Members
            where member.Name != self && member.ApiUrl?.StartsWith("https:", StringComparison.OrdinalIgnoreCase) == true
            select new PeerAddress(member.Name, member.ApiUrl!), // Not null because of the filter.
        ];
        var now = Instant.Now(_clock);
        if (now.Ticks < Volatile.Read(ref _nextCheckAt) && tlsPeers.SequenceEqual(_checkedPeers))
        {
            return;
        }

        _checkedPeers = tlsPeers;
        Volatile.Write(ref _nextCheckAt, (now + TlsCheckInterval).Ticks);
        WarmUp(tlsPeers);
        foreach (var member in cluster.Members.Where(member => member.Name != self))
        {
            if (Uri.TryCreate(member.ApiUrl, UriKind.Absolute, out var url))
            {
                _client.LogIfPasswordWithheld(url);
            }
        }
    }

    /// <summary>
    /// Finds out which process listens at an address. A network error is returned as a result, not thrown.
    /// </summary>
    /// <param name="api">
    /// The API URL. The probe requests <c>/</c>, which returns the status document without querying PostgreSQL.
    /// </param>
    /// <exception cref="OperationCanceledException"><paramref name="cancellationToken"/> was canceled.</exception>
    public async Task<ApiProbeResult> IdentifyAsync(Uri api, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(timeout, _clock);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, deadline.Token);
        try
        {
            using var response = await _client.SendAsync(HttpMethod.Get, new Uri(api, "/"), linked.Token);
            var body = await response.Content.ReadAsByteArrayAsync(linked.Token);
            return StatusDocument.Identify(body);
        }
        catch (HttpRequestException e)
            when (e.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused })
        {
            return ApiProbeResult.Refused;
        }
        catch (Exception e) when (PeerTlsException.Find(e) is not null)
        {
            return ApiProbeResult.Unidentified; // The TLS handshake failed, but a server is listening.
        }
        catch (Exception e) when (IsRequestFailure(e) && !cancellationToken.IsCancellationRequested)
        {
            return ApiProbeResult.NoResponse;
        }
    }

    public async Task<ImmutableArray<PeerReading>> PollAsync(
        ImmutableArray<PeerAddress> peers,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        using var deadline = new CancellationTokenSource(timeout, _clock);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, deadline.Token);
        var readings = await Task.WhenAll(peers.Select(peer => PollPeerAsync(peer, linked.Token)))
            .ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return [.. readings];
    }

    public async Task<ImmutableArray<FailsafeResponse>> RequestFailsafeAsync(
        ImmutableArray<PeerAddress> peers,
        string body,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        using var deadline = new CancellationTokenSource(timeout, _clock);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, deadline.Token);
        var responses = await Task.WhenAll(peers.Select(peer => SendFailsafeRequestAsync(peer, body, linked.Token)))
            .ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return [.. responses];
    }

    public async Task<string?> SendWalAsync(PeerAddress peer, string publicKey, WalChunk chunk, TimeSpan timeout)
    {
        if (ParseApiUrl(peer) is not { } url)
        {
            return $"its address cannot be used: {peer.ApiUrl}";
        }

        using var deadline = new CancellationTokenSource(timeout, _clock);
        var encryption = Task.Run(() => WalCipher.ForThisProcess.Encrypt(chunk, publicKey));
        if (await encryption.ConfigureAwait(false) is not { } message)
        {
            return "the wal_key in its member key is invalid";
        }

        try
        {
            using var content = new ByteArrayContent(message);
            using var response = await _client
                .SendAsync(HttpMethod.Post, new Uri(url, "/wal"), deadline.Token, content)
                .ConfigureAwait(false);
            var body = await response.Content.ReadAsByteArrayAsync(deadline.Token).ConfigureAwait(false);
            return response.IsSuccessStatusCode
                ? null
                : $"HTTP {(int)response.StatusCode}: {PrintableText.Excerpt(Encoding.UTF8.GetString(body))}";
        }
        catch (Exception e) when (IsRequestFailure(e))
        {
            return DescribeFailure(e);
        }
    }

    public void WarmUp(ImmutableArray<PeerAddress> peers)
    {
        foreach (var peer in peers)
        {
            // The task is not awaited, because it handles its own errors.
            _ = WarmUpConnectionAsync(peer);
        }
    }

    /// <summary>Sends a GET request for a path without the leading slash. Network errors are not thrown.</summary>
    /// <returns>The body, whatever the status code; or else the reason why there is none.</returns>
    public async Task<(string? Body, PeerFailure? Failure)> GetAsync(Member member, string path, TimeSpan timeout)
    {
        if (ParseApiUrl(new PeerAddress(member.Name, member.ApiUrl ?? "")) is not { } url)
        {
            return default;
        }

        using var deadline = new CancellationTokenSource(timeout, _clock);
        try
        {
            using var response = await _client
                .SendAsync(HttpMethod.Get, new Uri(url, "/" + path), deadline.Token)
                .ConfigureAwait(false);
            var body = await response.Content.ReadAsByteArrayAsync(deadline.Token).ConfigureAwait(false);
            return (Encoding.UTF8.GetString(body), null);
        }
        catch (Exception e) when (PeerTlsException.Find(e) is not null)
        {
            return (null, PeerFailure.TlsFailed);
        }
        catch (Exception e) when (IsRequestFailure(e))
        {
            var isRefused = e.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
            return (null, isRefused ? PeerFailure.Refused : PeerFailure.TimedOut);
        }
    }

    public void Dispose()
    {
        _stop.Cancel();
        _client.Dispose();
        _stop.Dispose();
    }

    private static bool IsRequestFailure(Exception e) =>
        e is HttpRequestException or SocketException or IOException or OperationCanceledException;

    /// <summary>Returns the member's REST API URL, or null if it is not an absolute HTTP or HTTPS URL.</summary>
    private static Uri? ParseApiUrl(PeerAddress peer) =>
        Uri.TryCreate(peer.ApiUrl, UriKind.Absolute, out var url) && url.Scheme is "http" or "https" ? url : null;

    private static string DescribeFailure(Exception e) =>
        e is OperationCanceledException ? "no response in time" : PeerTlsException.Find(e)?.Message ?? e.Message;

    private async Task<FailsafeResponse> SendFailsafeRequestAsync(
        PeerAddress peer,
        string requestBody,
        CancellationToken cancellationToken
    )
    {
        if (ParseApiUrl(peer) is not { } url)
        {
            return new FailsafeResponse(peer.Name, PromisedFor: null, $"its address cannot be used: {peer.ApiUrl}");
        }

        try
        {
            using var content = new StringContent(requestBody, Encoding.UTF8, "application/json");
            using var response = await _client
                .SendAsync(HttpMethod.Post, new Uri(url, "/failsafe"), cancellationToken, content)
                .ConfigureAwait(false);
            var text = Encoding.UTF8.GetString(
                await response.Content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false)
            ); // Ignore the charset header, which a proxy may have changed.
            return FailsafeResponseParser.Parse(peer.Name, response, text);
        }
        catch (Exception e) when (IsRequestFailure(e))
        {
            return new FailsafeResponse(peer.Name, PromisedFor: null, DescribeFailure(e));
        }
    }

    private async Task<PeerReading> PollPeerAsync(PeerAddress peer, CancellationToken cancellationToken)
    {
        var requestedAt = Instant.Now(_clock);
        if (ParseApiUrl(peer) is not { } url)
        {
            PeersLog.UnusableUrl(_logger, peer.Name.Value, peer.ApiUrl);
            return new PeerReading(peer.Name, requestedAt, new PeerResponse.Unreachable(PeerFailure.TimedOut));
        }

        var peerResponse = await FetchStatusAsync(peer, url, cancellationToken).ConfigureAwait(false);
        return new PeerReading(peer.Name, requestedAt, peerResponse);
    }

    private async Task<PeerResponse> FetchStatusAsync(PeerAddress peer, Uri url, CancellationToken cancellationToken)
    {
        try
        {
            using var response = await _client.SendAsync(HttpMethod.Get, url, cancellationToken).ConfigureAwait(false);
            var body = await response.Content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false);
            RecordSuccess(peer);
            return PeerStatusParser.Parse(body);
        }
        catch (HttpRequestException e)
            when (e.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused })
        {
            return new PeerResponse.Unreachable(PeerFailure.Refused);
        }
        catch (Exception e) when (PeerTlsException.Find(e) is not null)
        {
            RecordFailure(peer, e);
            return new PeerResponse.Unreachable(PeerFailure.TlsFailed);
        }
        catch (Exception e) when (IsRequestFailure(e))
        {
            // A timeout, a reset, a missing route or a failed DNS lookup does not show whether the member is alive. An
            // unwrapped SocketException occurs if the connection is reset before HttpClient reads the remote address.
            PeersLog.NoResponse(_logger, peer.Name.Value, e.Message);
            return new PeerResponse.Unreachable(PeerFailure.TimedOut);
        }
    }

    private async Task WarmUpConnectionAsync(PeerAddress peer)
    {
        if (ParseApiUrl(peer) is not { } url)
        {
            return;
        }

        try
        {
            using var deadline = new CancellationTokenSource(WarmUpTimeout, _clock);
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, deadline.Token);
            using var response = await _client
                .SendAsync(HttpMethod.Options, new Uri(url, "/"), linked.Token)
                .ConfigureAwait(false);
            RecordSuccess(peer);
        }
        catch (Exception e) when (IsRequestFailure(e) || e is ObjectDisposedException)
        {
            RecordFailure(peer, e);
        }
    }

    private void RecordSuccess(PeerAddress peer)
    {
        if (_tlsErrors.TryRemove(peer.Name, out _))
        {
            PeersLog.TlsRecovered(_logger, peer.Name.Value);
        }
    }

    /// <summary>
    /// Logs a failed request. A TLS failure is logged as an error, once per member and error text. Such a failure needs
    /// an operator, because an election that cannot query the member may promote a replica that lacks commits.
    /// </summary>
    private void RecordFailure(PeerAddress peer, Exception e)
    {
        if (PeerTlsException.Find(e) is not { Message: var tlsError })
        {
            PeersLog.NoResponse(_logger, peer.Name.Value, e.Message);
        }
        else if (!_tlsErrors.TryGetValue(peer.Name, out var logged) || logged != tlsError)
        {
            _tlsErrors[peer.Name] = tlsError;
            PeersLog.TlsFailed(_logger, peer.Name.Value, tlsError);
        }
    }
}

/// <summary>Log messages about requests to other members.</summary>
internal static partial class PeersLog
{
    [LoggerMessage(
        EventId = 5110,
        Level = LogLevel.Warning,
        Message = "Member {Peer} publishes an api_url that cannot be used: {Url}"
    )]
    public static partial void UnusableUrl(ILogger logger, string peer, string url);

    [LoggerMessage(EventId = 5111, Level = LogLevel.Debug, Message = "Request to member {Peer} failed: {Detail}")]
    public static partial void NoResponse(ILogger logger, string peer, string detail);

    [LoggerMessage(
        EventId = 5250,
        Level = LogLevel.Error,
        Message = "Member {Peer} is alive, but its WAL position cannot be queried because TLS fails: {Detail}. Fix this before the leader fails: an election would wait up to ttl for {Peer}, and may then promote a replica that lacks commits"
    )]
    public static partial void TlsFailed(ILogger logger, string peer, string detail);

    [LoggerMessage(
        EventId = 5251,
        Level = LogLevel.Information,
        Message = "TLS connections to member {Peer} work again"
    )]
    public static partial void TlsRecovered(ILogger logger, string peer);

    [LoggerMessage(
        EventId = 5210,
        Level = LogLevel.Error,
        Message = "The certificates for requests to other members were not reloaded: {Problem}"
    )]
    public static partial void CertificateReloadFailed(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 6350,
        Level = LogLevel.Error,
        Message = "The member at {Address} does not use TLS, so it is not sent the REST password, and failsafe mode "
            + "cannot reach it. Set restapi.certfile on that member, or ctl.insecure on this one"
    )]
    public static partial void PasswordWithheld(ILogger logger, string address);
}
