using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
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
internal sealed class UnknownKeyCheck(SettingSchema schema, ConfigurationSources sources)
{
    private const int MaxWarnings = 100;

    private readonly JsonObject _root = sources.Root;

    /// <summary>Adds the settings that synonyms stand for to the configuration, and returns warnings.</summary>
    /// <param name="sections">The top-level sections to check; null for the whole configuration.</param>
    /// <exception cref="ConfigurationException">Ignoring a key would turn a protection off.</exception>
    public List<string> Run(IEnumerable<UnknownKey> variables, string[]? sections = null)
    {
        var keys = variables.Concat(Find(schema, new(_root))).ToList();

        // Synonyms come first, because they may supply a protection that another key asks for.
        var synonyms = keys.ConvertAll(AcceptSynonym);
        var unset = ProtectiveSetting.GetMissing(schema, _root).Where(entry => IsChecked(entry.Path)).ToList();
        var warnings = new List<string>();
        foreach (var (key, synonym) in keys.Zip(synonyms))
        {
            var name = ConfigurationException.ToPrintable(key.Name);
            var place = sources.Locate(key.Name) is { } found ? $" ({found})" : "";
            if (FindProtection(unset, key.Section, key.Key, key.Value) is { } missing)
            {
                throw new ConfigurationException(
                    name,
                    value: null,
                    $"is not a setting, and ignoring it would leave {missing.Path} unset. Correct its spelling and indentation, or remove it.{place}"
                );
            }

            if (IsChecked(key.Section) && warnings.Count < MaxWarnings)
            {
                warnings.Add(
                    synonym is null
                        ? $"{name}: is not a setting, and is ignored.{Suggest(key)}{place}"
                        : $"{name}: is read as {key.Section}.{synonym}. Patroni ignores it under this name.{place}"
                );
            }
        }

        return warnings.Count < MaxWarnings ? warnings : [.. warnings, "Any further unknown keys are not listed."];

        bool IsChecked(string section) => sections is null || sections.Contains(section.Split('.')[0]);
    }

    private static IEnumerable<UnknownKey> Find(SettingSchema node, SettingValues values) =>
        node.HasChildren && node.HasForm(values.Content)
            ? values.Keys.SelectMany(key =>
                node.FindChild(key, values.Content as JsonObject) is { } child
                    ? Find(child, values.GetChild(key))
                    : Describe(values.Path, key, values[key])
            )
            : [];

    private static IEnumerable<UnknownKey> Describe(string section, string text, JsonNode? value)
    {
        var key = KeySpelling.StripValue(text);
        value = key == text ? value : text[(key.Length + 1)..];

        // A key without a value is not reported, because it may be the rest of a password that contains a comma.
        return value is null ? [] : [new(SettingValues.Join(section, key), section, key, value)];
    }

    /// <summary>
    /// Copies the value of a synonym to its setting, and returns that setting's key; null if nothing is copied.
    /// </summary>
    private string? AcceptSynonym(UnknownKey key)
    {
        var spelling = KeySpelling.Normalize(key.Key);
        var name = schema
            .FindChild(key.Section)
            ?.Children.FirstOrDefault(child => child.Value.Setting.Synonyms.Contains(spelling))
            .Key;

        // A variable that Patroni ignores must not select another DCS.
        var wouldSelectDcs = DcsSections.Supported.Contains(key.Section) && !PythonTruth.IsTruthy(_root[key.Section]);
        if (name is null || wouldSelectDcs)
        {
            return null;
        }

        // The key may come from an environment variable, in which case its section may not exist yet.
        _root[key.Section] ??= new JsonObject();
        if (_root[key.Section] is not JsonObject map)
        {
            return null;
        }

        // The setting's own name takes precedence over a synonym.
        if (Setting.GetSecretKeys(name).Any(variant => map[variant] is not null))
        {
            return null;
        }

        map.Remove(key.Key);
        map[name] = key.Value?.DeepClone();
        return name;
    }

    /// <summary>Also follows a dotted key, and looks into a section whose own name is unknown.</summary>
    private SettingEntry? FindProtection(List<SettingEntry> unset, string section, string key, JsonNode? value)
    {
        var dot = key.LastIndexOf('.');
        if (dot >= 0)
        {
            section = SettingValues.Join(section, key[..dot]);
            key = key[(dot + 1)..];
        }

        var inner = SettingValues.Join(section, FindSimilarKey(section, key) ?? key);
        return unset.Find(entry =>
            ProtectiveSetting.IsTurnedOnBy(entry.Setting, value)
            && ProtectiveSetting.IsMeantBy(schema, entry, section, key)
        )
            ?? (value as JsonObject ?? [])
                .Select(pair => FindProtection(unset, inner, pair.Key, pair.Value))
                .FirstOrDefault(setting => setting is not null);
    }

    private string Suggest(UnknownKey key)
    {
        if (key.Section.Length == 0 && ClusterSchema.Dynamic.Children.ContainsKey(key.Key))
        {
            return " It belongs to the dynamic configuration: use bootstrap.dcs or haagentctl edit-config.";
        }

        return FindSimilarKey(key.Section, key.Key) is { } similar
            ? $" Did you mean {SettingValues.Join(key.Section, similar)}?"
            : "";
    }

    private string? FindSimilarKey(string section, string key) =>
        KeySpelling.FindIntendedKey(key, schema.GetKeys(section));
}
