using System.Collections.Immutable;
using System.Net;

namespace HaAgent.Rest.Http;

/// <summary>
/// The parsed target (path and query) of an HTTP request. Parsing follows Patroni, because load balancer configurations
/// rely on Patroni's behavior.
/// </summary>
/// <remarks>
/// The path excludes the scheme and host of an absolute URL, <c>?query</c>, <c>#fragment</c>, and the <c>;params</c> of
/// the last segment. Repeated leading slashes count as one. Otherwise the path is neither decoded nor normalized.
/// </remarks>
internal sealed class RequestTarget
{
    /// <summary>
    /// Query parameters beyond this number are ignored, because a parsed parameter takes many times the memory of its
    /// text.
    /// </summary>
    private const int MaxParameters = 100;

    private RequestTarget(string raw, string path, string firstSegment, ImmutableDictionary<string, string> query)
    {
        Raw = raw;
        Path = path;
        FirstSegment = firstSegment;
        Query = query;
    }

    /// <summary>The bytes as received, decoded as Latin-1.</summary>
    public string Raw { get; }

    public string Path { get; }

    /// <summary>The path segment that selects the handler. Later segments are ignored.</summary>
    public string FirstSegment { get; }

    /// <summary>
    /// The decoded query parameters. Parameters with an empty value are omitted. If a name is repeated, its first value
    /// is used.
    /// </summary>
    public ImmutableDictionary<string, string> Query { get; }

    public string? GetParameter(string name) => Query.GetValueOrDefault(name);

    public static RequestTarget Parse(string raw)
    {
        var rest = RemoveAuthority(CollapseLeadingSlashes(raw));
        var fragmentStart = rest.IndexOf('#', StringComparison.Ordinal);
        if (fragmentStart >= 0)
        {
            rest = rest[..fragmentStart];
        }

        var queryStart = rest.IndexOf('?', StringComparison.Ordinal);
        var query = queryStart >= 0 ? rest[(queryStart + 1)..] : "";
        var path = queryStart >= 0 ? rest[..queryStart] : rest;
        var paramsStart = path.IndexOf(';', path.LastIndexOf('/') + 1);
        if (paramsStart >= 0)
        {
            path = path[..paramsStart];
        }

        path = CollapseLeadingSlashes(path);
        var name = path.TrimStart('/');
        var slash = name.IndexOf('/', StringComparison.Ordinal);
        return new RequestTarget(raw, path, slash >= 0 ? name[..slash] : name, ParseQuery(query));
    }

    private static string CollapseLeadingSlashes(string text)
    {
        var slashes = 0;
        while (slashes < text.Length && text[slashes] == '/')
        {
            slashes++;
        }

        return slashes > 1 ? text[(slashes - 1)..] : text;
    }

    private static string RemoveAuthority(string text)
    {
        var schemeEnd = text.IndexOf("://", StringComparison.Ordinal);
        if (schemeEnd < 1 || text.AsSpan(0, schemeEnd).IndexOfAnyExcept(SchemeCharacters) >= 0)
        {
            return text;
        }

        var pathStart = text.AsSpan(schemeEnd + 3).IndexOfAny("/?#");
        return pathStart < 0 ? "" : text[(schemeEnd + 3 + pathStart)..];
    }

    private static readonly System.Buffers.SearchValues<char> SchemeCharacters = System.Buffers.SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-."
    );

    private static ImmutableDictionary<string, string> ParseQuery(string query)
    {
        if (query.Length == 0)
        {
            return ImmutableDictionary<string, string>.Empty;
        }

        var parameters = ImmutableDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        foreach (var pair in query.Split('&', MaxParameters + 1).Take(MaxParameters))
        {
            var equals = pair.IndexOf('=', StringComparison.Ordinal);
            if (equals < 0 || equals == pair.Length - 1)
            {
                continue;
            }

            parameters.TryAdd(WebUtility.UrlDecode(pair[..equals]), WebUtility.UrlDecode(pair[(equals + 1)..]));
        }

        return parameters.ToImmutable();
    }
}
