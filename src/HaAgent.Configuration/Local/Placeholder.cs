using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Local;

/// <summary>
/// The <c>#FIXME</c> marker, which a generated configuration contains wherever the operator must supply a value.
/// </summary>
public static class Placeholder
{
    public const string Text = "#FIXME";

    /// <summary>Returns the paths of the settings whose value is <c>#FIXME</c> or <c>#FIXME:PORT</c>.</summary>
    public static ImmutableArray<string> FindPaths(JsonObject root) => [.. Search(root, "")];

    /// <summary>
    /// Returns an error for each remaining placeholder, so that the publicly known text <c>#FIXME</c> is never used as
    /// a password.
    /// </summary>
    public static IEnumerable<ConfigurationException> GetErrors(JsonObject root) =>
        FindPaths(root)
            .Select(path => new ConfigurationException(
                path,
                Text,
                "is a placeholder from a generated file. Replace it with the real value."
            ));

    private static IEnumerable<string> Search(JsonNode? node, string path) =>
        node switch
        {
            JsonObject map => map.SelectMany(pair =>
                Search(pair.Value, path.Length == 0 ? pair.Key : $"{path}.{pair.Key}")
            ),
            JsonArray list => list.SelectMany(
                (item, i) => Search(item, path + "." + i.ToString(CultureInfo.InvariantCulture))
            ),
            JsonValue value
                when value.GetValueKind() == JsonValueKind.String
                    && value.GetValue<string>() is var text
                    && (text == Text || text.StartsWith(Text + ":", StringComparison.Ordinal)) => [path],
            _ => [],
        };
}
