using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings.Dynamic;

/// <summary>Limits the size of the dynamic configuration.</summary>
/// <remarks>
/// The agent applies the configuration on the thread that renews the lease. Other programs can store a document of any
/// size, so the agent bounds what it reads. It cannot ignore such a document, because a pause must still take effect.
/// </remarks>
public static class ConfigSize
{
    /// <summary>The size to which a change may enlarge the configuration.</summary>
    public static readonly DocumentSize WriteLimit = new(768 << 10, 20_000);

    /// <summary>The size that an agent reads. It leaves room for small changes at <see cref="WriteLimit"/>.</summary>
    public static readonly DocumentSize ReadLimit = new(1 << 20, 25_000);

    /// <summary>The growth that is always allowed, so that a pause or a correction works at any size.</summary>
    private static readonly DocumentSize SmallChange = new(1 << 10, 50);

    private const string Omitted = "(omitted, because it is too large)";

    /// <summary>Returns why a change is refused, or null if the size of its result is acceptable.</summary>
    public static string? FindRefusal(JsonObject before, JsonObject after)
    {
        var size = Measure(after);
        return size.DescribeExcess(WriteLimit) is { } excess && size.Subtract(Measure(before)).Exceeds(SmallChange)
            ? $"The dynamic configuration would have {excess}. Remove the keys that are not settings, and keep long lists such as pg_hba in the members' files."
            : null;
    }

    /// <summary>
    /// Returns a document that is within <see cref="ReadLimit"/> unchanged. In a larger one, the largest settings are
    /// replaced with a placeholder, which <see cref="CheckedConfig"/> reports as an invalid value.
    /// </summary>
    /// <returns>JSON text; empty if a larger text is not a JSON object.</returns>
    internal static string Reduce(string json)
    {
        if (!DocumentSize.Of(json).Exceeds(ReadLimit))
        {
            return json;
        }

        // A JsonDocument is only an index of the text, and costs a small fraction of a tree of nodes.
        using var document = DynamicDocument.Open(json);
        return document?.RootElement is { ValueKind: JsonValueKind.Object } root ? JsonText.Compact(Reduce(root)) : "";
    }

    /// <summary>Returns whether the value stands for a setting that was too large to read.</summary>
    internal static bool IsOmitted(JsonNode? value) => ValueParsers.GetText(value) == Omitted;

    private static DocumentSize Measure(JsonObject document) => DocumentSize.Of(JsonText.Compact(document));

    private static JsonObject Reduce(JsonElement root)
    {
        var reduced = new JsonObject();
        var remaining = ReadLimit;
        foreach (var part in Split(root, reduced).OrderBy(part => part.Size.Bytes))
        {
            if (!part.Size.Exceeds(remaining))
            {
                remaining = remaining.Subtract(part.Size);
                part.Section[part.Name] = DynamicDocument.ToNode(part.Value);
            }
        }

        return reduced;
    }

    /// <summary>
    /// Lists the top-level values and those in sections, and gives each a placeholder in <paramref name="reduced"/>.
    /// </summary>
    private static List<Part> Split(JsonElement root, JsonObject reduced)
    {
        var parts = new List<Part>();
        var keepsUnknownKeys = root.GetPropertyCount() <= ConfigChecker.MaxKeys;
        var fields = root.EnumerateObject()
            .Where(field => keepsUnknownKeys || ClusterSchema.Dynamic.FindChild(field.Name) is not null);
        foreach (var (name, value) in WithoutRepetitions(fields))
        {
            var isSection =
                ClusterSchema.Dynamic.FindChild(name) is { HasChildren: true }
                && value.ValueKind == JsonValueKind.Object
                && value.GetPropertyCount() <= ConfigChecker.MaxKeys;
            if (!isSection)
            {
                Add(reduced, name, value);
                continue;
            }

            var section = new JsonObject();
            reduced[name] = section;
            foreach (var (key, inner) in WithoutRepetitions(value.EnumerateObject()))
            {
                Add(section, key, inner);
            }
        }

        return parts;

        void Add(JsonObject section, string name, JsonElement value)
        {
            section[name] = Omitted;
            parts.Add(new(section, name, value, DocumentSize.Of(JsonMarshal.GetRawUtf8Value(value))));
        }
    }

    /// <summary>The last occurrence of a key wins, as in <see cref="DynamicDocument"/>.</summary>
    private static IEnumerable<(string Name, JsonElement Value)> WithoutRepetitions(IEnumerable<JsonProperty> fields) =>
        fields.GroupBy(field => field.Name, (name, occurrences) => (name, occurrences.Last().Value));

    private sealed record Part(JsonObject Section, string Name, JsonElement Value, DocumentSize Size);
}
