using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings;

/// <summary>
/// The tree of keys that a set of sections declares, or one node of that tree. Immutable once composed.
/// </summary>
public sealed class SettingSchema
{
    /// <summary>Describes a key that is declared only as a part of longer paths.</summary>
    private static readonly Setting ImplicitMapping = new SettingSection("").Optional("", SettingTypes.Mapping);

    private static readonly Setting SecretSource = new SettingSection("").Optional("", SettingTypes.Scalar);

    private readonly OrderedDictionary<string, SettingSchema> _children = [];

    private SettingSchema() { }

    /// <summary>The sections from which the tree was composed; empty except at the root.</summary>
    public IReadOnlyList<SettingSection> Sections { get; private init; } = [];

    public Setting Setting { get; private set; } = ImplicitMapping;

    public IReadOnlyDictionary<string, SettingSchema> Children => _children;

    /// <summary>The node for the keys that the operator chooses, or for the items of a list.</summary>
    public SettingSchema? AnyChild { get; private set; }

    /// <summary>Whether <c>--validate-config</c> reports the key if its section lacks it.</summary>
    public bool IsRequired { get; private set; }

    /// <summary>Whether the keys below this one are declared. If not, only the type checks the value.</summary>
    public bool HasChildren => _children.Count > 0 || AnyChild is not null;

    /// <summary>Whether this setting or one below it is <see cref="SettingTraits.Hidden"/>.</summary>
    public bool HasSecrets =>
        Setting.Has(SettingTraits.Hidden)
        || _children.Values.Append(AnyChild).OfType<SettingSchema>().Any(child => child.HasSecrets);

    /// <summary>
    /// Composes the schema of the local or the dynamic configuration from the sections that apply to it.
    /// </summary>
    public static SettingSchema Compose(SettingScope scope, params IEnumerable<SettingSection> sections)
    {
        var root = new SettingSchema
        {
            Sections = [.. sections.Where(section => section.Scope == scope || section.Scope == SettingScope.Both)],
        };
        foreach (var section in root.Sections)
        {
            var node = root.GetOrAdd(section.Path, section.IsRequired);
            foreach (var setting in section.Settings)
            {
                node.GetOrAdd(setting.RelativePath[..^setting.Key.Length]).Declare(setting);
            }
        }

        return root;
    }

    /// <summary>Returns the node for a key of this mapping; null if the key is unknown.</summary>
    /// <param name="mapping">The content of this mapping, for <see cref="SettingTraits.MatchedByContent"/>.</param>
    public SettingSchema? FindChild(string key, JsonObject? mapping = null)
    {
        var ignoresCase = AnyChild is not null && AnyChild.Setting.Has(SettingTraits.ServerParameter);
        if (_children.TryGetValue(ignoresCase ? key.ToLowerInvariant() : key, out var child))
        {
            return child;
        }

        if (AnyChild is null || !AnyChild.Setting.Has(SettingTraits.MatchedByContent))
        {
            return AnyChild;
        }

        if (mapping?[key] is not JsonObject content)
        {
            return null;
        }

        // The HA loop calls this method for each key, so it must not search the whole mapping.
        const int MaxListedNames = 32;
        var hasDeclaredKey = content.Any(pair => AnyChild._children.ContainsKey(pair.Key));
        return hasDeclaredKey || _children.Keys.Any(setting => NamesKey(mapping[setting])) ? AnyChild : null;

        bool NamesKey(JsonNode? value) => value is JsonArray list ? list.Take(MaxListedNames).Any(IsKey) : IsKey(value);

        bool IsKey(JsonNode? value) => ValueParsers.GetText(value) == key;
    }

    /// <summary>Returns the node at a path; null if the path is unknown.</summary>
    public SettingSchema? Find(params IEnumerable<string> path) =>
        path.Aggregate((SettingSchema?)this, (node, key) => node?.FindChild(key));

    /// <summary>Returns the declared keys of the mapping at a dotted path.</summary>
    public IEnumerable<string> GetKeys(string path) =>
        Find(path.Split('.', StringSplitOptions.RemoveEmptyEntries))?.Children.Keys ?? [];

