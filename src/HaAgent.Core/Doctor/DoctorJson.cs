using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace HaAgent.Core.Doctor;

/// <summary>The serializers for the responses that <c>haagentctl doctor</c> requests from the members.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    UseStringEnumConverter = true,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(DiagnosisReply))]
[JsonSerializable(typeof(SupportFile[]))]
public sealed partial class DoctorJson : JsonSerializerContext
{
    /// <summary>Parses a response. Returns null if it is malformed or incomplete.</summary>
    public static T? Parse<T>(string body, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            using var document = JsonDocument.Parse(body);
            return HasNullItem(document.RootElement) ? null : document.Deserialize(type);
        }
        catch (JsonException)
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
