using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Options;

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
    /// <see cref="AllowlistIncludeMembers"/> is false, see <see cref="AdmitsOnlyMembers"/>.
    /// </summary>
    public ImmutableArray<string> Allowlist { get; init; } = [];
    public bool AllowlistIncludeMembers { get; init; }

    /// <summary>Whether state-changing requests require a password or a client certificate.</summary>
    public bool RequiresCredentials =>
        Authentication is not null || Tls is { VerifyClient: not ClientVerification.None };

    /// <summary>Whether a password, a client certificate or an allowlist restricts access.</summary>
    public bool IsProtected => RequiresCredentials || RestrictsAddresses;

    /// <summary>Whether no setting says who may make changes, so that only the hosts of the members may.</summary>
    public bool AdmitsOnlyMembers => !IsProtected && Allowlist.IsEmpty && !Commands.AllowsUnauthenticated;

    private bool RestrictsAddresses =>
        (AllowlistIncludeMembers || !Allowlist.IsEmpty)
        && !Allowlist.Any(entry => AllowlistEntry.ParseNetwork(entry)?.PrefixLength == 0);
    public CommandPolicy Commands { get; init; } = new();
    public ImmutableArray<KeyValuePair<string, string>> HttpExtraHeaders { get; init; } = [];

    /// <summary>
    /// The headers for TLS connections: <see cref="HttpExtraHeaders"/>, overridden by <c>https_extra_headers</c>.
    /// </summary>
    public ImmutableArray<KeyValuePair<string, string>> HttpsExtraHeaders { get; init; } = [];
    public ServerTokens ServerTokens { get; init; }

    /// <summary>Warnings about invalid values that were ignored or replaced.</summary>
    public ImmutableArray<string> Notices { get; init; } = [];

    /// <summary>Reads the section from the whole configuration.</summary>
    /// <exception cref="ConfigurationException">
    /// <c>listen</c> is missing or malformed, or a security setting is invalid.
    /// </exception>
    public static RestApiOptions Read(JsonObject root)
    {
        var listen = RestApiSchema.Listen.Read(root);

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
        var credentials = RestApiSchema.Authentication.Read(root) is null
            ? RestApiSchema.Auth.Read(root)
            : BasicCredentials.Read(root, RestApiSchema.Username, RestApiSchema.Password);
        var tls = RestTlsOptions.Read(root);
        var hasCredentials = credentials is not null || tls is { VerifyClient: not ClientVerification.None };
        var notices = ImmutableArray.CreateBuilder<string>();
        var headers = ReadHeaders(root, RestApiSchema.HttpHeaders, notices);
        return new RestApiOptions
        {
            ListenHost = host,
            ListenPort = port,
            ConnectAddress = RestApiSchema.ConnectAddress.Read(root) ?? listen,
            Authentication = credentials,
            Allowlist = ReadAllowlist(root, hasCredentials, notices),
            AllowlistIncludeMembers = RestApiSchema.IncludeMembers.Read(root),
            Commands = CommandPolicy.Read(root),
            HttpExtraHeaders = headers,
            HttpsExtraHeaders = MergeHeaders(headers, ReadHeaders(root, RestApiSchema.HttpsHeaders, notices)),
            Tls = tls,
            ServerTokens = RestApiSchema.Tokens.ReadOrDefault(root),
            Notices = notices.ToImmutable(),
        };
    }

    /// <param name="hasCredentials">
    /// Whether the API requires a password or a certificate. If not, an empty value is invalid, so that an unset
    /// variable in a template cannot open the API.
    /// </param>
    private static ImmutableArray<string> ReadAllowlist(
        JsonObject root,
        bool hasCredentials,
        ImmutableArray<string>.Builder notices
    )
    {
        var setting = RestApiSchema.Allowlist;
        var section = RestApiSchema.Section.In(root);
        if (hasCredentials && section.Keys.Contains(setting.Key) && !PythonTruth.IsTruthy(section[setting.Key]))
        {
            notices.Add("restapi.allowlist: is empty, and is ignored.");
            return [];
        }

        var entries = setting.Read(root) ?? [];
        var valid = Array.FindAll(entries, entry =>
            AllowlistEntry.ParseNetwork(entry) is not null || AllowlistEntry.IsHostName(entry)
        );
        foreach (var malformed in entries.Except(valid))
        {
            var error = new ConfigurationException(
                setting.Path,
                malformed,
                "this entry is not an IP address, a network such as 10.0.0.0/8, or a host name."
            );

            // Skipping every entry would leave an empty list, which allows all addresses.
            if (valid.Length == 0)
            {
                throw error;
            }

            notices.Add($"{error.Message} It is skipped.");
        }

        return [.. valid];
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
        JsonObject root,
        Setting<JsonObject?> setting,
        ImmutableArray<string>.Builder notices
    )
    {
        var headers = ImmutableArray.CreateBuilder<KeyValuePair<string, string>>();
        foreach (var (name, value) in setting.Read(root) ?? [])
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
                notices.Add($"{setting.Path}.{name}: is not a valid HTTP header and is ignored.");
            }
        }

        return headers.ToImmutable();
    }
}
