using System.Text.Json.Nodes;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Local;

/// <summary>A key or an environment variable that is not a setting.</summary>
/// <param name="Name">The dotted path or the name of the variable, for messages.</param>
/// <param name="Section">The dotted path of its section, which is empty for the top level.</param>
internal sealed record UnknownKey(string Name, string Section, string Key, JsonNode? Value);

/// <summary>
/// Accepts synonyms, and warns about other unknown keys. Only a key that was meant as a
/// <see cref="ProtectiveSetting"/> is refused.
/// </summary>
internal static class UnknownKeyCheck
{
    private static readonly string[] MethodKeys = ["command", "keep_data", "no_leader", "no_params"];

    /// <summary>Adds the settings that synonyms stand for to <paramref name="root"/>, and returns warnings.</summary>
    /// <param name="sections">The top-level sections to check; null for the whole configuration.</param>
    /// <exception cref="ConfigurationException">Ignoring a key would turn a protection off.</exception>
    public static List<string> Run(JsonObject root, IEnumerable<UnknownKey> variables, string[]? sections = null)
    {
        var keys = variables.Concat(Find(root, "")).ToList();

        // Synonyms come first, because they may supply a protection that another key asks for.
        var synonyms = keys.ConvertAll(key => AcceptSynonym(root, key));
        var warnings = new List<string>();
        foreach (var (key, synonym) in keys.Zip(synonyms))
        {
            var name = ConfigurationException.ToPrintable(key.Name);
            if (FindProtection(root, key.Section, key.Key, key.Value) is { } missing && IsChecked(missing.Section))
            {
                throw new ConfigurationException(
                    name,
                    value: null,
                    $"is not a setting, and ignoring it would leave {missing.Path} unset. Correct its spelling and indentation, or remove it."
                );
            }

            if (IsChecked(key.Section))
            {
                warnings.Add(
                    synonym is null
                        ? $"{name}: is not a setting, and is ignored.{Suggest(key)}"
                        : $"{name}: is read as {key.Section}.{synonym}. Patroni ignores it under this name."
                );
            }
        }

        PostgresAuthenticationKeys.RemoveUnknownKeys(root);
        return warnings;

        bool IsChecked(string section) => sections?.Contains(section.Split('.')[0]) != false;
    }

    private static IEnumerable<UnknownKey> Find(JsonNode? node, string path) =>
        node switch
        {
            JsonArray list => list.SelectMany((item, index) => Find(item, $"{path}.{index}")),
            JsonObject map when KnownKeys.Find(path) is { } known => map.SelectMany(pair =>
                known.Contains(pair.Key) ? Find(pair.Value, Join(path, pair.Key)) : Describe(path, pair.Key, pair.Value)
            ),
            _ => [],
        };

    private static IEnumerable<UnknownKey> Describe(string section, string text, JsonNode? value)
    {
        var key = KeySpelling.StripValue(text);
        value = key == text ? value : text[(key.Length + 1)..];
        var isMethod =
            section is "postgresql" or "bootstrap" && value is JsonObject map && MethodKeys.Any(map.ContainsKey);

        // A key without a value is not reported, because it may be the rest of a password that contains a comma.
        return value is null || isMethod ? [] : [new(Join(section, key), section, key, value)];
    }

    private static string? AcceptSynonym(JsonObject root, UnknownKey key)
    {
        if (KnownKeys.ResolveSynonym(key.Section, key.Key) is not { } name || root[key.Section] is not JsonObject map)
        {
            return null;
        }

        var isSet = SecretFiles.GetKeyVariants(name).Any(variant => map[variant] is not null);
        if (isSet || map.Count == 0)
        {
            return null;
        }

        map.Remove(key.Key);
        map[name] = key.Value?.DeepClone();
        return name;
    }

    /// <summary>Also follows a dotted key, and looks into a section whose own name is unknown.</summary>
    private static ProtectiveSetting? FindProtection(JsonObject root, string section, string key, JsonNode? value)
    {
        var dot = key.LastIndexOf('.');
        (section, key) = dot < 0 ? (section, key) : (Join(section, key[..dot]), key[(dot + 1)..]);
        var inner = Join(section, FindSimilarKey(section, key) ?? key);
        return ProtectiveSetting.FindIntended(root, section, key, value)
            ?? (value as JsonObject ?? [])
                .Select(pair => FindProtection(root, inner, pair.Key, pair.Value))
                .FirstOrDefault(setting => setting is not null);
    }

    private static string Suggest(UnknownKey key) =>
        FindSimilarKey(key.Section, key.Key) is { } similar ? $" Did you mean {Join(key.Section, similar)}?" : "";

    private static string? FindSimilarKey(string section, string key) =>
        KeySpelling.FindIntendedKey(key, KnownKeys.Find(section) ?? []);

    private static string Join(string section, string key) => section.Length == 0 ? key : $"{section}.{key}";
}
