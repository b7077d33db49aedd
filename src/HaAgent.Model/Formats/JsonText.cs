using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace HaAgent.Model.Formats;

/// <summary>Builds and serializes JSON in Patroni's form: ASCII only, with lowercase <c>\uXXXX</c> escapes.</summary>
/// <remarks>
/// Other tools compare DCS values and search REST responses as text. A number that was parsed from JSON is written with
/// its original text.
/// </remarks>
public static partial class JsonText
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Serializes without white space, as in DCS values.</summary>
    public static string Compact(JsonNode? node) => Write(node, Options);

    /// <summary>Serializes on one line with a space after each comma and colon, as in REST responses.</summary>
    /// <remarks>Joining the lines of the indented form is safe, because line feeds in strings are escaped.</remarks>
    public static string Spaced(JsonNode? node) =>
        Write(node, Options with { Indented = true, IndentSize = 0 })
            .Replace(",\n", ", ", StringComparison.Ordinal)
            .Replace("\n", "", StringComparison.Ordinal);

    /// <summary>Serializes like <see cref="Spaced"/> and returns the ASCII bytes.</summary>
    public static byte[] SpacedBytes(JsonNode? node) => Encoding.ASCII.GetBytes(Spaced(node));

    /// <summary>Returns a JSON string literal, including its quotes.</summary>
    public static string Quote(string text) => Compact(text);

    /// <summary>Removes the optional fields that have no value, and returns the same object.</summary>
    /// <param name="except">A field that is written even if it is null.</param>
    public static JsonObject WithoutNulls(this JsonObject fields, string? except = null)
    {
        foreach (var (name, _) in fields.Where(field => field.Value is null && field.Key != except).ToList())
        {
            fields.Remove(name);
        }

        return fields;
    }

    /// <summary>Returns the value of an optional field that is either true or absent.</summary>
    public static JsonNode? Flag(bool isSet) => isSet ? true : null;

    /// <summary>Returns the value of an optional field that is absent instead of empty.</summary>
    public static JsonNode? NonEmpty(JsonNode? node) =>
        node is JsonObject { Count: 0 } or JsonArray { Count: 0 } ? null : node;

    /// <summary>Returns an array of strings.</summary>
    public static JsonArray ToJsonArray(this IEnumerable<string> items) =>
        new([.. items.Select(item => (JsonNode)item)]);

    /// <summary>Returns an object with one field for each item. If a name is repeated, the last item applies.</summary>
    public static JsonObject ToJsonObject<T>(this IEnumerable<T> items, Func<T, string> name, Func<T, JsonNode?> value)
    {
        var fields = new JsonObject();
        foreach (var item in items)
        {
            fields[name(item)] = value(item);
        }

        return fields;
    }

    private static string Write(JsonNode? node, JsonWriterOptions options)
    {
        if (node is null)
        {
            return "null";
        }

        var buffer = new ArrayBufferWriter<byte>();
        using var writer = new Utf8JsonWriter(buffer, options);
        node.WriteTo(writer);
        writer.Flush();

        // The encoders that escape all non-ASCII text also escape the plus sign of a timestamp.
        return EscapeOrNonAscii().Replace(Encoding.UTF8.GetString(buffer.WrittenSpan), ToLowercaseEscape);
    }

    private static string ToLowercaseEscape(Match match) =>
        match.Value is [var character] ? $"\\u{(int)character:x4}" : match.Value.ToLowerInvariant();

    [GeneratedRegex(@"\\\\|\\u[0-9A-F]{4}|[^\n -~]")]
    private static partial Regex EscapeOrNonAscii();
}
