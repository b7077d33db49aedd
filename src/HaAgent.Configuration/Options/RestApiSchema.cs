using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using static HaAgent.Model.Settings.SettingTraits;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Configuration.Options;

/// <summary>Declares the section <c>restapi</c>.</summary>
public static class RestApiSchema
{
    private static readonly SettingType<string[]> Networks = Create(
            "a list of addresses, networks or host names. To allow every address, remove the setting",
            SettingKind.List,
            node =>
                IsString(node) || (node is JsonArray list && list.All(IsString))
                    ? ValueParsers.ParseList(node).ToArray()
                    : null
        )
        .Where(entries => entries.Length > 0) with
    {
        Lint = LintList,
    };

    /// <summary>YAML turns an unquoted <c>yes</c> into a boolean.</summary>
    private static readonly SettingType<string> Credential = BasicCredentials.Part with
    {
        Name = "a string. Put the value in quotes",
        Convert = node => node.GetValueKind() == JsonValueKind.True ? null : BasicCredentials.Part.Convert(node),
    };

    private static readonly SettingType<ClientVerification> Verification = Choice(
        ("none false", ClientVerification.None),
        ("optional", ClientVerification.Optional),
        ("required", ClientVerification.Required)
    );

    /// <summary>
    /// See <see href="docs/reference/rest-api.md">REST API</see> and
    /// <see href="docs/configure/security.md#rest-access-control">REST access control</see>.
    /// </summary>
    public static readonly SettingSection Section = new("restapi") { VariablePrefix = "RESTAPI_", IsRequired = true };

    /// <summary>The address of the API. An empty host or <c>*</c> means all interfaces.</summary>
    /// <value>required</value>
    public static readonly Setting<string?> Listen = Section.Optional(
        "listen",
        Text.Named("HOST:PORT"),
        RequiredByValidation
    );

    /// <summary>
    /// The address at which the other members and <c>haagentctl</c> reach the API. <c>--validate-config</c> requires
    /// it.
    /// </summary>
    /// <value>as <c>listen</c></value>
    public static readonly Setting<string?> ConnectAddress = Section.Optional(
        "connect_address",
        PublishedAddress(defaultPort: null),
        RequiredByValidation
    );

    /// <summary>The credentials for requests that change something.</summary>
    public static readonly Setting<JsonObject?> Authentication = Section
        .Optional("authentication", Mapping, RejectsEmpty | NoVariable)
        .Protects(new("auth basic_auth credentials password passwd pass", Alternative: "restapi.auth"));

    /// <summary>The name of the user.</summary>
    public static readonly Setting<string?> Username = Section.Optional("authentication.username", Credential);

    /// <summary>The password of that user.</summary>
    public static readonly Setting<string?> Password = Section.Optional(
        "authentication.password",
        Credential,
        Secret.Traits
    );

    /// <summary>The older form of <c>authentication</c>.</summary>
    public static readonly Setting<BasicCredentials?> Auth = Section.Optional(
        "auth",
        BasicCredentials.Pair,
        RejectsEmpty
    );

    /// <summary>The clients that may send requests that change something.</summary>
    public static readonly Setting<string[]?> Allowlist = Section
        .Optional("allowlist", Networks, CheckedWhenUsed | RejectsEmpty | RejectsNull)
        .Protects(new("allow whitelist allowed_ips allowed_hosts allowed_networks", IsUnambiguous: true));

    /// <summary>Adds the addresses of the cluster's members to the allowlist.</summary>
    public static readonly Setting<bool> IncludeMembers = Section
        .Add("allowlist_include_members", Flag, false, RejectsEmpty)
        .Protects(new(Alternative: Allowlist.Path, IsUnambiguous: true));

    /// <summary>
    /// The server certificate, followed by its intermediate certificates. It turns on
    /// <see href="docs/reference/rest-api.md#tls">TLS</see>.
    /// </summary>
    public static readonly Setting<string?> Certificate = Section
        .Optional("certfile", FilePath)
        .Protects(new($"{SettingProtection.TlsNames} protocol scheme cert certificate ssl_cert ssl_cert_file"));

    /// <summary>The private key of that certificate.</summary>
    /// <value>the <c>certfile</c></value>
    public static readonly Setting<string?> Key = Section.Optional("keyfile", FilePath);

    /// <summary>The password of an encrypted private key.</summary>
    public static readonly Setting<string?> KeyPassword = Section.Optional("keyfile_password", Secret);

    /// <summary>The CA that signs client certificates.</summary>
    public static readonly Setting<string?> CaFile = Section
        .Optional("cafile", FilePath)
        .WithSynonyms("cacert", "cafile");

    /// <summary>
    /// Whether no request, the requests that change something, or all requests need a client certificate.
    /// </summary>
    public static readonly Setting<ClientVerification> VerifyClient = Section
        .Add("verify_client", Verification, "none", RejectsEmpty)
        .Protects(new("client_auth client_cert_auth verify_client_cert", IsUnambiguous: true));

    /// <summary>The names of the allowed TLS 1.2 ciphers, separated by colons.</summary>
    /// <value>the platform's</value>
    public static readonly Setting<string?> Ciphers = Section.Optional("ciphers", Text).WithPrerequisite(Certificate);

    /// <summary>Headers that are added to full responses.</summary>
    public static readonly Setting<JsonObject?> HttpHeaders = Section.Optional("http_extra_headers", Mapping);

    /// <summary>Headers of responses over TLS. They override <c>http_extra_headers</c>.</summary>
    public static readonly Setting<JsonObject?> HttpsHeaders = Section.Optional("https_extra_headers", Mapping);

    /// <summary>How much the <c>Server</c> header reveals. The other two values hide the version.</summary>
    public static readonly Setting<ServerTokens> Tokens = Section.Add(
        "server_tokens",
        Choice(
            ("original", ServerTokens.Original),
            ("minimal", ServerTokens.Minimal),
            ("productonly", ServerTokens.ProductOnly)
        ),
        "original",
        Lenient
    );

    /// <summary>Only Patroni uses it. The listen backlog is always 4096.</summary>
    /// <value>ignored</value>
    public static readonly Setting<int> QueueSize = Section.Optional(
        "request_queue_size",
        Integer(0, 4096).WithLintRange(0, 4096),
        Lenient
    );

    /// <summary>
    /// Only Patroni uses it. The API has <see href="docs/reference/limits.md#rest-api">fixed limits</see>.
    /// </summary>
    /// <value>ignored</value>
    public static readonly Setting ThreadPoolSize = Section.Optional("thread_pool_size", Integer(5), Lenient);
}
