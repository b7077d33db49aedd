using System.Runtime.InteropServices;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Platform.Http;

namespace HaAgent.Hosting.Rest.PeerClient;

/// <summary>The agent's client, with the credentials of the <c>ctl</c> section. It never retries a request.</summary>
internal sealed class AgentMemberClient : MemberClient
{
    private const int MaxResponseBytes = 1 << 20;

    private static readonly TimeSpan DefaultConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly string UserAgent =
        $"HaAgent/{ProductVersion.Current} .NET/{Environment.Version} {RuntimeInformation.RuntimeIdentifier}";

    private readonly TimeProvider _clock;
    private readonly ILogger _logger;
    private readonly RepeatFilter _reportedPlainHttpAddresses = new();
    private volatile CtlOptions _settings;
    private bool _verifiesServers;

    public AgentMemberClient(CtlOptions settings, TimeProvider clock, ILogger logger, TimeSpan? connectTimeout = null)
        : base(clock, connectTimeout ?? DefaultConnectTimeout, UserAgent, maxResponseBytes: MaxResponseBytes)
    {
        _settings = settings;
        _clock = clock;
        _logger = logger;
        UseTls(MemberTls.CreateFallback(settings), MemberTls.DoesAgentVerify(settings));
        ApplyOptions(settings);
    }

    /// <summary>
    /// Applies new credentials and rereads the certificate files. If a file is unusable, the previous certificates stay
    /// in use.
    /// </summary>
    public void ApplyOptions(CtlOptions settings)
    {
        var verifies = MemberTls.DoesAgentVerify(settings);
        try
        {
            if (verifies || _verifiesServers)
            {
                UseTls(MemberTls.CreateForAgent(settings), verifies);
            }
        }
        catch (ConfigurationException e)
        {
            PeersLog.CertificateReloadFailed(_logger, e.Message);
            if (!_verifiesServers)
            {
                UseTls(MemberTls.CreateFallback(settings), verifies);
            }
        }

        // The password changes last, so that a new one is never sent under the previous certificates.
        _verifiesServers = verifies;
        _settings = settings;
        _reportedPlainHttpAddresses.Clear();
    }

    /// <summary>
    /// Sends a failsafe request. If the member's key is not the pinned one, both sides give a <see cref="KeyProof"/>
    /// instead of the password. Network errors are not thrown.
    /// </summary>
    public async Task<MemberReply> SendFailsafeAsync(Member member, MemberRequest request, CancellationToken token)
    {
        var startedAt = _clock.GetTimestamp();
        var reply = await SendAsync(member, request, token).ConfigureAwait(false);
        if (reply.UnpinnedKey is not { } key || _settings.Authentication is not { } credentials)
        {
            return reply;
        }

        var proof = KeyProof.Compute(credentials, key);
        var remaining = request.Timeout - _clock.GetElapsedTime(startedAt);
        if (remaining <= TimeSpan.Zero)
        {
            return reply;
        }

        var proven = request with { Credential = (KeyProof.Header, proof.Request), Timeout = remaining };
        var answer = await SendAsync(member with { TlsKey = key }, proven, token).ConfigureAwait(false);
        var isProven =
            answer.Headers is { } headers
            && headers.TryGetValues(KeyProof.Header, out var values)
            && values.Contains(proof.Response);
        return isProven || answer.Status is null ? answer : reply;
    }

    protected override string? GetAuthorization(HttpMethod method, Uri url) =>
        CtlOptions.NeedsCredentials(method) ? GetCredentials(url, _settings)?.ToHeader() : null;

    private BasicCredentials? GetCredentials(Uri url, CtlOptions settings)
    {
        if (settings.Authentication is null || settings.MaySendCredentialsTo(url))
        {
            return settings.Authentication;
        }

        if (_reportedPlainHttpAddresses.IsFirst(url.Authority))
        {
            PeersLog.PasswordWithheld(_logger, url.Authority);
        }

        return null;
    }
}
