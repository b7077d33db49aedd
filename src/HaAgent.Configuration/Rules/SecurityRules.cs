using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Rules;

/// <summary>Finds security settings of outgoing connections that would silently have no effect.</summary>
internal static class SecurityRules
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
        .. SecretFiles.Forms("password"),
    ];

    private static readonly string[] CtlKeys =
    [
        "authentication",
        "auth",
        "insecure",
        "cacert",
        "certfile",
        "keyfile",
        .. SecretFiles.Forms("keyfile_password"),
    ];

    /// <summary>Checks the sections that both the agent and <c>haagentctl</c> use.</summary>
    public static IEnumerable<ConfigurationException> CheckClient(JsonObject root) =>
        [
            .. MisspelledSections(root, "", "ctl"),
            .. UnknownKeys(root, "etcd", EtcdKeys),
            .. UnknownKeys(root, "etcd3", EtcdKeys),
            .. UnknownKeys(root, "ctl", CtlKeys),
            .. UnknownKeys(root, "ctl.authentication", ["username", .. SecretFiles.Forms("password")]),
        ];

    /// <summary>Checks the sections that only the agent uses.</summary>
    public static IEnumerable<ConfigurationException> CheckAgent(JsonObject root) =>
        [
            .. MisspelledSections(root, "", "haagent"),
            .. MisspelledSections(root["postgresql"] as JsonObject, "postgresql.", "authentication"),
            .. UnknownKeys(root, "postgresql.authentication", Credentials.Users),
            .. Users(root).SelectMany(user => UnknownKeys(root, user.Path, Credentials.Keys)),
            .. Users(root).SelectMany(user => IneffectiveTls(user.Path, user.Section)),
        ];

    /// <summary>Returns warnings about settings that work as in libpq, but protect less than they appear to.</summary>
    public static IEnumerable<string> Notices(JsonObject root) =>
        Users(root)
            .Where(user => Truthy.Is(user.Section["sslrootcert"]) && !RequiresTls(user.Section))
            .Select(user =>
                $"{user.Path}.sslrootcert: this sslmode also accepts a server without TLS, so the CA protects nothing. Set sslmode to verify-full or verify-ca."
            );

    private static IEnumerable<(string Path, JsonObject Section)> Users(JsonObject root)
    {
        foreach (var path in Credentials.Users.Select(user => "postgresql.authentication." + user))
        {
            if (SettingTree.At(root, path) is JsonObject section)
            {
                yield return (path, section);
            }
        }
    }

    private static bool RequiresTls(JsonObject user) =>
        ValueParsers.Text(user["sslmode"]) is "require" or "verify-ca" or "verify-full";

    private static IEnumerable<ConfigurationException> IneffectiveTls(string path, JsonObject user)
    {
        var mode = ValueParsers.Text(user["sslmode"]);
        if (mode == "disable" && ValueParsers.Text(user["channel_binding"]) == "require")
        {
            yield return new ConfigurationException(
                $"{path}.channel_binding",
                "require",
                "needs TLS, but sslmode is disable. Change one."
            );
        }

        // If these files are missing, libpq skips the check without an error.
        if (mode == "require" && MissingFile(user, "sslrootcert") is { } root and not "system")
        {
            yield return new ConfigurationException(
                $"{path}.sslrootcert",
                root,
                "there is no such file, so the server would not be verified. Correct the path."
            );
        }

        if (RequiresTls(user) && MissingFile(user, "sslcrl") is { } revocations)
        {
            yield return new ConfigurationException(
                $"{path}.sslcrl",
                revocations,
                "there is no such file, so revoked certificates would be accepted. Correct the path."
            );
        }
    }

    private static string? MissingFile(JsonObject user, string key) =>
        ValueParsers.Text(user[key]) is { Length: > 0 } file && !File.Exists(file) ? file : null;

    private static IEnumerable<ConfigurationException> UnknownKeys(JsonObject root, string path, string[] known)
    {
        foreach (var (key, value) in SettingTree.At(root, path) as JsonObject ?? [])
        {
            if (KeySpelling.IsSuspicious(key, value, known))
            {
                yield return Unknown(path + ".", key, known);
            }
        }
    }

    private static IEnumerable<ConfigurationException> MisspelledSections(
        JsonObject? parent,
        string prefix,
        string name
    ) =>
        (parent ?? [])
            .Where(pair => pair.Key != name && pair.Value is JsonObject { Count: > 0 })
            .Where(pair => KeySpelling.Correct(pair.Key, [name]) is not null)
            .Select(pair => Unknown(prefix, pair.Key, [name]));

    private static ConfigurationException Unknown(string prefix, string key, string[] known)
    {
        var name = KeySpelling.NameIn(key);
        var setting = prefix + ConfigurationException.Printable(name);
        if (name != key)
        {
            return new(setting, value: null, "a colon and a space must follow the name of a setting.");
        }

        return new(
            setting,
            value: null,
            KeySpelling.Correct(key, known) is { } meant
                ? $"is not a setting. Did you mean {meant}?"
                : $"is not a setting, and would have no effect. Remove it, or use one of: {string.Join(", ", known)}."
        );
    }
}
