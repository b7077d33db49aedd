using System.Text.Json.Nodes;

namespace HaAgent.Configuration.Yaml;

/// <summary>A value that has been read, and its place in the document.</summary>
internal readonly record struct YamlNode(JsonNode? Value, YamlPlace Place);
