using System.Globalization;
using System.Text.Json.Nodes;

namespace HaAgent.Model.Settings;

/// <summary>A part of a configuration, and its place in that configuration.</summary>
/// <param name="Content">A mapping or a list. Anything else has no keys.</param>
/// <param name="Path">The dotted path, in which a number selects a list item; empty for the root.</param>
public readonly record struct SettingValues(JsonNode? Content, string Path = "")
{
    /// <summary>The keys of a mapping, or the indexes of a list.</summary>
    public IEnumerable<string> Keys =>
        Content is JsonArray list
            ? list.Select((_, index) => index.ToString(CultureInfo.InvariantCulture))
            : (Content as JsonObject ?? []).Select(pair => pair.Key);

    public JsonNode? this[string key] =>
        Content is JsonArray list && int.TryParse(key, CultureInfo.InvariantCulture, out var index)
            ? list.ElementAtOrDefault(index)
            : (Content as JsonObject)?[key];

    /// <summary>Returns the part of a configuration at a dotted path. Its content is null if it is missing.</summary>
    public static SettingValues At(JsonObject? root, string path) =>
        path.Split('.', StringSplitOptions.RemoveEmptyEntries)
            .Aggregate(new SettingValues(root), (values, key) => values.GetChild(key));

    /// <summary>Appends a key to a dotted path, which may be empty.</summary>
    public static string Join(string path, string key) => path.Length == 0 ? key : $"{path}.{key}";

    public SettingValues GetChild(string key) => new(this[key], Join(Path, key));

    /// <summary>Returns everything below this part, in document order.</summary>
    public IEnumerable<SettingValues> GetDescendants() =>
        Keys.Select(GetChild).SelectMany(child => child.GetDescendants().Prepend(child));
}
