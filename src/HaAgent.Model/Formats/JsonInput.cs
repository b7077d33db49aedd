using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;

namespace HaAgent.Model.Formats;

/// <summary>Parses JSON that comes from outside the process: DCS records, REST bodies, peer responses, files.</summary>
/// <remarks>
/// System.Text.Json decodes strings and property names lazily, so a document that was parsed successfully can still
/// throw when it is read or serialized. A document that this class accepts cannot throw later: all of its text is valid
/// Unicode without NUL, all numbers are finite, and the nesting is shallow enough for the document to be embedded in
/// another one.
/// </remarks>
public static class JsonInput
{
    /// <summary>The deepest nesting of objects and arrays that is accepted.</summary>
    public const int MaxDepth = 32;

    private static readonly JsonDocumentOptions Options = new() { MaxDepth = MaxDepth };

    /// <summary>Parses and validates a document. Never throws.</summary>
    /// <param name="problem">
    /// On failure, a phrase such as <c>tags.a holds a NUL character</c>. It is printable and never quotes a value.
    /// </param>
    /// <param name="allowDuplicates">
    /// Whether an object may repeat a key. The last occurrence wins, as in Patroni.
    /// </param>
    public static bool TryParse(
        ReadOnlySpan<byte> utf8,
        out JsonElement root,
        [NotNullWhen(false)] out string? problem,
        bool allowDuplicates = false
    )
    {
        root = default;
        if (!Utf8.IsValid(utf8))
        {
            problem = "the text is not valid UTF-8";
            return false;
        }

        try
        {
            var parsed = JsonElement.Parse(utf8, Options);
            problem = FindProblem(parsed, path: "", allowDuplicates);
            root = problem is null ? parsed : default;
        }
        catch (JsonException)
        {
            problem = $"the text is not valid JSON, or is nested more than {MaxDepth} levels deep";
        }

        return problem is null;
    }

    /// <inheritdoc cref="TryParse(ReadOnlySpan{byte}, out JsonElement, out string?, bool)"/>
    public static bool TryParse(
        string text,
        out JsonElement root,
        [NotNullWhen(false)] out string? problem,
        bool allowDuplicates = false
    )
    {
        try
        {
            return TryParse(StrictUtf8.Encoding.GetBytes(text), out root, out problem, allowDuplicates);
        }
        catch (EncoderFallbackException)
        {
            root = default;
            problem = "the text holds an unpaired surrogate";
            return false;
        }
    }

    /// <summary>Parses a document for <see cref="JsonFields"/>. The last of repeated keys wins.</summary>
    /// <returns>An undefined element, which has no fields, if the text is null or invalid.</returns>
    public static JsonElement Parse(string? text) =>
        text is not null && TryParse(text, out var root, out _, allowDuplicates: true) ? root : default;

    /// <summary>Parses a record that has a generated serializer. Its strings may contain NUL. Never throws.</summary>
    /// <returns>Null if the text is invalid, has another shape, or contains an array with a null item.</returns>
    public static T? Deserialize<T>(string json, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            return HasNullItem(document.RootElement) ? null : document.Deserialize(type);
        }
        catch (Exception e)
            when (e is JsonException or ArgumentException or InvalidOperationException or NotSupportedException)
        {
            return null;
        }
    }

    /// <summary>Returns a mutable copy of part of a validated document. Numbers keep their original text.</summary>
    public static JsonNode? ToNode(JsonElement element) =>
        element.ValueKind == JsonValueKind.Undefined
            ? null
            : ToNode(element, static scalar => JsonValue.Create(scalar));

    /// <summary>Returns a mutable copy of an element.</summary>
    /// <param name="convert">Creates the node for a scalar.</param>
    internal static JsonNode? ToNode(JsonElement element, Func<JsonElement, JsonNode?> convert)
    {
        if (element.ValueKind == JsonValueKind.Array)
        {
            return new JsonArray([.. element.EnumerateArray().Select(item => ToNode(item, convert))]);
        }

        if (element.ValueKind != JsonValueKind.Object)
        {
            return convert(element);
        }

        var members = new JsonObject();
        foreach (var member in element.EnumerateObject())
        {
            members[member.Name] = ToNode(member.Value, convert);
        }

        return members;
    }

    private static string? FindProblem(JsonElement element, string path, bool allowDuplicates)
    {
        try
        {
            return element.ValueKind switch
            {
                JsonValueKind.Object => FindProblemInObject(element, path, allowDuplicates),
                JsonValueKind.Array => element
                    .EnumerateArray()
                    .Select(item => FindProblem(item, path, allowDuplicates))
                    .FirstOrDefault(problem => problem is not null),
                JsonValueKind.String when HasNul(element.GetString()) => $"{Describe(path)} holds a NUL character",
                JsonValueKind.Number when !IsFinite(element) => $"{Describe(path)} holds a number that is too large",
                _ => null,
            };
        }
        catch (InvalidOperationException)
        {
            // System.Text.Json throws this exception when it decodes an escaped unpaired surrogate. The library offers
            // no way to detect one without decoding.
            return $"{Describe(path)} holds an unpaired surrogate";
        }
    }

    private static string? FindProblemInObject(JsonElement members, string path, bool allowDuplicates)
    {
        var names = allowDuplicates ? null : new HashSet<string>(StringComparer.Ordinal);
        foreach (var member in members.EnumerateObject())
        {
            var name = member.Name;
            if (HasNul(name))
            {
                return $"{Describe(path)} has a key with a NUL character";
            }

            // Messages show only the beginning of a path, so stop extending a long path. Copying a long path for every
            // property would take quadratic time.
            var memberPath = path.Length > PrintableText.ExcerptLength ? path : Join(path, name);
            if (names is not null && !names.Add(name))
            {
                return $"{Describe(memberPath)} is given twice";
            }

            if (FindProblem(member.Value, memberPath, allowDuplicates) is { } problem)
            {
                return problem;
            }
        }

        return null;
    }

    private static bool HasNul(string? text) => text.AsSpan().Contains('\0');

    private static bool IsFinite(JsonElement number) => number.TryGetDouble(out var value) && double.IsFinite(value);

    private static string Join(string path, string name) => path.Length == 0 ? name : $"{path}.{name}";

    private static string Describe(string path) => path.Length == 0 ? "the document" : PrintableText.Excerpt(path);

    /// <remarks>The serializer does not enforce the nullable annotations of array items.</remarks>
    private static bool HasNullItem(JsonElement element) =>
        element.GetItems().Any(item => item.ValueKind == JsonValueKind.Null || HasNullItem(item))
        || element.GetFields().Any(field => HasNullItem(field.Value));
}
