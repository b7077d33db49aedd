using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Generating;

/// <summary>What stands in a generated file where the operator must write something: <c>#FIXME</c>.</summary>
public static class Placeholder
{
    public const string Text = "#FIXME";

    /// <summary>The paths that still hold it, alone or with a port behind it.</summary>
    public static ImmutableArray<string> PathsIn(JsonObject root) => [.. Search(root, "")];

    /// <summary>As a password it would be one that everybody knows.</summary>
    public static IEnumerable<ConfigurationException> Refusals(JsonObject root) =>
        PathsIn(root)
            .Select(path => new ConfigurationException(
                path,
                Text,
                "this is the placeholder of a generated file. Write the real value there."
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
