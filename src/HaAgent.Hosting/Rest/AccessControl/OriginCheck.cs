using System.Net;
using HaAgent.Configuration.Options;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Model.Formats;

namespace HaAgent.Hosting.Rest.AccessControl;

/// <summary>Detects cross-origin requests from browsers, to prevent cross-site request forgery.</summary>
/// <remarks>
/// A browser adds <c>Origin</c> to every state-changing request, and a page cannot forge that header or
/// <c>Sec-Fetch-Site</c> (Fetch Standard, "forbidden request-header"). Other clients send neither header, so their
/// requests pass the check.
/// </remarks>
internal sealed class OriginCheck(RestApiOptions options)
{
    private readonly string?[] _ownHostNames =
    [
        "localhost",
        Dns.GetHostName(),
        options.ListenHost,
        ValueParsers.ParseHostAndPort(options.ConnectAddress, defaultPort: 0)?.Host,
    ];

    /// <summary>Whether a host in a URL cannot be an attacker's domain. With TLS, the browser verifies that.</summary>
    public bool IsOwnHost(string host) =>
        options.Tls is not null
        || IPAddress.TryParse(host, out _)
        || _ownHostNames.Contains(host, StringComparer.OrdinalIgnoreCase);

    public bool IsCrossOrigin(HttpRequest request)
    {
        if (request.GetHeader("Sec-Fetch-Site") is not (null or "same-origin" or "none"))
        {
            return true;
        }

        if ((request.GetHeader("Origin") ?? request.GetHeader("Referer")) is not { } origin)
        {
            return false;
        }

        // The scheme is not compared, because a proxy may terminate TLS.
        var isSameOrigin =
            Uri.TryCreate(origin, UriKind.Absolute, out var page)
            && page.Scheme is "http" or "https"
            && page.Authority.Equals(request.GetHeader("Host"), StringComparison.OrdinalIgnoreCase);
        return !isSameOrigin || MayBeDnsRebinding(page!);
    }

    /// <summary>
    /// Whether the page may belong to a DNS rebinding attack, in which attackers point their own domain at this host to
    /// make their page same-origin. A password or TLS prevents that attack: the browser has no password for that
    /// domain, and rejects this agent's certificate for that domain.
    /// </summary>
    private bool MayBeDnsRebinding(Uri page) => options.Authentication is null && !IsOwnHost(page.Host);
}
