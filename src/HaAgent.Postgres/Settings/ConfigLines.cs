using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Postgres.Settings;

/// <summary>
/// Reads a YAML setting that contains the lines of a file, either as a list or as one multi-line string.
/// </summary>
internal static class ConfigLines
{
    /// <summary>Returns the non-empty lines, or null if there are none.</summary>
    public static List<string>? Read(JsonNode? node)
    {
        IEnumerable<string?> entries = node is JsonArray list
            ? list.Select(ValueParsers.GetText)
            : [ValueParsers.GetText(node)];
        var lines = entries
            .SelectMany(entry => entry?.Split('\n') ?? [])
            .Select(line => line.TrimEnd('\r'))
            .Where(line => line.Length > 0)
            .ToList();
        return lines.Count == 0 ? null : lines;
    }
}
