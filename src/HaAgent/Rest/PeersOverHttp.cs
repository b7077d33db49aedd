using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net.Sockets;
using System.Text;
using HaAgent.Configuration.Options;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Rest.Tls;

namespace HaAgent.Rest;

/// <summary>The other members, asked over HTTP, all at once.</summary>
/// <remarks>
/// A missing answer proves nothing (S6). Only a refused connection proves that no agent listens there. A member with which an encrypted
/// connection fails is alive.
/// </remarks>
internal sealed class PeersOverHttp : IPeers, IDisposable
{
    private static readonly TimeSpan WarmUpPatience = TimeSpan.FromSeconds(2);

    /// <summary>Certificates can expire at any time. This is longer than a connection is kept, so that each check makes a new handshake.</summary>
    private static readonly TimeSpan BetweenLooks = MemberClient.ConnectionLifetime + TimeSpan.FromSeconds(5);

    private readonly TimeProvider _clock;
    private readonly ILogger _logger;
    private readonly MemberClient _client;
    private readonly CancellationTokenSource _stop = new();

    /// <summary>Members that cannot be asked, and what was logged about them.</summary>
    private readonly ConcurrentDictionary<NodeName, string> _faults = new();
    private ImmutableArray<PeerAddress> _lookedAt = [];
    private long _lookAgainAt;

    /// <param name="settings">See <see cref="Use"/>.</param>
    /// <param name="connectTimeout">The HTTP client measures it by the system's clock; null: <see cref="MemberClient.UsualConnectTimeout"/>.</param>
    public PeersOverHttp(TimeProvider clock, ILoggerFactory logs, CtlOptions settings, TimeSpan? connectTimeout = null)
    {
        _clock = clock;
        _logger = logs.CreateLogger("HaAgent.Peers");
        _client = new(settings, connectTimeout ?? MemberClient.UsualConnectTimeout, _logger);
    }

    /// <summary>What the next request shows to the other members: user and password, and a certificate.</summary>
    public void Use(CtlOptions settings)
    {
        _client.Use(settings);
        _faults.Clear(); // problems that remain are logged again
        Volatile.Write(ref _lookAgainAt, 0);
    }

    /// <summary>
    /// Checks whether members with TLS can be asked, while nothing depends on it: after a start and a reload, when a member changes its address,
    /// and every few minutes. In an election it is too late to replace a certificate.
    /// </summary>
    /// <remarks>The loop's thread calls it after each cycle. It waits for nothing.</remarks>
    public void LookAfter(ClusterState cluster, NodeName self)
    {
        ImmutableArray<PeerAddress> secured =
        [
            .. from member in cluster.Members
            where member.Name != self && member.ApiUrl?.StartsWith("https:", StringComparison.OrdinalIgnoreCase) == true
            select new PeerAddress(member.Name, member.ApiUrl!), // filtered one line above
        ];
        var now = Instant.Now(_clock);
        if (now.Ticks < Volatile.Read(ref _lookAgainAt) && secured.SequenceEqual(_lookedAt))
        {
            return;
        }

        _lookedAt = secured;
        Volatile.Write(ref _lookAgainAt, (now + BetweenLooks).Ticks);
        WarmUp(secured);
        foreach (var member in cluster.Members.Where(member => member.Name != self))
        {
            if (Uri.TryCreate(member.ApiUrl, UriKind.Absolute, out var url))
            {
                _client.CheckCredentials(url);
            }
        }
    }

