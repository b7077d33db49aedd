using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;

namespace HaAgent.Testing.Versions;

/// <summary>Describes JSON with one line for each field, for <see cref="RecordedFormats"/>.</summary>
public static class JsonFacts
{
    /// <summary>The fields whose text may change: version numbers, random tokens, and messages for people.</summary>
    private static readonly string[] VariableTexts = ["version", "process", "commits_wait", "docs", "Problem"];

    /// <summary>Returns lines such as <c>$.members[0].port = 5432</c>.</summary>
    public static IEnumerable<string> OfDocument(JsonNode? node, string path = "$") =>
        node switch
        {
            JsonObject fields => fields
                .SelectMany(pair => OfDocument(pair.Value, $"{path}.{pair.Key}"))
                .Prepend($"{path}: object"),
            JsonArray items => items
                .SelectMany((item, index) => OfDocument(item, $"{path}[{index}]"))
                .Prepend($"{path}: array"),
            _ when node?.GetValueKind() == JsonValueKind.String && VariableTexts.Contains(path.Split('.')[^1]) =>
            [
                $"{path}: string",
            ],
            _ => [$"{path} = {node?.ToJsonString() ?? "null"}"],
        };

    /// <summary>Returns each field that a serialized type can have, with its type or its possible values.</summary>
    public static IEnumerable<string> OfType(JsonTypeInfo type, string path = "$")
    {
        return type.Kind switch
        {
            JsonTypeInfoKind.Object => type
                .Properties.Where(property => property is { Get: not null, IsExtensionData: false })
                .SelectMany(property => Describe(property.PropertyType, $"{path}.{property.Name}")),
            JsonTypeInfoKind.Enumerable => Describe(type.ElementType!, $"{path}[]"),
            JsonTypeInfoKind.Dictionary => Describe(type.ElementType!, $"{path}.*"),
            _ when type.Type.IsEnum => Enum.GetValues(type.Type)
                .Cast<object>()
                .Select(value => $"{path} = {JsonSerializer.Serialize(value, type)}"),
            _ => [$"{path}: {type.Type.Name}"],
        };

        IEnumerable<string> Describe(Type inner, string innerPath) =>
            OfType(type.Options.GetTypeInfo(Nullable.GetUnderlyingType(inner) ?? inner), innerPath);
    }
}
