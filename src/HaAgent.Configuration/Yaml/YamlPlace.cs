namespace HaAgent.Configuration.Yaml;

/// <summary>Where and how a node is written. The places of a document form a tree beside its JSON tree.</summary>
/// <param name="Line">The line of the node, or of its key if it has one. The first line is 1.</param>
internal sealed record YamlPlace(long Line)
{
    /// <summary>The text of a scalar without quotes or a tag; null for any other node.</summary>
    public string? PlainText { get; init; }

    /// <summary>The type that YAML gives to a scalar.</summary>
    public YamlScalarKind Kind { get; init; }

    /// <summary>The places of a map's values by key, or of a list's items by index; null for a scalar.</summary>
    public Dictionary<string, YamlPlace>? Children { get; init; }

    /// <summary>Returns the place at a dotted path, whose keys may contain dots; null if there is none.</summary>
    public YamlPlace? Find(string path) =>
        Children?.GetValueOrDefault(path)
        ?? Children
            ?.Where(child => path.StartsWith(child.Key + ".", StringComparison.Ordinal))
            .Select(child => child.Value.Find(path[(child.Key.Length + 1)..]))
            .FirstOrDefault(place => place is not null);
}
