using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>
/// The <c>ctl</c> section, which configures the REST API requests that <c>haagentctl</c> and the agent send to members.
/// </summary>
public sealed record CtlOptions
{
    /// <summary><c>ctl.authentication</c>, or else <c>restapi.authentication</c>; null if neither is set.</summary>
    public BasicCredentials? Authentication { get; init; }
    public bool Insecure { get; init; }

    /// <summary><c>ctl.cacert</c>, or else <c>restapi.cafile</c>; null to use the system's trust store.</summary>
    public string? CaCertificateFile { get; init; }

    /// <summary>The name of the setting that <see cref="CaCertificateFile"/> came from, for error messages.</summary>
    public string CaSetting { get; init; } = "ctl.cacert";

    public string? CertificateFile { get; init; }
    public string? KeyFile { get; init; }
    public string? KeyFilePassword { get; init; }

    /// <summary>
    /// Whether the members are expected to use TLS. True if <c>restapi.certfile</c> is set. If <c>restapi.listen</c> is
    /// not set, also true if a CA or a client certificate is configured.
    /// </summary>
    public bool ExpectsTls { get; init; }

    /// <summary>Reads the options.</summary>
    /// <param name="root">The whole configuration.</param>
    /// <param name="insecure">Whether the <c>-k</c> option was given.</param>
    /// <exception cref="ConfigurationException">The credentials are incomplete.</exception>
    public static CtlOptions Read(JsonObject root, bool insecure = false) =>
        ReadTls(root, insecure) with
        {
            Authentication = ReadCredentials(root),
        };

    /// <summary>Reads all options except <see cref="Authentication"/>.</summary>
    public static CtlOptions ReadTls(JsonObject root, bool insecure)
    {
        var section = root["ctl"] as JsonObject ?? [];
        var restapi = root["restapi"] as JsonObject;
        var (certificate, key) = (GetNonEmptyText(section["certfile"]), GetNonEmptyText(section["keyfile"]));
        var caFile = GetNonEmptyText(section["cacert"]) ?? GetNonEmptyText(restapi?["cafile"]);
        var hasOwnApi = GetNonEmptyText(restapi?["listen"]) is not null;
        return new CtlOptions
        {
            Insecure = insecure || ValueParsers.ParseBool(section["insecure"]) == true,
            CaCertificateFile = caFile,
            CaSetting =
                GetNonEmptyText(section["cacert"]) is null && caFile is not null ? "restapi.cafile" : "ctl.cacert",
            CertificateFile = certificate,
            KeyFile = key,
            KeyFilePassword = GetNonEmptyText(section["keyfile_password"]),
            ExpectsTls =
                GetNonEmptyText(restapi?["certfile"]) is not null
                || (!hasOwnApi && (caFile ?? certificate) is not null),
        };
    }

    /// <summary>
    /// Reads the credentials from <c>ctl</c>, or else from <c>restapi</c>. Returns null if there are none.
    /// </summary>
    /// <exception cref="ConfigurationException">A user name or a password is missing.</exception>
    public static BasicCredentials? ReadCredentials(JsonObject root) =>
        ReadCtlCredentials(root["ctl"] as JsonObject ?? []) ?? BasicCredentials.Read(root["restapi"] as JsonObject);

    /// <summary>
    /// Returns whether a request with this HTTP method must carry credentials. Read-only methods need none.
    /// </summary>
    public static bool NeedsCredentials(HttpMethod method) =>
        method != HttpMethod.Get && method != HttpMethod.Head && method != HttpMethod.Options;

    /// <summary>
    /// Returns whether credentials may be sent to the URL. They are withheld from an <c>http://</c> URL in a cluster
    /// that uses TLS, unless <see cref="Insecure"/> is set.
    /// </summary>
    public bool MaySendCredentialsTo(Uri url) => url.Scheme == Uri.UriSchemeHttps || !ExpectsTls || Insecure;

    public override string ToString() => $"CtlOptions {{ Authentication = {Authentication}, Insecure = {Insecure} }}";

    private static BasicCredentials? ReadCtlCredentials(JsonObject section)
    {
        var authentication = section["authentication"] as JsonObject;
        var (username, password) = (authentication?["username"], authentication?["password"]);
        if (PythonTruth.IsTruthy(username) != PythonTruth.IsTruthy(password))
        {
            throw new ConfigurationException(
                $"ctl.authentication.{(PythonTruth.IsTruthy(username) ? "password" : "username")}",
                value: null,
                "is not set. Set both username and password, or remove the section."
            );
        }

        var credentials = BasicCredentials.Read(section);
        if (credentials is null && GetNonEmptyText(section["auth"]) is not null)
        {
            throw new ConfigurationException("ctl.auth", value: null, "must be USERNAME:PASSWORD.");
        }

        return credentials;
    }

    private static string? GetNonEmptyText(JsonNode? node) =>
        ValueParsers.GetText(node) is { Length: > 0 } text ? text : null;
}
