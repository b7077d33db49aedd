using System.Text.Json.Nodes;

namespace HaAgent.Configuration.Yaml;

/// <summary>A well-formed YAML document.</summary>
/// <param name="Source">The name of the file or the environment variable.</param>
/// <param name="Root">The root node; null for an empty document and for <c>null</c>.</param>
/// <param name="Mistakes">
/// One message for each place that cannot mean what its author intended: a repeated key that discards a value, or a
/// character from a web page or a word processor. Each message names the source and the line.
/// </param>
public sealed record YamlDocument(string Source, JsonNode? Root, IReadOnlyList<string> Mistakes)
{
    internal YamlPlace Places { get; init; } = new(1);

    internal string Text { get; init; } = "";

    /// <summary>Omits the content, so that no password can appear in a log.</summary>
    public override string ToString() => Source;
}
