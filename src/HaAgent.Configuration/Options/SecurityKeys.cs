using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>
/// Rejects misspelled and misplaced security settings, which would otherwise leave the REST API unprotected.
/// </summary>
/// <remarks>Other unknown keys are ignored, because a newer Patroni may use the same file.</remarks>
internal static class SecurityKeys
{
    private static readonly string[] RestSecurityKeys =
    [
        "authentication",
        "auth",
        "allowlist",
        "allowlist_include_members",
        "verify_client",
        "certfile",
        "keyfile",
        "keyfile_password",
        "keyfile_password_file",
        "keyfile_password_credential",
        "cafile",
        "ciphers",
    ];

    private static readonly string[] CredentialKeys = ["username", "password", "password_file", "password_credential"];

    private static readonly string[] AgentSecurityKeys =
    [
        CommandPolicy.AllowUnauthenticatedKey,
        CommandPolicy.FromDcsKey,
    ];

    private static readonly string[] AccessControlTerms =
    [
        "allow",
        "whitelist",
        "deny",
        "verif",
        "key",
        "pass",
        "user",
        "credential",
        "command",
    ];

    /// <summary>Keys that are valid only in <c>restapi</c> or <c>haagent</c>.</summary>
    private static readonly string[] RestrictionKeys =
    [
        "allowlist",
        "allowlist_include_members",
        "verify_client",
        CommandPolicy.FromDcsKey,
    ];

    private static readonly string[] SecuritySections = ["restapi", "haagent"];

    /// <summary>Checks the whole configuration.</summary>
    /// <exception cref="ConfigurationException">A security setting is misspelled or misplaced.</exception>
    public static void Check(JsonObject root)
    {
        var restapi = root["restapi"] as JsonObject ?? [];
        CheckSection("restapi", restapi, RestSecurityKeys);
        CheckSection("restapi.authentication", restapi["authentication"], CredentialKeys);
        CheckSection("haagent", root["haagent"], AgentSecurityKeys);
        foreach (var (key, value) in root)
        {
            if (IsMisplacedAtTopLevel(key, restapi) || IsDottedPath(key) || IsMisspelledSection(key, value))
            {
                throw CreateUnknownKeyError(key);
            }

            if (FindMisplacedRestriction(key, value, root) is { } misplaced)
            {
                throw CreateUnknownKeyError($"{key}.{misplaced}");
            }
        }
    }

    /// <summary>
    /// Rejects security settings in environment variables that would be ignored because the configuration is given as
    /// inline YAML, in <c>PATRONI_CONFIGURATION</c> or <c>HAAGENT_CONFIGURATION</c>.
    /// </summary>
    /// <param name="fromVariables">The settings from the other environment variables.</param>
    /// <exception cref="ConfigurationException">
    /// A variable sets a security setting that the inline YAML lacks.
    /// </exception>
    public static void CheckIgnoredVariables(JsonObject fromVariables, JsonObject inline, string inlineName)
    {
        foreach (var section in SecuritySections)
        {
            if (FindLostSecurityKey(fromVariables[section], inline[section]) is { } lost)
            {
                throw new ConfigurationException(
                    $"{section}.{lost}",
                    value: null,
                    $"is set by an environment variable, which is ignored while {inlineName} is set. Move the setting into the inline YAML."
                );
            }
        }
    }

    /// <summary>
    /// Rejects a section that appears twice if only its first occurrence contains some security setting. YAML keeps
    /// only the last occurrence, so that setting would be lost.
    /// </summary>
    /// <exception cref="ConfigurationException">Only the earlier section contains a security setting.</exception>
    public static void CheckRepeatedSection(string name, JsonNode? earlier, JsonNode? later)
    {
        var hasSecuritySettings = SecuritySections.Contains(name) || name is "ctl" or "consul" or "etcd" or "etcd3";
        if (hasSecuritySettings && FindLostSecurityKey(earlier, later) is { } lost)
        {
            throw new ConfigurationException(
                $"{name}.{KeySpelling.StripValue(lost)}",
                value: null,
                $"has no effect, because a second {name} section replaces this one. Merge the two sections."
            );
        }
    }

    private static string? FindLostSecurityKey(JsonNode? replaced, JsonNode? effective) =>
        (replaced as JsonObject ?? [])
            .Where(pair => pair.Value is not null && (effective as JsonObject)?[pair.Key] is null)
            .Select(pair => pair.Key)
            .FirstOrDefault(ResemblesSecurityKey);

    /// <summary>Returns whether a key is a security setting, or was probably meant to be one.</summary>
    private static bool ResemblesSecurityKey(string key) =>
        KeySpelling.LooksLikeSecuritySetting(key, AccessControlTerms)
        || KeySpelling.FindIntendedKey(key, RestSecurityKeys.Concat(AgentSecurityKeys)) is not null;

    private static void CheckSection(string name, JsonNode? section, string[] known)
    {
        foreach (var (key, _) in section as JsonObject ?? [])
        {
            if (!known.Contains(key) && ResemblesSecurityKey(key))
            {
                throw CreateUnknownKeyError($"{name}.{key}");
            }
        }
    }

    /// <summary>Returns whether a top-level key is a security setting that belongs inside a section.</summary>
    private static bool IsMisplacedAtTopLevel(string key, JsonObject restapi) =>
        key switch
        {
            "authentication" or "auth" => !restapi.ContainsKey("authentication") && !restapi.ContainsKey("auth"),
            _ => (RestSecurityKeys.Contains(key) || AgentSecurityKeys.Contains(key)) && !restapi.ContainsKey(key),
        };

    /// <summary>
    /// Returns whether a security setting is written as a dotted path, such as <c>restapi.allowlist: ...</c>. YAML
    /// treats the path as one unknown key, so the setting would have no effect.
    /// </summary>
    private static bool IsDottedPath(string key) =>
        key.Split('.', 2) is [var section, var setting]
        && SecuritySections.Contains(section)
        && ResemblesSecurityKey(setting);

    /// <summary>
    /// Returns the key of an access restriction that appears only in an unrelated section; null if there is none. A
    /// restriction ends up in the wrong section if an operator appends it to the end of the file.
    /// </summary>
    private static string? FindMisplacedRestriction(string name, JsonNode? section, JsonObject root)
    {
        if (name is "tags" || SecuritySections.Contains(name) || section is not JsonObject settings)
        {
            return null;
        }

        return RestrictionKeys.FirstOrDefault(key =>
            settings.ContainsKey(key)
            && !SecuritySections.Any(securitySection => (root[securitySection] as JsonObject)?.ContainsKey(key) == true)
        );
    }

    private static bool IsMisspelledSection(string key, JsonNode? value) =>
        !SecuritySections.Contains(key)
        && KeySpelling.FindIntendedKey(key, SecuritySections) is not null
        && value is JsonObject section
        && section.Any(pair => ResemblesSecurityKey(pair.Key));

    private static ConfigurationException CreateUnknownKeyError(string path) =>
        new(
            KeySpelling.StripValue(path),
            value: null,
            "looks like a security setting, but is unknown here. Check its spelling and indentation, or remove it."
        );
}
