using System.Collections.Immutable;
using HaAgent.Configuration.Options;
using HaAgent.Core.State.EarlyTakeover;
using HaAgent.Core.State.Election;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Hosting.Rest.Status;
using HaAgent.Hosting.Rest.WalTransfer;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using HaAgent.Platform.Http;
using HaAgent.Platform.Threading;
using HaAgent.Runtime.Ports;

namespace HaAgent.Hosting.Rest.PeerClient;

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

    private readonly TimeProvider _clock;
    private readonly ILogger _logger;
    private readonly AgentMemberClient _client;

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

    /// <summary>Returns the last known <see cref="Member.TlsKey"/> of a member, even of an absent one.</summary>
    public Func<NodeName, string?> FindTlsKey { get; init; } = _ => null;

    /// <summary>Sets the credentials and certificates for later requests.</summary>
    public void ApplyOptions(CtlOptions settings) => _client.ApplyOptions(settings);

    public Task<HostReading> ProbeHostAsync(Member member, CancellationToken stopRepeating) =>
        HostProbe.RunAsync(member, _clock, stopRepeating);

    /// <summary>Requests a member's status document, as an election would. Network errors are not thrown.</summary>
    public Task<MemberReply> GetStatusAsync(Member member, TimeSpan timeout) =>
        _client.SendAsync(member, new(HttpMethod.Get, Path: null, timeout), CancellationToken.None);

    /// <summary>Returns whether the server of a member presents another key than the pinned one.</summary>
    /// <returns>Null if the request has failed for another reason, such as a timeout.</returns>
    public async Task<bool?> HasUnpinnedKeyAsync(Member member, TimeSpan timeout)
    {
        var request = new MemberRequest(HttpMethod.Options, "", timeout) { ChecksKey = true };
        var reply = await _client.SendAsync(member, request, CancellationToken.None).ConfigureAwait(false);
        var isUnpinned = reply.UnpinnedKey is not null;
        return isUnpinned || reply.Failure is null ? isUnpinned : null;
    }

    /// <summary>Requests a member's report with its last findings. Network errors are not thrown.</summary>
    /// <param name="refreshes">Whether the member first repeats its outdated checks, as it does for a person.</param>
    public async Task<MemberReport> GetReportAsync(Member member, bool refreshes, CancellationToken cancellationToken)
    {
        var reply = await _client
            .GetAsync(member, refreshes ? "why" : "why?cached", MemberReport.Timeout, cancellationToken)
            .ConfigureAwait(false);
        return MemberReport.FromReply(member.Name, reply.Status, reply.Text);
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
        var replies = await Task.WhenAll(
                peers.Select(peer => _client.SendFailsafeAsync(ToMember(peer), request, cancellationToken))
            )
            .ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return [.. peers.Zip(replies, (peer, reply) => FailsafeResponseParser.Parse(peer.Name, reply))];
    }

    public async Task<ErrorMessage?> SendWalAsync(PeerAddress peer, string publicKey, WalChunk chunk, TimeSpan timeout)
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
            _ = WarmUpConnectionAsync(peer).Observe("connecting to another member", _logger);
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

    /// <summary>Posts JSON to a path without the leading slash. Network errors are not thrown.</summary>
    public Task<MemberReply> PostAsync(Member member, string path, string body, TimeSpan timeout) =>
        _client.SendAsync(member, new(HttpMethod.Post, path, timeout, body), CancellationToken.None);

    public void Dispose() => _client.Dispose();

    private static PeerFailure ToPeerFailure(MemberFailure failure) =>
        failure switch
        {
            MemberFailure.Refused => PeerFailure.Refused,
            MemberFailure.Tls => PeerFailure.TlsFailed,
            _ => PeerFailure.TimedOut,
        };

    private Task<MemberReply> SendAsync(PeerAddress peer, MemberRequest request, CancellationToken token = default) =>
        _client.SendAsync(ToMember(peer), request, token);

    private Member ToMember(PeerAddress peer) =>
        new()
        {
            Name = peer.Name,
            ApiUrl = peer.ApiUrl,
            TlsKey = FindTlsKey(peer.Name),
        };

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

    private void LogOutcome(PeerAddress peer, MemberReply reply)
    {
        if (reply.Failure is not null)
        {
            PeersLog.NoResponse(_logger, peer.Name.Value, reply.Text);
        }
    }
}
