using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>How the command line and the agent talk to the REST API of members: the <c>ctl</c> section.</summary>
public sealed record CtlOptions
{
    /// <summary><c>ctl.authentication</c>, else <c>restapi.authentication</c>.</summary>
    public BasicCredentials? Authentication { get; init; }
    public bool Insecure { get; init; }

    /// <summary><c>ctl.cacert</c>, else <c>restapi.cafile</c>; null: the system's trust.</summary>
    public string? CaCertificateFile { get; init; }

    /// <summary>Which of the two settings names it, for messages.</summary>
    public string CaSetting { get; init; } = "ctl.cacert";

    public string? CertificateFile { get; init; }
    public string? KeyFile { get; init; }
    public string? KeyFilePassword { get; init; }

    /// <summary>
    /// The members are expected to use TLS: this node's own API does, or there is no own API and a CA or a client
    /// certificate is configured.
    /// </summary>
    public bool ExpectsTls { get; init; }

    /// <param name="root">The whole configuration.</param>
    /// <param name="insecure">The command-line option <c>-k</c>.</param>
    /// <exception cref="ConfigurationException">The credentials or the client certificate are incomplete.</exception>
    public static CtlOptions Read(JsonObject root, bool insecure = false) =>
        ReadTls(root, insecure) with
        {
            Authentication = ReadCredentials(root),
        };

    /// <summary>Like <see cref="Read"/>, but without <see cref="Authentication"/>.</summary>
    /// <exception cref="ConfigurationException">A key file is given without a certificate.</exception>
    public static CtlOptions ReadTls(JsonObject root, bool insecure)
    {
        var section = root["ctl"] as JsonObject ?? [];
        var restapi = root["restapi"] as JsonObject;
        var (certificate, key) = (Given(section["certfile"]), Given(section["keyfile"]));
        if (key is not null && certificate is null)
        {
            throw new ConfigurationException("ctl.keyfile", key, "has no effect without ctl.certfile. Set both.");
        }

        var authority = Given(section["cacert"]) ?? Given(restapi?["cafile"]);
        var hasOwnApi = Given(restapi?["listen"]) is not null;
        return new CtlOptions
        {
            Insecure = insecure || ValueParsers.Bool(section["insecure"]) == true,
            CaCertificateFile = authority,
            CaSetting = Given(section["cacert"]) is null && authority is not null ? "restapi.cafile" : "ctl.cacert",
            CertificateFile = certificate,
            KeyFile = key,
            KeyFilePassword = Given(section["keyfile_password"]),
            ExpectsTls =
                Given(restapi?["certfile"]) is not null || (!hasOwnApi && (authority ?? certificate) is not null),
        };
    }

    /// <summary>The credentials of <c>ctl</c>, else those of <c>restapi</c>; null if there are none.</summary>
    /// <exception cref="ConfigurationException">A user name or a password is missing.</exception>
    public static BasicCredentials? ReadCredentials(JsonObject root) =>
        ReadOwnCredentials(root["ctl"] as JsonObject ?? []) ?? BasicCredentials.Read(root["restapi"] as JsonObject);

    /// <summary>The API asks for a password only for methods that change something.</summary>
    public static bool NeedsCredentials(HttpMethod method) =>
        method != HttpMethod.Get && method != HttpMethod.Head && method != HttpMethod.Options;

    /// <summary>False for an <c>http://</c> URL in a cluster with TLS, unless <see cref="Insecure"/> is set.</summary>
    public bool MaySendCredentialsTo(Uri url) => url.Scheme == Uri.UriSchemeHttps || !ExpectsTls || Insecure;

    public override string ToString() => $"CtlOptions {{ Authentication = {Authentication}, Insecure = {Insecure} }}";

    private static BasicCredentials? ReadOwnCredentials(JsonObject section)
    {
        var authentication = section["authentication"] as JsonObject;
        var (username, password) = (authentication?["username"], authentication?["password"]);
        if (Truthy.Is(username) != Truthy.Is(password))
        {
            throw new ConfigurationException(
                $"ctl.authentication.{(Truthy.Is(username) ? "password" : "username")}",
                null,
                "is not set. Give both username and password, or remove the section."
            );
        }

        var credentials = BasicCredentials.Read(section);
        if (credentials is null && Given(section["auth"]) is not null)
        {
            throw new ConfigurationException("ctl.auth", null, "must be USERNAME:PASSWORD.");
        }

        return credentials;
    }

    private static string? Given(JsonNode? node) => ValueParsers.Text(node) is { Length: > 0 } text ? text : null;
}
