using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings.Dynamic;

/// <summary>
/// A dynamic setting through which anyone who can edit the configuration could run code on the members.
/// </summary>
/// <param name="Path">The keys from the root of the document to the setting.</param>
/// <param name="Value">The value, which may contain secrets.</param>
public sealed record CommandSetting(ImmutableArray<string> Path, JsonNode Value)
{
    private const int MaxKeyLength = 80;
    private const int MaxPaths = 20;

    /// <summary>
    /// Whether the setting is the address of a standby cluster's source server. The address itself runs no code, but
    /// the source server receives the replication and rewind passwords and supplies the data directory.
    /// </summary>
    public bool IsSourceAddress => Path is ["standby_cluster", "host" or "port"];

    /// <summary>Whether the document has the same value at the same path.</summary>
    public bool IsIn(JsonObject? document) => JsonNode.DeepEquals(FindSection(document)?[Path[^1]], Value);

    /// <summary>Returns the dotted path, on one line and safe to log. The value is never included.</summary>
    public override string ToString() => FormatPath(Path);

    /// <summary>Formats the settings' paths as a comma-separated list, which is truncated after 20 paths.</summary>
    public static string FormatPaths(IEnumerable<CommandSetting> settings)
    {
        var paths = settings.Select(setting => setting.ToString()).Distinct().Take(MaxPaths + 1).ToList();
        return string.Join(", ", paths.Count > MaxPaths ? [.. paths[..MaxPaths], "..."] : paths);
    }

    internal static string FormatPath(ImmutableArray<string> path) =>
        string.Join('.', path.Select(key => PrintableText.AsciiExcerpt(key, MaxKeyLength)));

    internal JsonObject? FindSection(JsonObject? document) =>
        Path[..^1].Aggregate(document, (section, key) => section?[key] as JsonObject);
}
