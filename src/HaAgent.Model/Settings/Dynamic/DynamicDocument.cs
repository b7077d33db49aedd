using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings.Dynamic;

/// <summary>Parses the JSON of the dynamic configuration into nodes that never throw when they are read.</summary>
/// <remarks>
/// If a key is repeated, the last occurrence wins, as in Patroni. Invalid UTF-8 and lone surrogates become U+FFFD,
/// which <see cref="CheckedConfig"/> rejects. A number that is out of range for <c>double</c> becomes a string.
/// </remarks>
public static partial class DynamicDocument
{
    /// <summary>Parses a dynamic configuration.</summary>
    /// <returns>
    /// The parsed object, or null if the text is not a JSON object or is nested more than 64 levels deep.
    /// </returns>
    public static JsonObject? Parse(string json)
    {
        using var document = Open(json);
        return document?.RootElement is { ValueKind: JsonValueKind.Object } root ? ToNode(root)?.AsObject() : null;
    }

    /// <summary>Returns whether <see cref="Parse(string)"/> would succeed, without building the nodes.</summary>
    internal static bool IsObject(string json)
    {
        using var document = Open(json);
        return document?.RootElement.ValueKind == JsonValueKind.Object;
    }

    /// <summary>Returns a document whose names and strings can all be decoded; null if the text is invalid.</summary>
    internal static JsonDocument? Open(string json)
    {
        try
        {
            var valid = EscapeRegex().Replace(json, escape => escape.Groups["lone"].Success ? @"\ufffd" : escape.Value);
            return JsonDocument.Parse(Encoding.UTF8.GetBytes(valid));
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Copies a part of a document from <see cref="Open"/>.</summary>
    internal static JsonNode? ToNode(JsonElement element) => JsonInput.ToNode(element, ToScalar);

    /// <inheritdoc cref="Parse(string)"/>
    public static JsonObject? Parse(JsonElement element) =>
        Parse(Encoding.UTF8.GetString(JsonMarshal.GetRawUtf8Value(element)));

    /// <summary>Returns the merge patch that turns <paramref name="before"/> into <paramref name="after"/>.</summary>
    public static JsonObject CreatePatch(JsonObject before, JsonObject after)
    {
        var patch = new JsonObject();
        foreach (var (name, _) in before.Where(pair => !after.ContainsKey(pair.Key)))
        {
            patch[name] = null;
        }

        foreach (var (name, value) in after)
        {
            var existed = before.TryGetPropertyValue(name, out var old);
            if (value is JsonObject section && old is JsonObject oldSection)
            {
                if (CreatePatch(oldSection, section) is { Count: > 0 } inner)
                {
                    patch[name] = inner;
                }
            }
            else if (!existed || old?.GetValueKind() != value?.GetValueKind() || !TextualForm.AreEqual(old, value))
            {
                patch[name] = value?.DeepClone();
            }
        }

        return patch;
    }

    private static JsonValue? ToScalar(JsonElement element) =>
        element.ValueKind == JsonValueKind.Number && IsOutOfRange(element.GetRawText())
            ? JsonValue.Create(element.GetRawText())
            : JsonValue.Create(element.Clone());

    // An exponent of four or more digits also counts as out of range, because JsonNode.DeepEquals throws on an exponent
    // that does not fit an int, even if the number is zero.
    private static bool IsOutOfRange(string number) =>
        LongExponentRegex().IsMatch(number) || !double.IsFinite(double.Parse(number, CultureInfo.InvariantCulture));

    [GeneratedRegex(
        @"\\u[dD][89abAB][0-9a-fA-F]{2}\\u[dD][c-fC-F][0-9a-fA-F]{2}|(?<lone>\\u[dD][89a-fA-F][0-9a-fA-F]{2})|\\."
    )]
    private static partial Regex EscapeRegex();

    [GeneratedRegex("[eE][-+]?[0-9]{4}")]
    private static partial Regex LongExponentRegex();
}
