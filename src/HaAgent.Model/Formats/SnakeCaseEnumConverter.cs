using System.Text.Json;
using System.Text.Json.Serialization;

namespace HaAgent.Model.Formats;

/// <summary>Serializes the members of an enum by names such as <c>at_risk</c>. Numbers are rejected.</summary>
public sealed class SnakeCaseEnumConverter<T>()
    : JsonStringEnumConverter<T>(JsonNamingPolicy.SnakeCaseLower, allowIntegerValues: false)
    where T : struct, Enum;
