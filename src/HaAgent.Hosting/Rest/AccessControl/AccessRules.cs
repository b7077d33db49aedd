using System.Net;
using System.Security.Cryptography;
using System.Text;
using HaAgent.Configuration.Options;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Model.Cluster;
using HaAgent.Platform.Linux;
using Microsoft.AspNetCore.Http.Features;

namespace HaAgent.Hosting.Rest.AccessControl;

/// <summary>
/// Authorizes state-changing requests. Checks the origin, the client address, the client certificate and the password,
/// in that order.
/// </summary>
internal sealed class AccessRules
{
    private static readonly HttpReply TooManyFailures = HttpReply.Text(429, "Too many failed logins") with
    {
        Headers = [("Retry-After", "1")],
    };

    private readonly RestApiOptions _options;
    private readonly byte[]? _expectedDigest;
    private readonly Allowlist _allowlist;
    private readonly OriginCheck _origins;
    private readonly LoginLimiter _logins;
    private readonly CallerFinder _findCaller;
    private readonly ILogger _logger;
    private volatile KeyProof? _keyProof;

    private AccessRules(
        RestApiOptions options,
        Allowlist allowlist,
        CallerFinder findCaller,
        TimeProvider clock,
        ILogger logger
    )
    {
        _logins = new LoginLimiter(clock);
        _findCaller = findCaller;
        _logger = logger;
        _options = options;
        _allowlist = allowlist;
        _origins = new OriginCheck(options);

        // The Authorization header is compared in constant time. Comparing digests also hides the length of the
        // expected header.
        _expectedDigest = options.Authentication is { } credentials ? ComputeDigest(credentials.ToHeader()) : null;
    }

    /// <summary>Whether a password, a client certificate or an allowlist restricts access.</summary>
    public bool IsProtected => _options.IsProtected;

    /// <summary>The user name that state-changing requests must send; null if they need no password.</summary>
    public string? Username => _options.Authentication?.Username;

    /// <summary>Whether state-changing requests require a password or a client certificate.</summary>
    public bool RequiresCredentials => _options.RequiresCredentials;

    /// <summary>Returns the rules of a request to the REST API, even if a reload has replaced them.</summary>
    public static AccessRules For(HttpRequest request) =>
        request.HttpContext.Features.GetRequiredFeature<AccessRules>();

    public static async Task<AccessRules> LoadAsync(
        RestApiOptions options,
        CallerFinder findCaller,
        TimeProvider clock,
        ILogger logger,
        CancellationToken cancellationToken
    )
    {
        var allowlist = await Allowlist.LoadAsync(options.Allowlist, logger, cancellationToken);
        return new AccessRules(options, allowlist, findCaller, clock, logger);
    }

    /// <summary>Checks whether a state-changing request is allowed.</summary>
    /// <param name="isFailsafe">
    /// Whether a refusal could demote the leader. Such a request must work even if the member list is stale, so
    /// <c>restapi.allowlist_include_members</c> alone does not restrict it.
    /// </param>
    /// <returns>The error response; null if the request is allowed.</returns>
    public async ValueTask<HttpReply?> AuthorizeAsync(HttpRequest request, ClusterState? cluster, bool isFailsafe)
    {
        if (_origins.IsCrossOrigin(request))
        {
            return HttpReply.Text(403, "Cross-origin requests are refused");
        }

        if (
            RequiresAddressCheck(includeMembers: !isFailsafe)
            && !await IsAddressAllowedAsync(request, cluster, isFailsafe)
        )
        {
            return HttpReply.Text(403, "Access is denied");
        }

        var refusal = CheckCredentials(request, isFailsafe);
        if (refusal == TooManyFailures && isFailsafe && await IsFromMemberHostAsync(request, cluster))
        {
            // Another process on the leader's host must not be able to lock the leader out, so it is only slowed down.
            return VerifyLogin(request, isFailsafe) ? null : TooManyFailures with { Delay = LoginLimiter.Interval };
        }

        return refusal;
    }

