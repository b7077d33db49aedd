using System.Globalization;
using System.Text.Json;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Dcs.Records;

/// <summary>
/// Reads JSON fields as any Patroni version writes them. Numbers and booleans may be strings, and a value of the wrong
/// type counts as missing.
/// </summary>
internal static class TolerantJson
{
    /// <summary>Parses JSON text. Returns null if the text is invalid or has another kind of value.</summary>
    public static JsonElement? Parse(string value, JsonValueKind wanted) =>
        JsonInput.TryParse(value, out var root, out _, allowDuplicates: true) && root.ValueKind == wanted ? root : null;

    public static JsonElement? Field(this JsonElement record, string name) =>
        record.TryGetProperty(name, out var field) && field.ValueKind != JsonValueKind.Null ? field : null;

    /// <summary>
    /// Returns a string, number or boolean as text. Returns null if the field is missing, empty, an object or an array.
    /// </summary>
    public static string? Text(this JsonElement record, string name) => Text(record.Field(name));

    public static string? Text(JsonElement? field) =>
        field?.ValueKind switch
        {
            JsonValueKind.String => field.Value.GetString() is { Length: > 0 } text ? text : null,
            JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False => field
                .Value.GetRawText()
                .ToLowerInvariant(),
            _ => null,
        };

    public static bool? Bool(this JsonElement record, string name) =>
        Text(record.Field(name))?.ToLowerInvariant() switch
        {
            "true" or "on" or "yes" or "1" => true,
            "false" or "off" or "no" or "0" => false,
            _ => null,
        };

    public static long? Integer(JsonElement? field) =>
        long.TryParse(Text(field), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var value)
            ? value
            : null;

    public static int Integer(this JsonElement record, string name, int otherwise) =>
        Integer(record.Field(name)) is { } value and >= int.MinValue and <= int.MaxValue ? (int)value : otherwise;

    public static Lsn Lsn(JsonElement? field) =>
        Integer(field) is { } value and > 0 ? new((ulong)value) : Core.Model.Lsn.Unknown;

    public static Lsn Lsn(this JsonElement record, string name) => Lsn(record.Field(name));

    public static Timeline Timeline(JsonElement? field) => Core.Model.Timeline.FromInput(Integer(field));

    /// <summary>
    /// Returns a field that is an object or array, or a string that contains one as JSON; otherwise null.
    /// </summary>
    public static JsonElement? Structure(this JsonElement record, string name, JsonValueKind wanted) =>
        record.Field(name) switch
        {
            { ValueKind: JsonValueKind.String } text => Parse(text.GetString() ?? "", wanted),
            { } field when field.ValueKind == wanted => field,
            _ => null,
        };
}
