using System.Collections.Concurrent;
using System.Collections.Immutable;
using HaAgent.Client.Requests;
using HaAgent.Configuration.Options;
using HaAgent.Core.State.Election;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using HaAgent.Rest.Status;
using HaAgent.Rest.WalTransfer;
using HaAgent.Runtime.Ports;

namespace HaAgent.Rest.PeerClient;

/// <summary>Queries the REST APIs of the other members in parallel.</summary>
/// <remarks>
/// A missing response proves nothing about a member (invariant S6 in docs/develop/invariants.md). Only a refused
/// connection proves that no agent is listening. A TLS failure proves that the member is alive.
/// <para>
/// The HA loop calls this class on the event loop thread. To keep I/O and parsing off that thread, it uses
/// <c>ConfigureAwait(false)</c>.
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
    private readonly AgentMemberClient _client;

    /// <summary>The last TLS error that was logged for each member.</summary>
    private readonly ConcurrentDictionary<NodeName, string> _tlsErrors = new();
    private ImmutableArray<PeerAddress> _checkedPeers = [];
    private long _nextCheckAt;

    /// <param name="settings">See <see cref="ApplyOptions"/>.</param>
    /// <param name="connectTimeout">The timeout for opening a connection; null for the default.</param>
    public HttpPeerClient(
        TimeProvider clock,
        ILoggerFactory loggerFactory,
        CtlOptions settings,
        TimeSpan? connectTimeout = null
    )
    {
        _clock = clock;
        _logger = loggerFactory.CreateLogger("HaAgent.Peers");
        _client = new AgentMemberClient(settings, clock, _logger, connectTimeout);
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
        var reply = await SendAsync(
            new(NodeName.None, api.OriginalString),
            new(HttpMethod.Get, "", timeout),
            cancellationToken
        );
        return reply.Failure switch
        {
            null => StatusDocument.Identify(reply.Bytes),
            MemberFailure.Refused => ApiProbeResult.Refused,
            MemberFailure.Tls => ApiProbeResult.Unidentified,
            _ => ApiProbeResult.NoResponse,
        };
    }

    public async Task<ImmutableArray<PeerReading>> PollAsync(
        ImmutableArray<PeerAddress> peers,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var readings = await Task.WhenAll(peers.Select(peer => PollPeerAsync(peer, timeout, cancellationToken)))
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
        var request = new MemberRequest(HttpMethod.Post, "failsafe", timeout, body);
        var replies = await Task.WhenAll(peers.Select(peer => SendAsync(peer, request, cancellationToken)))
            .ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return [.. peers.Zip(replies, (peer, reply) => FailsafeResponseParser.Parse(peer.Name, reply))];
    }

    public async Task<string?> SendWalAsync(PeerAddress peer, string publicKey, WalChunk chunk, TimeSpan timeout)
    {
        var deadline = Instant.Now(_clock) + timeout;
        var encryption = Task.Run(() => WalCipher.ForThisProcess.Encrypt(chunk, publicKey));
        if (await encryption.ConfigureAwait(false) is not { } message)
        {
            return "the wal_key in its member key is invalid";
        }

        var remaining = TimeSpan.FromTicks(Math.Max(0, (deadline - Instant.Now(_clock)).Ticks));
        var reply = await SendAsync(peer, new(HttpMethod.Post, "wal", remaining) { Bytes = message })
            .ConfigureAwait(false);
        return reply.Status switch
        {
            null => reply.Text,
            >= 200 and < 300 => null,
            _ => $"HTTP {reply.Status}: {PrintableText.Excerpt(reply.Text)}",
        };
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
        var reply = await _client.GetAsync(member, path, timeout, CancellationToken.None).ConfigureAwait(false);
        return reply.Failure switch
        {
            null => (reply.Text, null),
            MemberFailure.UnusableUrl => (null, null),
            { } failure => (null, ToPeerFailure(failure)),
        };
    }

    public void Dispose() => _client.Dispose();

    private static PeerFailure ToPeerFailure(MemberFailure failure) =>
        failure switch
        {
            MemberFailure.Refused => PeerFailure.Refused,
            MemberFailure.Tls => PeerFailure.TlsFailed,
            _ => PeerFailure.TimedOut,
        };

    private Task<MemberReply> SendAsync(PeerAddress peer, MemberRequest request, CancellationToken token = default) =>
        _client.SendAsync(new Member { Name = peer.Name, ApiUrl = peer.ApiUrl }, request, token);

    private async Task<PeerReading> PollPeerAsync(PeerAddress peer, TimeSpan timeout, CancellationToken token)
    {
        var requestedAt = Instant.Now(_clock);
        var reply = await SendAsync(peer, new(HttpMethod.Get, Path: null, timeout), token).ConfigureAwait(false);
        if (reply.Failure == MemberFailure.UnusableUrl)
        {
            PeersLog.UnusableUrl(_logger, peer.Name.Value, peer.ApiUrl);
        }

        LogOutcome(peer, reply);
        var response = reply.Failure is { } failure
            ? new PeerResponse.Unreachable(ToPeerFailure(failure))
            : PeerStatusParser.Parse(reply.Bytes);
        return new PeerReading(peer.Name, requestedAt, response);
    }

    private async Task WarmUpConnectionAsync(PeerAddress peer) =>
        LogOutcome(peer, await SendAsync(peer, new(HttpMethod.Options, "", WarmUpTimeout)).ConfigureAwait(false));

    /// <summary>
    /// Logs a failed request. A TLS failure is logged as an error, once per member and error text. Such a failure needs
    /// an operator, because an election that cannot query the member may promote a replica that lacks commits.
    /// </summary>
    private void LogOutcome(PeerAddress peer, MemberReply reply)
    {
        switch (reply.Failure)
        {
            case null when _tlsErrors.TryRemove(peer.Name, out _):
                PeersLog.TlsRecovered(_logger, peer.Name.Value);
                break;
            case MemberFailure.Tls when _tlsErrors.GetValueOrDefault(peer.Name) != reply.Text:
                _tlsErrors[peer.Name] = reply.Text;
                PeersLog.TlsFailed(_logger, peer.Name.Value, reply.Text);
                break;
            case not null:
                PeersLog.NoResponse(_logger, peer.Name.Value, reply.Text);
                break;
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
