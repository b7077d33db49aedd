using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace HaAgent.Model.Formats;

/// <summary>Deserializes the records that agents exchange with each other and with <c>haagentctl</c>.</summary>
public static class TypedJson
{
    /// <summary>Parses JSON from outside the process. Never throws.</summary>
    /// <returns>Null if the text is invalid, has another shape, or contains an array with a null item.</returns>
    public static T? Parse<T>(string json, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            return HasNullItem(document.RootElement) ? null : document.Deserialize(type);
        }
        catch (Exception e) when (e is JsonException or ArgumentException or InvalidOperationException)
        {
            return null;
        }
    }

    // The serializer does not enforce the nullable annotations of array items.
    private static bool HasNullItem(JsonElement element) =>
        element.ValueKind switch
        {
            JsonValueKind.Array => element
                .EnumerateArray()
                .Any(item => item.ValueKind == JsonValueKind.Null || HasNullItem(item)),
            JsonValueKind.Object => element.EnumerateObject().Any(property => HasNullItem(property.Value)),
            _ => false,
        };
}