    /// <summary>
    /// Refuses a change from a host that is no member, unless the configuration says who may make changes. Call after
    /// <see cref="AuthorizeAsync"/>.
    /// </summary>
    /// <param name="memberUrls">The URLs that the members have published.</param>
    /// <returns>The error response; null if the request is allowed.</returns>
    public async ValueTask<HttpReply?> RefuseStrangerAsync(HttpRequest request, IEnumerable<string?> memberUrls)
    {
        if (!_options.AdmitsOnlyMembers)
        {
            return null;
        }

        var address = request.GetAddress();
        var isMemberHost =
            IPAddress.IsLoopback(address)
            || await MemberHosts.AnyAddressAsync(memberUrls, address.Equals, request.GetStoppingToken());
        if (isMemberHost && !IsForwarded(request))
        {
            return null;
        }

        var client = isMemberHost ? "a proxy" : $"{address}";
        return HttpReply.Text(
            403,
            $"Access is denied: an unprotected API accepts changes only from the hosts of the members, not from {client}. Send the request from this member's host, or set restapi.authentication or restapi.allowlist on each member"
        );
    }

    /// <summary>
    /// Checks whether the client may change the settings that run commands, and start operations. Call after
    /// <see cref="AuthorizeAsync"/>.
    /// </summary>
    /// <returns>Why it may not, and what to set; null if it may.</returns>
    public async ValueTask<string?> FindCommandRefusalAsync(HttpRequest request)
    {
        if (RequiresCredentials)
        {
            return null;
        }

        var (client, server) = request.GetSession().Client.Ends;
        var caller = await BlockingWork.RunAsync(() => _findCaller(client, server));
        if (caller == Caller.OtherLocalUser)
        {
            return "On the agent's host, only root and the agent's user may do that without a password. "
                + "Use sudo, or set restapi.authentication";
        }

        // A reverse proxy connects from this host on behalf of other hosts.
        var isAdministrator = caller == Caller.Administrator && !IsForwarded(request);
        if (isAdministrator || IsProtected || _options.Commands.AllowsUnauthenticated)
        {
            return null;
        }

        return "An unprotected API accepts that only from its own host. Set restapi.authentication, "
            + $"restapi.allowlist or haagent.{CommandPolicy.AllowUnauthenticatedKey}";
    }

    /// <summary>Returns the permissions of a client that only reads or checks the dynamic configuration.</summary>
    /// <param name="isAuthorized">Whether <see cref="AuthorizeAsync"/> has allowed the request.</param>
    public ConfigAccess GetConfigAccess(bool isAuthorized) =>
        new(CanSeeSecrets: RequiresCredentials && isAuthorized, _options.Commands);

    /// <summary>
    /// Returns whether the client may read this member's logs and local settings. An unprotected API allows that only
    /// from loopback and from the hosts of the members. Call after <see cref="AuthorizeAsync"/>.
    /// </summary>
    public async ValueTask<bool> MayReadFilesAsync(HttpRequest request, ClusterState? cluster) =>
        IsProtected || (!IsForwarded(request) && await IsFromMemberHostAsync(request, cluster));

    /// <inheritdoc cref="OriginCheck.IsOwnHost"/>
    public bool IsOwnHost(string host) => _origins.IsOwnHost(host);

    /// <summary>
    /// Checks that a <c>POST /failsafe</c> request names a known member and, if necessary, comes from that member's
    /// address. Call after <see cref="AuthorizeAsync"/> has allowed the request.
    /// </summary>
    /// <param name="memberName">The member name that the sender claims as its own.</param>
    /// <param name="cluster">
    /// The last known cluster state, however old; null if this process has never read the DCS.
    /// </param>
    /// <returns>The error response; null if the request is allowed.</returns>
    public async ValueTask<HttpReply?> AuthorizeFailsafeAsync(
        HttpRequest request,
        string memberName,
        ClusterState? cluster
    )
    {
        if (cluster is null)
        {
            // The agent has not read the DCS since it started, so the member name cannot be checked. Allow the request:
            // a rejection would demote the real leader, and an acknowledgement costs nothing, because this node cannot
            // take part in an election without the DCS.
            return null;
        }

        var urls = GetPublishedUrls(memberName, cluster);
        if (urls.Count == 0)
        {
            var holdsLock = cluster.LeaderName.Value == memberName;
            return holdsLock ? null : HttpReply.Text(403, "Access is denied: no member has this name");
        }

        // Credentials or an allowlist already identify the leader, even behind NAT. An unprotected API must not demote
        // a leader behind NAT either. The address is therefore checked only if allowlist_include_members is the sole
        // protection.
        var skipsAddressCheck = !IsProtected || RequiresCredentials || _allowlist.IsConfigured;
        var isAdmitted =
            skipsAddressCheck
            || await MemberHosts.AnyAddressAsync(
                urls,
                host => MemberHosts.CanConnectFrom(host, request.GetAddress()),
                request.GetStoppingToken()
            );
        return isAdmitted
            ? null
            : HttpReply.Text(403, $"Access is denied: {request.GetAddress()} is not an address of this member");
    }

