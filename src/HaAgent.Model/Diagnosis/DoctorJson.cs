using System.Text.Json.Serialization;
using HaAgent.Model.Findings;

namespace HaAgent.Model.Diagnosis;

/// <summary>The serializers for the responses that <c>haagentctl doctor</c> requests from the members.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    UseStringEnumConverter = true,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(Assessment))]
[JsonSerializable(typeof(DiagnosisReply))]
[JsonSerializable(typeof(MemberReadings))]
[JsonSerializable(typeof(SupportFile[]))]
[JsonSerializable(typeof(SwitchoverBlockers))]
public sealed partial class DoctorJson : JsonSerializerContext;
