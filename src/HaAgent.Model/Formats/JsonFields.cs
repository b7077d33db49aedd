using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Values;

namespace HaAgent.Model.Formats;

/// <summary>Reads the fields of a document from <see cref="JsonInput"/> as any Patroni version writes them.</summary>
/// <remarks>
/// Each method follows a path of field names, which may be empty, and never throws. Numbers and booleans may be
/// strings. Null and a value of the wrong type count as missing.
/// </remarks>
public static class JsonFields
{
    /// <summary>Returns the field; an undefined element if it is missing.</summary>
    public static JsonElement GetField(this JsonElement json, params ReadOnlySpan<string> path)
    {
        foreach (var name in path)
        {
            json = json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out var field) ? field : default;
        }

        return json.ValueKind == JsonValueKind.Null ? default : json;
    }

    /// <summary>Returns whether the field has a value.</summary>
    public static bool HasField(this JsonElement json, params ReadOnlySpan<string> path) =>
        json.GetField(path).ValueKind != JsonValueKind.Undefined;

    /// <summary>Returns whether the field is an object.</summary>
    public static bool IsObject(this JsonElement json, params ReadOnlySpan<string> path) =>
        json.GetField(path).ValueKind == JsonValueKind.Object;

    /// <summary>Returns whether the field is true, in any spelling that a setting may have.</summary>
    public static bool IsTrue(this JsonElement json, params ReadOnlySpan<string> path) =>
        ValueParsers.ParseBool(json.GetText(path)) == true;

    /// <summary>Returns a string, number or boolean as text; null if the field is missing or empty.</summary>
    public static string? GetText(this JsonElement json, params ReadOnlySpan<string> path) =>
        json.GetField(path) switch
        {
            { ValueKind: JsonValueKind.String } field => field.GetString() is { Length: > 0 } text ? text : null,
            { ValueKind: JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False } field =>
                field.GetRawText(),
            _ => null,
        };

    /// <summary>Returns a member name, or <see cref="NodeName.None"/>.</summary>
    public static NodeName GetNodeName(this JsonElement json, params ReadOnlySpan<string> path) =>
        new(json.GetText(path) ?? "");

    /// <summary>Returns a decimal integer, or null.</summary>
    public static long? GetInteger(this JsonElement json, params ReadOnlySpan<string> path) =>
        long.TryParse(json.GetText(path), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var value)
            ? value
            : null;

    /// <summary>Returns a numeric LSN, or <see cref="Lsn.Unknown"/>.</summary>
    public static Lsn GetLsn(this JsonElement json, params ReadOnlySpan<string> path) =>
        json.GetInteger(path) is { } value and > 0 ? new((ulong)value) : Lsn.Unknown;

    /// <summary>Returns a timeline ID, or <see cref="Timeline.Unknown"/>.</summary>
    public static Timeline GetTimeline(this JsonElement json, params ReadOnlySpan<string> path) =>
        Timeline.FromInput(json.GetInteger(path));

    /// <summary>Returns the items of an array.</summary>
    public static IEnumerable<JsonElement> GetItems(this JsonElement json, params ReadOnlySpan<string> path) =>
        json.GetField(path) is { ValueKind: JsonValueKind.Array } items
            ? items.EnumerateArray()
            : Enumerable.Empty<JsonElement>();

    /// <summary>Returns those items of an array that have a text.</summary>
    public static IEnumerable<string> GetTexts(this JsonElement json, params ReadOnlySpan<string> path) =>
        json.GetItems(path).Select(item => item.GetText()).OfType<string>();

    /// <summary>Returns the fields of an object, including repeated ones.</summary>
    public static IEnumerable<JsonProperty> GetFields(this JsonElement json, params ReadOnlySpan<string> path) =>
        json.GetField(path) is { ValueKind: JsonValueKind.Object } fields
            ? fields.EnumerateObject()
            : Enumerable.Empty<JsonProperty>();

    /// <summary>Returns a mutable copy of the field, or null.</summary>
    public static JsonNode? CopyField(this JsonElement json, params ReadOnlySpan<string> path) =>
        JsonInput.ToNode(json.GetField(path));

    /// <summary>Returns a field whose JSON Patroni may have stored inside a string.</summary>
    public static JsonElement GetEmbedded(this JsonElement json, string name) =>
        json.GetText(name) is { } text ? JsonInput.Parse(text) : json.GetField(name);
}
