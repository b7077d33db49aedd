using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Configuration.Options;

/// <summary>
/// Reads <c>log.format</c>: a printf-style string or, for JSON logs, a list of attributes, each with an optional output
/// key.
/// </summary>
internal static class LogFormats
{
    public static (string Format, ImmutableArray<LogAttribute> Attributes) Read(
        JsonNode? node,
        bool isJson,
        ImmutableArray<string>.Builder notices
    )
    {
        switch (node)
        {
            case null:
                return (LogOptions.DefaultFormat, []);
            case JsonValue value when value.GetValueKind() == JsonValueKind.String:
                return (value.GetValue<string>(), []);
            case JsonArray { Count: > 0 } list when isJson && list.All(IsAttribute):
                return (LogOptions.DefaultFormat, [.. list.Select(ReadAttribute)]);
            default:
                notices.Add(
                    $"log.format = '{TextualForm.Format(node)}': expected a string or, if log.type is json, a list of attribute names and {{attribute: key}} maps; the default is used."
                );
                return (LogOptions.DefaultFormat, []);
        }
    }

    private static bool IsAttribute(JsonNode? item) =>
        item switch
        {
            JsonObject { Count: 1 } map => IsString(map.First().Value),
            _ => IsString(item),
        };

    private static bool IsString(JsonNode? node) => node?.GetValueKind() == JsonValueKind.String;

    private static LogAttribute ReadAttribute(JsonNode? item) =>
        item is JsonObject map
            ? new LogAttribute(map.First().Key, map.First().Value!.GetValue<string>())
            : new LogAttribute(item!.GetValue<string>(), item.GetValue<string>());
}
