using HaAgent.Configuration.Options;
using HaAgent.Core.Settings;
using HaAgent.Rest.Http;

namespace HaAgent.Rest;

/// <summary>Recognises requests that a browser sends for a page which this agent has not served.</summary>
/// <remarks>
/// A browser adds <c>Origin</c> to every state-changing request, and a page cannot forge it or
/// <c>Sec-Fetch-Site</c> (Fetch Standard, "forbidden request-header"). Other clients send neither.
/// </remarks>
internal sealed class OriginCheck(RestApiOptions options)
{
    private readonly string?[] _ownNames =
    [
        "localhost",
        options.ListenHost,
        ValueParsers.HostAndPort(options.ConnectAddress, defaultPort: 0)?.Host,
    ];

    public bool IsForeign(RestRequest request)
    {
        if (request.Header("Sec-Fetch-Site") is not (null or "same-origin" or "none"))
        {
            return true;
        }

        if ((request.Header("Origin") ?? request.Header("Referer")) is not { } origin)
        {
            return false;
        }

        // The scheme is not compared, because a proxy may terminate TLS.
        var isSameOrigin =
            Uri.TryCreate(origin, UriKind.Absolute, out var page)
            && page.Scheme is "http" or "https"
            && page.Authority.Equals(request.Header("Host"), StringComparison.OrdinalIgnoreCase);
        return !isSameOrigin || MayBeDnsRebinding(page!);
    }

    /// <summary>
    /// An attacker can point the name of their own site at this host, which makes their page same-origin. The browser
    /// has no password for that name, and does not accept this agent's certificate for it.
    /// </summary>
    private bool MayBeDnsRebinding(Uri page) =>
        options is { Authentication: null, Tls: null }
        && page.HostNameType is not (UriHostNameType.IPv4 or UriHostNameType.IPv6)
        && !_ownNames.Contains(page.Host, StringComparer.OrdinalIgnoreCase);
}