    private static List<string> GetPublishedUrls(string memberName, ClusterState cluster)
    {
        // Include the URL from the failsafe key, which still lists the leader after the leader's member key has
        // expired.
        var member = cluster.Members.FirstOrDefault(member => member.Name.Value == memberName);
        string?[] urls = [cluster.Failsafe?.GetValueOrDefault(memberName), member?.ApiUrl, member?.ConnUrl];
        return [.. urls.OfType<string>()];
    }

    private static bool IsForwarded(HttpRequest request) =>
        (request.GetHeader("Forwarded") ?? request.GetHeader("X-Forwarded-For") ?? request.GetHeader("X-Real-IP"))
            is not null;

    private bool RequiresAddressCheck(bool includeMembers) =>
        _allowlist.IsConfigured || (_options.AllowlistIncludeMembers && includeMembers);

    private HttpReply? CheckCredentials(HttpRequest request, bool isFailsafe)
    {
        // The three error messages are Patroni's.
        if (request.GetSession().LacksCertificate)
        {
            return HttpReply.Text(403, "client certificate required");
        }

        if (_expectedDigest is null)
        {
            return null;
        }

        if (request.Headers.Authorization.FirstOrDefault() is null && !HasKeyProof(request, isFailsafe))
        {
            return Unauthorized("no auth header received");
        }

        var client = request.GetAddress();
        var isCorrect = VerifyLogin(request, isFailsafe);
        if (!_logins.TryAdmit(client, isCorrect))
        {
            return TooManyFailures;
        }

        if (isCorrect)
        {
            return null;
        }

        RestLog.LoginFailed(_logger, client);
        return Unauthorized("not authenticated");
    }

    private static bool HasKeyProof(HttpRequest request, bool isFailsafe) =>
        isFailsafe && request.IsHttps && request.GetHeader(KeyProof.Header) is not null;

    /// <summary>Checks the password, or else the <see cref="KeyProof"/>, which it answers if it is correct.</summary>
    private bool VerifyLogin(HttpRequest request, bool isFailsafe)
    {
        if (!HasKeyProof(request, isFailsafe))
        {
            return HasDigest(request.Headers.Authorization.FirstOrDefault(), _expectedDigest);
        }

        // The callers have checked that a password is set, and a TLS connection has a key.
        var key = request.GetSession().ServerKey!;
        var proof =
            _keyProof is { } cached && cached.Key == key ? cached : KeyProof.Compute(_options.Authentication!, key);
        _keyProof = proof;
        if (!HasDigest(request.GetHeader(KeyProof.Header), ComputeDigest(proof.Request)))
        {
            return false;
        }

        request.HttpContext.Response.Headers[KeyProof.Header] = proof.Response;
        return true;
    }

    private static bool HasDigest(string? header, byte[]? digest) =>
        CryptographicOperations.FixedTimeEquals(ComputeDigest(header ?? ""), digest);

    private static async ValueTask<bool> IsFromMemberHostAsync(HttpRequest request, ClusterState? cluster) =>
        IPAddress.IsLoopback(request.GetAddress()) || await IsMemberAddressAsync(request, cluster);

    private async ValueTask<bool> IsAddressAllowedAsync(HttpRequest request, ClusterState? cluster, bool isFailsafe)
    {
        var address = request.GetAddress();
        var stopping = request.GetStoppingToken();
        if (await _allowlist.ContainsAsync(address, stopping))
        {
            return true;
        }

        if (!_options.AllowlistIncludeMembers)
        {
            return false;
        }

        // The member key of a leader that cannot reach the DCS expires, but the failsafe key still lists it.
        return await IsMemberAddressAsync(request, cluster)
            || (
                isFailsafe
                && await MemberHosts.AnyAddressAsync(cluster?.Failsafe?.Values ?? [], address.Equals, stopping)
            );
    }

    private static ValueTask<bool> IsMemberAddressAsync(HttpRequest request, ClusterState? cluster) =>
        MemberHosts.AnyAddressAsync(
            cluster?.Members.Select(member => member.ApiUrl) ?? [],
            request.GetAddress().Equals,
            request.GetStoppingToken()
        );

    private static HttpReply Unauthorized(string text) =>
        HttpReply.Text(401, text) with
        {
            Headers = [("WWW-Authenticate", "Basic realm=\"Patroni\"")],
        };

    private static byte[] ComputeDigest(string header) => SHA256.HashData(Encoding.Latin1.GetBytes(header));
}
