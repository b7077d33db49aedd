using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>How much version information the <c>Server</c> response header reveals.</summary>
public enum ServerTokens
{
    Original,
    Minimal,
    ProductOnly,
}

/// <summary>The <c>restapi</c> section.</summary>
public sealed record RestApiOptions
{
    /// <summary>The listen address. Empty or <c>*</c> means all interfaces. An IPv6 address has no brackets.</summary>
    public required string ListenHost { get; init; }
    public required int ListenPort { get; init; }

    /// <summary>The <c>host:port</c> at which other members reach the API. Defaults to the listen address.</summary>
    public required string ConnectAddress { get; init; }

    /// <summary>The TLS settings; null for plain HTTP.</summary>
    public RestTlsOptions? Tls { get; init; }

    /// <summary>The URL of this API, which the node publishes in its member key in the DCS.</summary>
    public string ApiUrl =>
        MemberUrl.BracketIpv6Host($"{(Tls is null ? "http" : "https")}://{ConnectAddress}/patroni")!;

    /// <summary>The credentials required for requests that change something; null if none are required.</summary>
    public BasicCredentials? Authentication { get; init; }

    /// <summary>
    /// The allowed networks, addresses and host names, as configured. If the list is empty and
    /// <see cref="AllowlistIncludeMembers"/> is false, every address is allowed.
    /// </summary>
    public ImmutableArray<string> Allowlist { get; init; } = [];
    public bool AllowlistIncludeMembers { get; init; }
    public CommandPolicy Commands { get; init; } = new();
    public ImmutableArray<KeyValuePair<string, string>> HttpExtraHeaders { get; init; } = [];

    /// <summary>
    /// The headers for TLS connections: <see cref="HttpExtraHeaders"/>, overridden by <c>https_extra_headers</c>.
    /// </summary>
    public ImmutableArray<KeyValuePair<string, string>> HttpsExtraHeaders { get; init; } = [];
    public ServerTokens ServerTokens { get; init; }

    /// <summary>The listen backlog, from 0 to 4096. A change requires a restart of the agent.</summary>
    public int RequestQueueSize { get; init; } = 5;

    /// <summary>Patroni's <c>restapi.thread_pool_size</c>, at least 5. HaAgent's REST server ignores it.</summary>
    public int ThreadPoolSize { get; init; } = 5;

    /// <summary>Warnings about invalid values that were ignored or replaced.</summary>
    public ImmutableArray<string> Notices { get; init; } = [];

    /// <summary>Reads the section from the whole configuration.</summary>
    /// <exception cref="ConfigurationException">
    /// <c>listen</c> is missing or malformed, or a security setting is invalid.
    /// </exception>
    public static RestApiOptions Read(JsonObject root)
    {
        var section = root["restapi"] as JsonObject ?? [];
        var listen = ValueParsers.GetText(section["listen"]);
        // The two error messages about "listen" are Patroni's wording.
        if (string.IsNullOrEmpty(listen))
        {
            throw ConfigurationException.WithMessage(
                "restapi.listen",
                value: null,
                "Can not find \"restapi.listen\" config"
            );
        }

        var (host, port) = ValueParsers.ParseHostAndPort(listen, defaultPort: null)
            ?? throw ConfigurationException.WithMessage(
                "restapi.listen",
                listen,
                $"Invalid \"restapi\" config: expected <HOST>:<PORT> for \"listen\", but got \"{ConfigurationException.ToPrintable(listen)}\""
            );
        var credentials = RestAccessReader.ReadCredentials(section);
        var tls = RestTlsOptions.Read(section);
        var hasCredentials = credentials is not null || tls is { VerifyClient: not ClientVerification.None };

        var notices = ImmutableArray.CreateBuilder<string>();
        var headers = ReadHeaders(section, "http_extra_headers", notices);
        return new RestApiOptions
        {
            ListenHost = host,
            ListenPort = port,
            ConnectAddress = ValueParsers.GetText(section["connect_address"]) is { Length: > 0 } address
                ? address
                : listen,
            Authentication = credentials,
            Allowlist = RestAccessReader.ReadAllowlist(section, hasCredentials, notices),
            AllowlistIncludeMembers =
                section["allowlist_include_members"] is not null
                && RestAccessReader.ReadBoolean(section, "restapi", "allowlist_include_members") == true,
            Commands = CommandPolicy.Read(root),
            HttpExtraHeaders = headers,
            HttpsExtraHeaders = MergeHeaders(headers, ReadHeaders(section, "https_extra_headers", notices)),
            Tls = tls,
            ServerTokens = ReadServerTokens(section["server_tokens"], notices),
            RequestQueueSize = ReadClamped(section["request_queue_size"], defaultValue: 5, min: 0, max: 4096),
            ThreadPoolSize = ReadClamped(section["thread_pool_size"], defaultValue: 5, min: 5, max: 1024),
            Notices = notices.ToImmutable(),
        };
    }

    private static ImmutableArray<KeyValuePair<string, string>> MergeHeaders(
        ImmutableArray<KeyValuePair<string, string>> headers,
        ImmutableArray<KeyValuePair<string, string>> overrides
    ) =>
        [
            .. headers.Where(header =>
                !overrides.Any(other => other.Key.Equals(header.Key, StringComparison.OrdinalIgnoreCase))
            ),
            .. overrides,
        ];

    private static ImmutableArray<KeyValuePair<string, string>> ReadHeaders(
        JsonObject section,
        string setting,
        ImmutableArray<string>.Builder notices
    )
    {
        var headers = ImmutableArray.CreateBuilder<KeyValuePair<string, string>>();
        foreach (var (name, value) in section[setting] as JsonObject ?? [])
        {
            var text = TextualForm.Format(value);
            var isValid =
                name.Length > 0
                && name.All(c => char.IsAsciiLetterOrDigit(c) || "!#$%&'*+-.^_`|~".Contains(c))
                && text.All(c => c is '\t' or (>= ' ' and <= '~'));
            if (isValid)
            {
                headers.Add(KeyValuePair.Create(name, text));
            }
            else
            {
                notices.Add($"restapi.{setting}.{name}: is not a valid HTTP header and is ignored.");
            }
        }

        return headers.ToImmutable();
    }

    private static ServerTokens ReadServerTokens(JsonNode? node, ImmutableArray<string>.Builder notices)
    {
        var text = ValueParsers.GetText(node);
        switch (text?.ToLowerInvariant())
        {
            case null or "" or "original":
                return ServerTokens.Original;
            case "minimal":
                return ServerTokens.Minimal;
            case "productonly":
                return ServerTokens.ProductOnly;
            default:
                notices.Add(
                    $"restapi.server_tokens = '{text}': expected Minimal, ProductOnly or Original; Original is used."
                );
                return ServerTokens.Original;
        }
    }

    private static int ReadClamped(JsonNode? node, int defaultValue, int min, int max) =>
        (int)Math.Clamp(ValueParsers.ParseInteger(node) ?? defaultValue, min, max);
}
