using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Local;

/// <summary>
/// A setting without which the agent works, but with less protection. A configuration that asks for such a setting in a
/// way that has no effect is refused. See docs/adr/0033-check-the-local-configuration-once.md.
/// </summary>
/// <param name="OtherNames">Keys that state the same intent, separated by spaces.</param>
/// <param name="Alternative">The path of a setting that makes this one unnecessary.</param>
internal sealed record ProtectiveSetting(string Section, string Key, string OtherNames = "", string? Alternative = null)
{
    private const string TlsNames = "ssl tls https use_ssl use_tls enable_ssl enable_tls ssl_enabled tls_enabled";

    private static readonly string[] OffValues =
    [
        "http",
        "none",
        "disable",
        "disabled",
        "allow",
        "prefer",
        "automatic",
    ];
    private static readonly string[] UserKeys = ["sslmode", "sslrootcert", "sslcrl", "channel_binding", "gssencmode"];

    public string Path => $"{Section}.{Key}";

    /// <summary>Whether the key has no other meaning in any section.</summary>
    private bool IsUnambiguous =>
        Key is "allowlist" or "allowlist_include_members" or "verify_client" or CommandPolicy.FromDcsKey;

    /// <summary>Returns the setting that an unknown key asks for and <paramref name="root"/> lacks, or null.</summary>
    public static ProtectiveSetting? FindIntended(JsonObject root, string section, string key, JsonNode? value) =>
        GetMissing(root).FirstOrDefault(setting => setting.IsTurnedOnBy(value) && setting.IsMeantBy(section, key));

    /// <summary>Throws if only the settings in <paramref name="ignored"/> turn a protection on.</summary>
    /// <exception cref="ConfigurationException">A protection would be lost.</exception>
    public static void RequireKept(JsonObject ignored, JsonObject effective, string remedy)
    {
        var lost =
            from setting in GetMissing(effective)
            from path in new[] { setting.Path, setting.Alternative }.OfType<string>()
            where setting.IsTurnedOnBy(SettingTree.Find(ignored, path))
            select path;
        if (lost.FirstOrDefault() is { } first)
        {
            throw new ConfigurationException(first, value: null, remedy);
        }
    }

    private static IEnumerable<ProtectiveSetting> GetMissing(JsonObject root)
    {
        ProtectiveSetting[] all =
        [
            new("restapi", "authentication", "auth basic_auth credentials password passwd pass", "restapi.auth"),
            new("restapi", "allowlist", "allow whitelist allowed_ips allowed_hosts allowed_networks"),
            new("restapi", "allowlist_include_members", Alternative: "restapi.allowlist"),
            new("restapi", "verify_client", "client_auth client_cert_auth verify_client_cert"),
            new("restapi", "certfile", TlsNames + " protocol scheme cert certificate ssl_cert ssl_cert_file"),
            new("ctl", "cacert", Alternative: "restapi.cafile"),
            new("haagent", CommandPolicy.FromDcsKey),
            new("haagent.web", "read_only"),
            new("watchdog", "mode"),
            .. GetDcsSettings(root),
            .. SecretFiles
                .GetWebhookSecretPaths(root)
                .Select(path => new ProtectiveSetting(path[..path.LastIndexOf('.')], "secret")),
            .. from user in PostgresAuthenticationKeys.UserPaths
            where SettingTree.Find(root, user) is not null
            from key in UserKeys
            select new ProtectiveSetting(user, key),
        ];
        return all.Where(setting => !IsSet(root, setting.Path) && !IsSet(root, setting.Alternative));
    }

    private static IEnumerable<ProtectiveSetting> GetDcsSettings(JsonObject root)
    {
        if (DcsSections.Find(root) is not var (name, section))
        {
            yield break;
        }

        yield return new(name, "cacert");
        var url = ValueParsers.GetText(section["proxy"] ?? section["url"]) ?? "";
        if (!url.StartsWith("https:", StringComparison.OrdinalIgnoreCase))
        {
            yield return new(name, name == DcsSections.Consul ? "scheme" : "protocol", TlsNames);
        }
    }

    private static bool IsSet(JsonObject root, string? path) =>
        path is not null
        && SecretFiles
            .GetKeyVariants(path)
            .Any(variant => SettingTree.Find(root, variant) is { } value && ValueParsers.GetText(value) != "");

    private bool IsTurnedOnBy(JsonNode? value) =>
        Key == CommandPolicy.FromDcsKey
            ? value is not null && ValueParsers.ParseBool(value) != true
            : PythonTruth.IsTruthy(value)
                && ValueParsers.ParseBool((value as JsonObject)?["enabled"] ?? value) != false
                && !OffValues.Contains(ValueParsers.GetText(value), StringComparer.OrdinalIgnoreCase);

    private bool IsMeantBy(string section, string key)
    {
        // The web page takes its TLS and access rules from restapi.
        if (IsWithin(section, Section) || (section, Section) is ("haagent.web", "restapi"))
        {
            string[] names = [Key, .. OtherNames.Split(' ', StringSplitOptions.RemoveEmptyEntries)];
            return names.Contains(KeySpelling.FindIntendedKey(key, [.. KnownKeys.Find(Section) ?? [], .. names]));
        }

        return key == Key && (IsUnambiguous || section == Section[..Math.Max(0, Section.LastIndexOf('.'))]);
    }

    private static bool IsWithin(string path, string section) =>
        $"{path}.".StartsWith($"{section}.", StringComparison.Ordinal);
}
