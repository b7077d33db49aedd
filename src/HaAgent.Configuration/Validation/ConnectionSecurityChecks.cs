using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Core.Formats;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Validation;

/// <summary>Finds security settings of outgoing connections that would silently have no effect.</summary>
internal static class ConnectionSecurityChecks
{
    private static readonly string[] EtcdKeys =
    [
        .. DcsSections.AddressKeys,
        .. DcsSections.SrvAliases,
        "port",
        "use_proxies",
        "version_prefix",
        "protocol",
        "cacert",
        "cert",
        "key",
        "username",
        .. SecretFiles.GetKeyVariants("password"),
    ];

    private static readonly string[] ConsulKeys =
    [
        "host",
        "port",
        "url",
        "scheme",
        "verify",
        "cacert",
        "cert",
        "key",
        .. SecretFiles.GetKeyVariants("token"),
        "dc",
        "consistency",
        "checks",
        "register_service",
        "service_tags",
        "service_check_interval",
        "service_check_tls_server_name",
    ];

    private static readonly string[] CtlKeys =
    [
        "authentication",
        "auth",
        "insecure",
        "cacert",
        "certfile",
        "keyfile",
        .. SecretFiles.GetKeyVariants("keyfile_password"),
    ];

    /// <summary>Checks the sections that both the agent and <c>haagentctl</c> use.</summary>
    public static IEnumerable<ConfigurationException> CheckClient(JsonObject root) =>
        [
            .. FindMisspelledSections(root, "", "ctl"),
            .. FindSuspiciousKeys(root, DcsSections.Consul, ConsulKeys, "token", "protocol"),
            .. FindSuspiciousKeys(root, "etcd", EtcdKeys),
            .. FindSuspiciousKeys(root, "etcd3", EtcdKeys),
            .. FindSuspiciousKeys(root, "ctl", CtlKeys),
            .. FindSuspiciousKeys(root, "ctl.authentication", ["username", .. SecretFiles.GetKeyVariants("password")]),
        ];

    /// <summary>Checks the sections that only the agent uses.</summary>
    public static IEnumerable<ConfigurationException> CheckAgent(JsonObject root) =>
        [
            .. FindMisspelledSections(root, "", "haagent"),
            .. FindMisspelledSections(root["postgresql"] as JsonObject, "postgresql.", "authentication"),
            .. FindSuspiciousKeys(root, "postgresql.authentication", PostgresAuthenticationKeys.Users),
            .. GetUserSections(root)
                .SelectMany(user => FindSuspiciousKeys(root, user.Path, PostgresAuthenticationKeys.Keys)),
            .. GetUserSections(root).SelectMany(user => FindIneffectiveTls(user.Path, user.Section)),
        ];

    /// <summary>Returns warnings about settings that work as in libpq, but protect less than they appear to.</summary>
    public static IEnumerable<string> GetWarnings(JsonObject root) =>
        GetUserSections(root)
            .Where(user => PythonTruth.IsTruthy(user.Section["sslrootcert"]) && !RequiresTls(user.Section))
            .Select(user =>
                $"{user.Path}.sslrootcert: this user's sslmode does not require TLS, so the CA protects nothing. Set sslmode to verify-full or verify-ca."
            );

    private static IEnumerable<(string Path, JsonObject Section)> GetUserSections(JsonObject root)
    {
        foreach (var path in PostgresAuthenticationKeys.UserPaths)
        {
            if (SettingTree.Find(root, path) is JsonObject section)
            {
                yield return (path, section);
            }
        }
    }

    private static bool RequiresTls(JsonObject user) =>
        ValueParsers.GetText(user["sslmode"]) is "require" or "verify-ca" or "verify-full";

    private static IEnumerable<ConfigurationException> FindIneffectiveTls(string path, JsonObject user)
    {
        var mode = ValueParsers.GetText(user["sslmode"]);
        if (mode == "disable" && ValueParsers.GetText(user["channel_binding"]) == "require")
        {
            yield return new ConfigurationException(
                $"{path}.channel_binding",
                "require",
                "needs TLS, but sslmode is disable. Change one of the two settings."
            );
        }

        // If the sslrootcert or sslcrl file is missing, libpq skips the corresponding check without an error.
        if (mode == "require" && FindMissingFile(user, "sslrootcert") is { } rootCertificateFile and not "system")
        {
            yield return new ConfigurationException(
                $"{path}.sslrootcert",
                rootCertificateFile,
                "there is no such file, so the server would not be verified. Correct the path."
            );
        }

        if (RequiresTls(user) && FindMissingFile(user, "sslcrl") is { } crlFile)
        {
            yield return new ConfigurationException(
                $"{path}.sslcrl",
                crlFile,
                "there is no such file, so revoked certificates would be accepted. Correct the path."
            );
        }
    }

    private static string? FindMissingFile(JsonObject user, string key) =>
        ValueParsers.GetText(user[key]) is { Length: > 0 } file && !File.Exists(file) ? file : null;

    private static IEnumerable<ConfigurationException> FindSuspiciousKeys(
        JsonObject root,
        string path,
        string[] known,
        params string[] extraTerms
    )
    {
        foreach (var (key, value) in SettingTree.Find(root, path) as JsonObject ?? [])
        {
            if (KeySpelling.IsSuspicious(key, value, known, extraTerms))
            {
                yield return CreateUnknownKeyError(path + ".", key, known);
            }
        }
    }

    private static IEnumerable<ConfigurationException> FindMisspelledSections(
        JsonObject? parent,
        string prefix,
        string name
    ) =>
        (parent ?? [])
            .Where(pair => pair.Key != name && pair.Value is JsonObject { Count: > 0 })
            .Where(pair => KeySpelling.FindIntendedKey(pair.Key, [name]) is not null)
            .Select(pair => CreateUnknownKeyError(prefix, pair.Key, [name]));

    private static ConfigurationException CreateUnknownKeyError(string prefix, string key, string[] known)
    {
        var name = KeySpelling.StripValue(key);
        var setting = prefix + ConfigurationException.ToPrintable(name);
        if (name != key)
        {
            return new(setting, value: null, "a colon and a space must follow the name of a setting.");
        }

        return new(
            setting,
            value: null,
            KeySpelling.FindIntendedKey(key, known) is { } suggestion
                ? $"is not a setting. Did you mean {suggestion}?"
                : $"is not a setting, and would have no effect. Remove it, or use one of: {string.Join(", ", known)}."
        );
    }
}
