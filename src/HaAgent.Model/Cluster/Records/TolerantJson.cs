using System.Globalization;
using System.Text.Json;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster.Records;

/// <summary>
/// Reads JSON fields as any Patroni version writes them. Numbers and booleans may be strings, and a value of the wrong
/// type counts as missing.
/// </summary>
public static class TolerantJson
{
    /// <summary>
    /// Parses JSON text. Returns null if the text is invalid or its root value is not of the given
    /// <paramref name="kind"/>.
    /// </summary>
    public static JsonElement? Parse(string value, JsonValueKind kind) =>
        JsonInput.TryParse(value, out var root, out _, allowDuplicates: true) && root.ValueKind == kind ? root : null;

    public static JsonElement? GetField(this JsonElement record, string name) =>
        record.TryGetProperty(name, out var field) && field.ValueKind != JsonValueKind.Null ? field : null;

    /// <summary>
    /// Returns a string, number or boolean as text. Returns null if the field is missing, empty, an object or an array.
    /// </summary>
    public static string? GetText(this JsonElement record, string name) => GetText(record.GetField(name));

    public static string? GetText(JsonElement? field) =>
        field?.ValueKind switch
        {
            JsonValueKind.String => field.Value.GetString() is { Length: > 0 } text ? text : null,
            JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False => field
                .Value.GetRawText()
                .ToLowerInvariant(),
            _ => null,
        };

    public static bool? GetBool(this JsonElement record, string name) =>
        GetText(record.GetField(name))?.ToLowerInvariant() switch
        {
            "true" or "on" or "yes" or "1" => true,
            "false" or "off" or "no" or "0" => false,
            _ => null,
        };

    public static long? GetInteger(JsonElement? field) =>
        long.TryParse(GetText(field), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var value)
            ? value
            : null;

    public static int GetInteger(this JsonElement record, string name, int defaultValue) =>
        GetInteger(record.GetField(name)) is { } value and >= int.MinValue and <= int.MaxValue
            ? (int)value
            : defaultValue;

    public static Lsn GetLsn(JsonElement? field) =>
        GetInteger(field) is { } value and > 0 ? new((ulong)value) : Lsn.Unknown;

    public static Lsn GetLsn(this JsonElement record, string name) => GetLsn(record.GetField(name));

    public static Timeline GetTimeline(JsonElement? field) => Timeline.FromInput(GetInteger(field));

    /// <summary>
    /// Returns the field if it is of the given <paramref name="kind"/> (object or array). A string that contains such a
    /// value as JSON is parsed. Returns null for anything else.
    /// </summary>
    public static JsonElement? GetStructure(this JsonElement record, string name, JsonValueKind kind) =>
        record.GetField(name) switch
        {
            { ValueKind: JsonValueKind.String } text => Parse(text.GetString() ?? "", kind),
            { } field when field.ValueKind == kind => field,
            _ => null,
        };
}
