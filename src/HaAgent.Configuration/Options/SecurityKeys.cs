using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>Refuses misspelt and misplaced security settings, which would otherwise leave the API open.</summary>
/// <remarks>Other unknown keys are ignored, because a newer Patroni may use the same file.</remarks>
internal static class SecurityKeys
{
    private static readonly string[] RestKeys =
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

    private static readonly string[] AgentKeys = [CommandPolicy.AllowUnauthenticatedKey, CommandPolicy.FromDcsKey];

    private static readonly string[] AccessWords =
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

    /// <summary>No other section has keys with these names.</summary>
    private static readonly string[] Restrictions =
    [
        "allowlist",
        "allowlist_include_members",
        "verify_client",
        CommandPolicy.FromDcsKey,
    ];

    private static readonly string[] Sections = ["restapi", "haagent"];

    /// <exception cref="ConfigurationException">The first such key.</exception>
    public static void Check(JsonObject root)
    {
        var restapi = root["restapi"] as JsonObject ?? [];
        CheckSection("restapi", restapi, RestKeys);
        CheckSection("restapi.authentication", restapi["authentication"], CredentialKeys);
        CheckSection("haagent", root["haagent"], AgentKeys);
        foreach (var (key, value) in root)
        {
            if (IsMisplaced(key, restapi) || IsDottedPath(key) || IsMisspeltSection(key, value))
            {
                throw Unknown(key);
            }

            if (StrayKey(key, value, root) is { } stray)
            {
                throw Unknown($"{key}.{stray}");
            }
        }
    }

    /// <summary>Refuses security variables that <c>PATRONI_CONFIGURATION</c> would silently override.</summary>
    /// <param name="hidden">What the other variables set.</param>
    /// <exception cref="ConfigurationException">The first security setting that only a hidden variable has.</exception>
    public static void CheckHiddenVariables(JsonObject hidden, JsonObject inline, string inlineName)
    {
        foreach (var section in Sections)
        {
            if (LostKey(hidden[section], inline[section]) is { } lost)
            {
                throw new ConfigurationException(
                    $"{section}.{lost}",
                    null,
                    $"its environment variable has no effect while {inlineName} is set. Move the setting there."
                );
            }
        }
    }

    /// <summary>Refuses a repeated section that drops a security setting, because YAML keeps only the last.</summary>
    /// <exception cref="ConfigurationException">The first security setting that only the earlier one has.</exception>
    public static void CheckRepeatedSection(string name, JsonNode? earlier, JsonNode? later)
    {
        var holdsSecurity = Sections.Contains(name) || name is "ctl" or "etcd" or "etcd3";
        if (holdsSecurity && LostKey(earlier, later) is { } lost)
        {
            throw new ConfigurationException(
                $"{name}.{KeySpelling.NameIn(lost)}",
                null,
                $"has no effect, because a second {name} section replaces this one. Merge the two sections."
            );
        }
    }

    private static string? LostKey(JsonNode? replaced, JsonNode? inForce) =>
        (replaced as JsonObject ?? [])
            .Where(pair => pair.Value is not null && (inForce as JsonObject)?[pair.Key] is null)
            .Select(pair => pair.Key)
            .FirstOrDefault(Resembles);

    /// <summary>Whether a key is a security setting, or was probably meant to be one.</summary>
    private static bool Resembles(string key) =>
        KeySpelling.SoundsLikeSecurity(key, AccessWords)
        || KeySpelling.Correct(key, RestKeys.Concat(AgentKeys)) is not null;

    private static void CheckSection(string name, JsonNode? section, string[] known)
    {
        foreach (var (key, _) in section as JsonObject ?? [])
        {
            if (!known.Contains(key) && Resembles(key))
            {
                throw Unknown($"{name}.{key}");
            }
        }
    }

    /// <summary>A key that has lost its indentation.</summary>
    private static bool IsMisplaced(string key, JsonObject restapi) =>
        key switch
        {
            "authentication" or "auth" => !restapi.ContainsKey("authentication") && !restapi.ContainsKey("auth"),
            _ => (RestKeys.Contains(key) || AgentKeys.Contains(key)) && !restapi.ContainsKey(key),
        };

    /// <summary><c>restapi.allowlist: ...</c>, as the manual names it. In YAML that is one unknown key.</summary>
    private static bool IsDottedPath(string key) =>
        key.Split('.', 2) is [var section, var setting] && Sections.Contains(section) && Resembles(setting);

    /// <summary>A restriction that is in another section only, as after appending it to the file.</summary>
    private static string? StrayKey(string name, JsonNode? section, JsonObject root)
    {
        if (name is "tags" || Sections.Contains(name) || section is not JsonObject settings)
        {
            return null;
        }

        return Restrictions.FirstOrDefault(key =>
            settings.ContainsKey(key) && !Sections.Any(own => (root[own] as JsonObject)?.ContainsKey(key) == true)
        );
    }

    private static bool IsMisspeltSection(string key, JsonNode? value) =>
        !Sections.Contains(key)
        && KeySpelling.Correct(key, Sections) is not null
        && value is JsonObject section
        && section.Any(pair => Resembles(pair.Key));

    private static ConfigurationException Unknown(string path) =>
        new(
            KeySpelling.NameIn(path),
            null,
            "looks like a security setting, but is unknown here. Check its spelling and indentation, or remove it."
        );
}