    /// <summary>Finds out what listens at this address. Network errors are not thrown.</summary>
    /// <param name="api">Any path below it is answered with the status document, without a wait for PostgreSQL.</param>
    /// <exception cref="OperationCanceledException"><paramref name="stop"/> was signalled.</exception>
    public async Task<ApiAnswer> IdentifyAsync(Uri api, TimeSpan patience, CancellationToken stop)
    {
        using var deadline = new CancellationTokenSource(patience, _clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, deadline.Token);
        try
        {
            using var response = await _client
                .SendAsync(HttpMethod.Get, new Uri(api, "/"), either.Token)
                .ConfigureAwait(false);
            var body = await response.Content.ReadAsByteArrayAsync(either.Token).ConfigureAwait(false);
            return StatusDocument.Identify(body);
        }
        catch (HttpRequestException e)
            when (e.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused })
        {
            return ApiAnswer.Refused;
        }
        catch (Exception e) when (TlsFault.In(e) is not null)
        {
            return ApiAnswer.Unidentified; // one side does not accept the other's certificate, but a server answers
        }
        catch (Exception e)
            when (e is HttpRequestException or SocketException or IOException or OperationCanceledException
                && !stop.IsCancellationRequested
            )
        {
            return ApiAnswer.None;
        }
    }

    public async Task<ImmutableArray<PeerReading>> AskAsync(
        ImmutableArray<PeerAddress> peers,
        TimeSpan timeout,
        CancellationToken stop
    )
    {
        using var deadline = new CancellationTokenSource(timeout, _clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, deadline.Token);
        var readings = await Task.WhenAll(peers.Select(peer => AskOneAsync(peer, either.Token))).ConfigureAwait(false);
        stop.ThrowIfCancellationRequested();
        return [.. readings];
    }

    public async Task<ImmutableArray<ConsentReading>> AskConsentAsync(
        ImmutableArray<PeerAddress> peers,
        string question,
        TimeSpan timeout,
        CancellationToken stop
    )
    {
        using var deadline = new CancellationTokenSource(timeout, _clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, deadline.Token);
        var readings = await Task.WhenAll(peers.Select(peer => AskConsentAsync(peer, question, either.Token)))
            .ConfigureAwait(false);
        stop.ThrowIfCancellationRequested();
        return [.. readings];
    }

    public void WarmUp(ImmutableArray<PeerAddress> peers)
    {
        foreach (var peer in peers)
        {
            // The task handles its result itself. A member that cannot be reached now is no error here.
            _ = OpenAsync(peer);
        }
    }

    public void Dispose()
    {
        _stop.Cancel();
        _client.Dispose();
        _stop.Dispose();
    }

    private async Task<ConsentReading> AskConsentAsync(PeerAddress peer, string question, CancellationToken either)
    {
        if (!Uri.TryCreate(peer.ApiUrl, UriKind.Absolute, out var url) || url.Scheme is not ("http" or "https"))
        {
            return new(peer.Name, PromisedFor: null, $"its address cannot be used: {peer.ApiUrl}");
        }

        try
        {
            using var response = await _client
                .SendAsync(HttpMethod.Post, new Uri(url, "/failsafe"), either, question)
                .ConfigureAwait(false);
            var text = Encoding.UTF8.GetString(
                await response.Content.ReadAsByteArrayAsync(either).ConfigureAwait(false)
            ); // whatever character set a proxy claims
            return ConsentAnswerReader.Read(peer.Name, response, text);
        }
        catch (Exception e)
            when (e is HttpRequestException or SocketException or IOException or OperationCanceledException)
        {
            return new(peer.Name, PromisedFor: null, e is OperationCanceledException ? "no answer in time" : e.Message);
        }
    }

    private async Task<PeerReading> AskOneAsync(PeerAddress peer, CancellationToken either)
    {
        var askedAt = Instant.Now(_clock);
        if (!Uri.TryCreate(peer.ApiUrl, UriKind.Absolute, out var url) || url.Scheme is not ("http" or "https"))
        {
            PeersLog.UnusableUrl(_logger, peer.Name.Value, peer.ApiUrl);
            return new(peer.Name, askedAt, new PeerAnswer.Unreachable(PeerSilence.TimedOut));
        }

        var answer = await FetchAsync(peer, url, either).ConfigureAwait(false);
        return new(peer.Name, askedAt, answer);
    }

    private async Task<PeerAnswer> FetchAsync(PeerAddress peer, Uri url, CancellationToken either)
    {
        try
        {
            using var response = await _client.SendAsync(HttpMethod.Get, url, either).ConfigureAwait(false);
            var body = await response.Content.ReadAsByteArrayAsync(either).ConfigureAwait(false);
            Answered(peer);
            return PeerAnswerReader.Read(body);
        }
        catch (HttpRequestException e)
            when (e.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused })
        {
            return new PeerAnswer.Unreachable(PeerSilence.Refused);
        }
        catch (Exception e) when (TlsFault.In(e) is not null)
        {
            Failed(peer, e);
            return new PeerAnswer.Unreachable(PeerSilence.TlsFailed);
        }
        catch (Exception e)
            when (e is HttpRequestException or SocketException or IOException or OperationCanceledException)
        {
            // A plain socket exception: the connection was reset before the client could ask for its address.
            // The deadline of all requests has passed, a reset, no route, or a name without an address: nothing is known.
            PeersLog.NoAnswer(_logger, peer.Name.Value, e.Message);
            return new PeerAnswer.Unreachable(PeerSilence.TimedOut);
        }
    }

    private async Task OpenAsync(PeerAddress peer)
    {
        if (!Uri.TryCreate(peer.ApiUrl, UriKind.Absolute, out var url) || url.Scheme is not ("http" or "https"))
        {
            return;
        }

        try
        {
            using var deadline = new CancellationTokenSource(WarmUpPatience, _clock);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, deadline.Token);
            using var response = await _client
                .SendAsync(HttpMethod.Options, new Uri(url, "/"), either.Token)
                .ConfigureAwait(false);
            Answered(peer);
        }
        catch (Exception e)
            when (e
                    is HttpRequestException
                        or SocketException
                        or IOException
                        or OperationCanceledException
                        or ObjectDisposedException
            )
        {
            Failed(peer, e);
        }
    }

    private void Answered(PeerAddress peer)
    {
        if (_faults.TryRemove(peer.Name, out _))
        {
            PeersLog.CanBeAskedAgain(_logger, peer.Name.Value);
        }
    }

    /// <summary>
    /// A TLS problem does not go away by itself, and costs commits if it is found only in an election. So it is logged once, as an error.
    /// </summary>
    private void Failed(PeerAddress peer, Exception e)
    {
        if (TlsFault.In(e) is not { Message: var fault })
        {
            PeersLog.NoAnswer(_logger, peer.Name.Value, e.Message);
        }
        else if (!_faults.TryGetValue(peer.Name, out var told) || told != fault)
        {
            _faults[peer.Name] = fault;
            PeersLog.CannotBeAsked(_logger, peer.Name.Value, fault);
        }
    }
}

