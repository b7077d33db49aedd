using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>What the <c>Server</c> header tells.</summary>
public enum ServerTokens
{
    Original,
    Minimal,
    ProductOnly,
}

/// <summary>The <c>restapi</c> section.</summary>
public sealed record RestApiOptions
{
    /// <summary>Empty or <c>*</c>: all interfaces. IPv6 without brackets.</summary>
    public required string ListenHost { get; init; }
    public required int ListenPort { get; init; }

    /// <summary><c>host:port</c> as peers reach it; the listen address when not set.</summary>
    public required string ConnectAddress { get; init; }

    /// <summary>Null: plain HTTP.</summary>
    public RestTlsOptions? Tls { get; init; }

    /// <summary>Published in the member's record.</summary>
    public string ApiUrl => MemberUrl.WithBrackets($"{(Tls is null ? "http" : "https")}://{ConnectAddress}/patroni")!;

    /// <summary>Asked for on unsafe requests; null: nobody is asked.</summary>
    public BasicCredentials? Authentication { get; init; }

    /// <summary>Networks, addresses and host names as configured, unresolved; empty: no restriction.</summary>
    public ImmutableArray<string> Allowlist { get; init; } = [];
    public bool AllowlistIncludeMembers { get; init; }
    public CommandPolicy Commands { get; init; } = new();
    public ImmutableArray<KeyValuePair<string, string>> HttpExtraHeaders { get; init; } = [];

    /// <summary>Under TLS: <see cref="HttpExtraHeaders"/> with those of <c>https_extra_headers</c> over them.</summary>
    public ImmutableArray<KeyValuePair<string, string>> HttpsExtraHeaders { get; init; } = [];
    public ServerTokens ServerTokens { get; init; }

    /// <summary>Listen backlog, 0 to 4096. Read at start only.</summary>
    public int RequestQueueSize { get; init; } = 5;

    /// <summary>Requests handled at once, 5 or more. Read at start only.</summary>
    public int ThreadPoolSize { get; init; } = 5;

    /// <summary>Values that were not understood and what is used instead.</summary>
    public ImmutableArray<string> Notices { get; init; } = [];

    /// <exception cref="ConfigurationException">
    /// <c>listen</c> is missing or malformed, or a security setting cannot be understood.
    /// </exception>
    public static RestApiOptions Read(JsonObject root)
    {
        var section = root["restapi"] as JsonObject ?? [];
        var listen = ValueParsers.Text(section["listen"]);
        if (string.IsNullOrEmpty(listen))
        {
            throw ConfigurationException.WithText("restapi.listen", null, "Can not find \"restapi.listen\" config");
        }

        var (host, port) = ValueParsers.HostAndPort(listen, defaultPort: null)
            ?? throw ConfigurationException.WithText(
                "restapi.listen",
                listen,
                "Invalid \"restapi\" config: expected <HOST>:<PORT> for \"listen\", but got "
                    + $"\"{ConfigurationException.Printable(listen)}\""
            );
        var credentials = RestAccessReader.Credentials(section);
        SecurityKeys.Check(root);

        var notices = ImmutableArray.CreateBuilder<string>();
        var headers = Headers(section, "http_extra_headers", notices);
        return new RestApiOptions
        {
            ListenHost = host,
            ListenPort = port,
            ConnectAddress = ValueParsers.Text(section["connect_address"]) is { Length: > 0 } address
                ? address
                : listen,
            Authentication = credentials,
            Allowlist = RestAccessReader.Allowlist(section),
            AllowlistIncludeMembers = RestAccessReader.Switch(section, "restapi", "allowlist_include_members") ?? false,
            Commands = CommandPolicy.Read(root),
            HttpExtraHeaders = headers,
            HttpsExtraHeaders = Over(headers, Headers(section, "https_extra_headers", notices)),
            Tls = RestTlsOptions.Read(section),
            ServerTokens = Tokens(section["server_tokens"], notices),
            RequestQueueSize = Within(section["request_queue_size"], 5, 0, 4096),
            ThreadPoolSize = Within(section["thread_pool_size"], 5, 5, 1024),
            Notices = notices.ToImmutable(),
        };
    }

    private static ImmutableArray<KeyValuePair<string, string>> Over(
        ImmutableArray<KeyValuePair<string, string>> headers,
        ImmutableArray<KeyValuePair<string, string>> more
    ) =>
        [
            .. headers.Where(header =>
                !more.Any(other => other.Key.Equals(header.Key, StringComparison.OrdinalIgnoreCase))
            ),
            .. more,
        ];

    private static ImmutableArray<KeyValuePair<string, string>> Headers(
        JsonObject section,
        string setting,
        ImmutableArray<string>.Builder notices
    )
    {
        var headers = ImmutableArray.CreateBuilder<KeyValuePair<string, string>>();
        foreach (var (name, value) in section[setting] as JsonObject ?? [])
        {
            var text = TextualForm.Of(value);
            var usable =
                name.Length > 0
                && name.All(c => char.IsAsciiLetterOrDigit(c) || "!#$%&'*+-.^_`|~".Contains(c))
                && text.All(c => c is '\t' or (>= ' ' and <= '~'));
            if (usable)
            {
                headers.Add(new(name, text));
            }
            else
            {
                notices.Add($"restapi.{setting}.{name}: not a header that HTTP can carry; it is left out.");
            }
        }

        return headers.ToImmutable();
    }

    private static ServerTokens Tokens(JsonNode? node, ImmutableArray<string>.Builder notices)
    {
        var text = ValueParsers.Text(node);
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
                    $"restapi.server_tokens = '{text}': expected Minimal, ProductOnly or Original; Original "
                        + "is used."
                );
                return ServerTokens.Original;
        }
    }

    private static int Within(JsonNode? node, int otherwise, int smallest, int largest) =>
        (int)Math.Clamp(ValueParsers.Integer(node) ?? otherwise, smallest, largest);
}
