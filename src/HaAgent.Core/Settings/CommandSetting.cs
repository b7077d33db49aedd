using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace HaAgent.Core.Settings;

/// <summary>A dynamic setting that lets its author run code on the members.</summary>
/// <param name="Path">The keys from the root of the document to the setting.</param>
/// <param name="Value">The value, which may contain secrets.</param>
public sealed record CommandSetting(ImmutableArray<string> Path, JsonNode Value)
{
    private const int LongestKey = 80;
    private const int MostNames = 20;

    /// <summary>
    /// Whether this is the address of a standby cluster's source. The address runs no code, but that server receives
    /// the replication and rewind passwords and supplies the data directory.
    /// </summary>
    public bool IsSourceAddress => Path is ["standby_cluster", "host" or "port"];

    /// <summary>Whether the document has the same value at the same path.</summary>
    public bool IsIn(JsonObject? document) => JsonNode.DeepEquals(SectionIn(document)?[Path[^1]], Value);

    /// <summary>The dotted path, on one line and safe to log. The value is never shown.</summary>
    public override string ToString() => Name(Path);

    /// <summary>Formats the paths of up to 20 settings as a comma-separated list.</summary>
    public static string Names(IEnumerable<CommandSetting> settings)
    {
        var names = settings.Select(setting => setting.ToString()).Distinct().Take(MostNames + 1).ToList();
        return string.Join(", ", names.Count > MostNames ? [.. names[..MostNames], "..."] : names);
    }

    internal static string Name(ImmutableArray<string> path) =>
        string.Join('.', path.Select(key => JsonText.Quote(key[..Math.Min(key.Length, LongestKey)])[1..^1]));

    internal JsonObject? SectionIn(JsonObject? document) =>
        Path[..^1].Aggregate(document, (section, key) => section?[key] as JsonObject);
}