/// <summary>What is logged about peers.</summary>
internal static partial class PeersLog
{
    [LoggerMessage(
        EventId = 5110,
        Level = LogLevel.Warning,
        Message = "Member {Peer} publishes an api_url that cannot be used: {Url}"
    )]
    public static partial void UnusableUrl(ILogger logger, string peer, string url);

    [LoggerMessage(EventId = 5111, Level = LogLevel.Debug, Message = "Member {Peer} gave no answer: {Detail}")]
    public static partial void NoAnswer(ILogger logger, string peer, string detail);

    [LoggerMessage(
        EventId = 5250,
        Level = LogLevel.Error,
        Message = "Member {Peer} is alive, but cannot be asked how far it is, for TLS between the two fails: {Detail}. Mend it before the "
            + "leader fails: then an election waits for {Peer} up to ttl, and may choose a replica that lacks commits after that"
    )]
    public static partial void CannotBeAsked(ILogger logger, string peer, string detail);

    [LoggerMessage(EventId = 5251, Level = LogLevel.Information, Message = "Member {Peer} can be asked over TLS again")]
    public static partial void CanBeAskedAgain(ILogger logger, string peer);

    [LoggerMessage(
        EventId = 5210,
        Level = LogLevel.Error,
        Message = "The other members are shown no other certificate than before: {Problem}"
    )]
    public static partial void CertificateKept(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 6350,
        Level = LogLevel.Error,
        Message = "The member at {Address} does not use TLS, so it is not sent the REST password, and failsafe mode "
            + "cannot reach it. Set restapi.certfile there, or ctl.insecure here"
    )]
    public static partial void PasswordWithheld(ILogger logger, string address);
}