    /// <summary>
    /// Returns every declared setting, and every value that a placeholder matches. Parents come first.
    /// </summary>
    public IEnumerable<SettingEntry> GetEntries(SettingValues values) =>
        from key in _children.Keys.Union(HasForm(values.Content) ? values.Keys : [])
        let child = FindChild(key, values.Content as JsonObject)
        where child is not null
        from entry in child.GetEntries(values.GetChild(key)).Prepend(new(child, values, key))
        select entry;

    /// <summary>
    /// Returns the errors with which a local configuration is refused. Missing settings are not reported.
    /// </summary>
    public IEnumerable<ConfigurationException> FindErrors(JsonObject root) =>
        GetEntries(new(root))
            .Where(entry => !entry.IsLenient)
            .Select(entry => entry.FindError())
            .OfType<ConfigurationException>()
            .Concat(GetUsedSections(root).SelectMany(section => section.FindErrors(section.In(root))));

    /// <summary>Returns warnings about the local settings that are not applied as they are written.</summary>
    public IEnumerable<string> FindWarnings(JsonObject root) =>
        GetEntries(new(root))
            .Select(FindWarning)
            .OfType<string>()
            .Concat(GetUsedSections(root).SelectMany(section => section.FindWarnings(section.In(root))));

    /// <summary>Returns the paths of the changed settings that a reload does not apply.</summary>
    public IEnumerable<string> FindStartupOnlyChanges(JsonObject atStartup, JsonObject reloaded) =>
        from entry in GetEntries(new(atStartup))
        where entry.Setting.Has(SettingTraits.AtStartup)
        where entry.Value?.ToString() != SettingValues.At(reloaded, entry.Path).Content?.ToString()
        select entry.Path;

    private static string? FindWarning(SettingEntry entry)
    {
        var setting = entry.Setting;
        if (entry.IsLenient && entry.FindError() is { } error)
        {
            return $"{error.Message} {(setting.Fallback is { } used ? $"Using {used}." : "It is ignored.")}";
        }

        var notice =
            setting.Prerequisite?.Key is { } needed && !PythonTruth.IsTruthy(entry.Parent[needed])
                ? $"has no effect without {entry.Parent.GetChild(needed).Path}."
                : setting.Notice;
        return notice is not null && PythonTruth.IsTruthy(entry.Value) ? $"{entry.Path}: {notice}" : null;
    }

    /// <summary>Returns whether the value is the list or the mapping that this node describes.</summary>
    public bool HasForm(JsonNode? value) =>
        Setting.Type.Kind == SettingKind.List ? value is JsonArray : value is JsonObject;

    private IEnumerable<SettingSection> GetUsedSections(JsonObject root) =>
        Sections.Where(section => PythonTruth.IsTruthy(section.In(root).Content));

    private SettingSchema GetOrAdd(string path, bool isRequired = false)
    {
        var node = this;
        foreach (var key in path.Split('.', StringSplitOptions.RemoveEmptyEntries))
        {
            node = node.GetOrAddChild(key);
            node.IsRequired |= isRequired;
        }

        return node;
    }

    private SettingSchema GetOrAddChild(string key)
    {
        var isPlaceholder = key.StartsWith('<');
        if (isPlaceholder)
        {
            return AnyChild ??= new();
        }

        if (!_children.TryGetValue(key, out var child))
        {
            child = new();
            _children.Add(key, child);
        }

        return child;
    }

    private void Declare(Setting setting)
    {
        var node = GetOrAdd(setting.Key, setting.Has(SettingTraits.RequiredByValidation));
        node.Setting =
            node.Setting == ImplicitMapping
                ? setting
                : throw new InvalidOperationException($"{setting.Path} is declared twice.");
        foreach (var key in setting.OlderKeys.Concat(setting.Siblings))
        {
            _children.Add(key, node);
        }

        foreach (var key in setting.Has(SettingTraits.FromFile) ? Setting.GetSecretKeys(setting.Key)[1..] : [])
        {
            GetOrAdd(key).Setting = SecretSource;
        }
    }
}
