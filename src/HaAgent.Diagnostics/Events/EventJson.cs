using System.Text.Json.Serialization;

namespace HaAgent.Diagnostics.Events;

/// <summary>The JSON form of events in the journal, the REST API and webhooks.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(EventPage))]
[JsonSerializable(typeof(MemberNotes))]
public sealed partial class EventJson : JsonSerializerContext;
