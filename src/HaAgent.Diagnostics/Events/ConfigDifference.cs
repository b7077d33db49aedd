using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Diagnostics.Events;

/// <summary>Describes a change of the dynamic configuration without revealing secrets.</summary>
internal static class ConfigDifference
{
    private const string PauseKey = "pause";
    private const int MaxValueLength = 120;

    /// <summary>A mapping with a longer path counts as one value, because each of its keys would repeat it.</summary>
    private const int MaxPathLength = 256;

    /// <summary>A pause has its own events, and the other key is an internal record of <c>haagentctl</c>.</summary>
    private static readonly string[] OmittedPaths = [PauseKey, ManagedKeys.Paths.Path];

    public static bool IsPaused(JsonObject document) => ValueParsers.ParseBool(document[PauseKey]) == true;

    /// <summary>Returns text such as <c>ttl changed from 30 to 20</c>; null if no setting differs.</summary>
    public static string? Describe(JsonObject before, JsonObject after)
    {
        // Compare the real values, so that the change of a secret is reported too, but show the masked ones.
        var oldValues = Flatten(before);
        var newValues = Flatten(after);
        var oldShown = Flatten(SecretMask.Apply(before));
        var newShown = Flatten(SecretMask.Apply(after));
        var changes = oldValues
            .Keys.Union(newValues.Keys)
            .Except(OmittedPaths)
            .Where(path => oldValues.GetValueOrDefault(path) != newValues.GetValueOrDefault(path))
            .Order(StringComparer.Ordinal)
            .Select(path => Describe(path, Show(oldShown, path), Show(newShown, path)))
            .ToList();
        return changes.Count == 0 ? null : string.Join(", ", changes);
    }

    private static string Describe(string path, string? before, string? after) =>
        (before, after) switch
        {
            (null, _) => $"{path} set to {after}",
            (_, null) => $"{path} removed (was {before})",
            _ when before == after => $"{path} changed", // The difference is masked or cut off.
            _ => $"{path} changed from {before} to {after}",
        };

    private static string? Show(SortedDictionary<string, string> values, string path) =>
        values.TryGetValue(path, out var value) ? PrintableText.Excerpt(value, MaxValueLength) : null;

    /// <summary>Returns the JSON of each value by its dotted path, in order. A list counts as one value.</summary>
    public static SortedDictionary<string, string> Flatten(JsonObject document)
    {
        var values = new SortedDictionary<string, string>(StringComparer.Ordinal);
        Add(document, prefix: "");
        return values;

        void Add(JsonObject section, string prefix)
        {
            foreach (var (key, value) in section)
            {
                if (value is JsonObject inner && prefix.Length + key.Length <= MaxPathLength)
                {
                    Add(inner, $"{prefix}{key}.");
                }
                else
                {
                    values[prefix + key] = JsonText.Compact(value);
                }
            }
        }
    }
}
