using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace HaAgent.Configuration.Yaml;

/// <summary>Builds the JSON tree of one YAML document in a single pass over the parser's events.</summary>
internal sealed class YamlReader(Parser events, YamlMistakes mistakes, Yaml11.ReplacedSection? onReplacedSection)
{
    private readonly Dictionary<AnchorName, YamlNode> _anchors = [];

    /// <summary>The keys and indexes from the root to the node that is being read.</summary>
    private readonly List<string> _path = [];

    /// <summary>The anchors whose nodes are still being read. An alias to one of them would be recursive.</summary>
    private readonly HashSet<AnchorName> _openAnchors = [];
    private int _nodeCount;
    private long _characterCount;

    public YamlNode ReadDocument()
    {
        events.Consume<StreamStart>();
        if (events.Accept<StreamEnd>(out _))
        {
            return new(null, new(1));
        }

        events.Consume<DocumentStart>();
        var node = ReadNode(depth: 0);
        events.Consume<DocumentEnd>();
        if (!events.Accept<StreamEnd>(out _))
        {
            var position = events.Current!;
            throw new SemanticErrorException(
                position.Start,
                position.End,
                "expected a single document, but found another one."
            );
        }

        return node;
    }

    private YamlNode ReadNode(int depth)
    {
        if (events.TryConsume<AnchorAlias>(out var alias))
        {
            return ResolveAlias(alias, depth);
        }

        if (!events.Accept<NodeEvent>(out var start))
        {
            throw new SemanticErrorException(events.Current!.Start, events.Current.End, "expected a value.");
        }

        CheckDepth(depth, start);
        var anchor = start.Anchor;
        if (!anchor.IsEmpty)
        {
            _anchors.Remove(anchor);
            _openAnchors.Add(anchor);
        }

        var read = ReadContent(start, depth);
        AddToTotals(1, (start as Scalar)?.Value.Length ?? 0, start);
        if (!anchor.IsEmpty)
        {
            _openAnchors.Remove(anchor);
            // Store the node without copying it: nodes are never modified, and each alias gets its own copy.
            _anchors[anchor] = read;
        }

        return read;
    }

    private YamlNode ReadContent(NodeEvent start, int depth)
    {
        if (events.TryConsume<Scalar>(out var scalar))
        {
            return ReadScalar(scalar);
        }

        if (events.TryConsume<SequenceStart>(out var sequence))
        {
            YamlTags.RequireKnown(
                sequence,
                "tag:yaml.org,2002:seq",
                "tag:yaml.org,2002:omap",
                "tag:yaml.org,2002:pairs"
            );
            return ReadSequence(start.Start.Line, depth);
        }

        if (events.TryConsume<MappingStart>(out var mapping))
        {
            YamlTags.RequireKnown(mapping, "tag:yaml.org,2002:map", "tag:yaml.org,2002:set");
            return ReadMapping(start.Start.Line, depth);
        }

        throw new SemanticErrorException(start.Start, start.End, "expected a value.");
    }

    private YamlNode ReadScalar(Scalar scalar)
    {
        var (value, kind) = YamlScalars.Read(scalar);
        var plainText = scalar is { Tag.IsEmpty: true, Style: ScalarStyle.Plain } ? scalar.Value : null;
        if (plainText is not null)
        {
            mistakes.CheckPlainScalar(plainText, scalar.Start.Line);
        }

        return new(value, new(scalar.Start.Line) { Kind = kind, PlainText = plainText });
    }

    private YamlNode ReadSequence(long line, int depth)
    {
        var array = new JsonArray();
        var places = new Dictionary<string, YamlPlace>();
        while (!events.TryConsume<SequenceEnd>(out _))
        {
            var index = array.Count.ToString(CultureInfo.InvariantCulture);
            var item = ReadChild(index, depth);
            array.Add(item.Value);
            places[index] = item.Place;
        }

        return new(array, new(line) { Children = places });
    }

    private YamlNode ReadChild(string key, int parentDepth)
    {
        _path.Add(key);
        var child = ReadNode(parentDepth + 1);
        _path.RemoveAt(_path.Count - 1);
        return child;
    }

    private YamlNode ReadMapping(long line, int depth)
    {
        var merged = new List<(string Key, YamlNode Node)>();
        var explicitPairs = new List<(string Key, YamlNode Node)>();
        var latest = new Dictionary<string, YamlNode>();
        while (!events.TryConsume<MappingEnd>(out _))
        {
            var position = PeekEvent();
            var keyNode = ReadNode(depth + 1);
            var key = YamlScalars.FormatKey(keyNode.Value);
            var node = ReadChild(key, depth);
            if (keyNode.Place.Kind == YamlScalarKind.Merge)
            {
                merged.AddRange(GetMergePairs(node, position));
                continue;
            }

            if (keyNode.Place.Kind == YamlScalarKind.NotScalar)
            {
                throw new SemanticErrorException(position.Start, position.End, "a list or a map cannot be a key.");
            }

            node = node with { Place = node.Place with { Line = position.Start.Line } };
            if (latest.TryGetValue(key, out var earlier))
            {
                mistakes.CheckRepeatedKey(_path.Append(key), earlier, node);
            }

            latest[key] = node;
            explicitPairs.Add((key, node));
        }

        // Merged pairs come first, so that the map's explicit keys override them.
        return CreateMap(merged.Concat(explicitPairs), line, depth);
    }

    private YamlNode CreateMap(IEnumerable<(string Key, YamlNode Node)> pairs, long line, int depth)
    {
        var map = new JsonObject();
        var places = new Dictionary<string, YamlPlace>();
        foreach (var (key, (value, place)) in pairs)
        {
            if (depth == 0 && map.TryGetPropertyValue(key, out var earlier))
            {
                onReplacedSection?.Invoke(key, earlier, value, place.Line);
            }

            map[key] = value?.Parent is null ? value : value.DeepClone();
            places[key] = place;
        }

        return new(map, new(line) { Children = places });
    }

    /// <summary>
    /// Returns the pairs of a <c>&lt;&lt;</c> merge key. Its value is a map, or a list of maps in which earlier maps
    /// take precedence.
    /// </summary>
    private static IEnumerable<(string Key, YamlNode Node)> GetMergePairs(YamlNode node, ParsingEvent position) =>
        node.Value switch
        {
            JsonObject map => map.Select(pair => (pair.Key, new YamlNode(pair.Value, node.Place.Children![pair.Key]))),
            JsonArray maps when maps.All(item => item is JsonObject) => maps.Select(
                    (item, index) =>
                        new YamlNode(item, node.Place.Children![index.ToString(CultureInfo.InvariantCulture)])
                )
                .Reverse()
                .SelectMany(item => GetMergePairs(item, position)),
            _ => throw new SemanticErrorException(position.Start, position.End, "'<<' takes a map or a list of maps."),
        };

    private YamlNode ResolveAlias(AnchorAlias alias, int depth)
    {
        if (_openAnchors.Contains(alias.Value))
        {
            throw new SemanticErrorException(
                alias.Start,
                alias.End,
                $"alias '*{alias.Value}' is used inside its own anchor."
            );
        }

        if (!_anchors.TryGetValue(alias.Value, out var found))
        {
            // Do not print the alias name, because the "alias" is often an unquoted password that begins with *.
            throw new SemanticErrorException(
                alias.Start,
                alias.End,
                "found undefined alias. Put a value that begins with * in quotes."
            );
        }

        CountAliasCopy(found.Value, depth, alias);
        return found with { Value = found.Value?.DeepClone() };
    }

    private ParsingEvent PeekEvent()
    {
        events.Accept<ParsingEvent>(out var next);
        return next!;
    }

    private static void CheckDepth(int depth, ParsingEvent position)
    {
        if (depth > Yaml11.MaxDepth)
        {
            throw new SemanticErrorException(
                position.Start,
                position.End,
                $"nested deeper than {Yaml11.MaxDepth} levels."
            );
        }
    }

    private void AddToTotals(int nodes, int characters, ParsingEvent position)
    {
        _characterCount += characters;
        if (_characterCount > Yaml11.MaxCharacters)
        {
            throw new SemanticErrorException(position.Start, position.End, "the document has more than 16 MB of text.");
        }

        _nodeCount += nodes;
        if (_nodeCount > Yaml11.MaxNodes)
        {
            throw new SemanticErrorException(
                position.Start,
                position.End,
                $"the document has more than {Yaml11.MaxNodes} values."
            );
        }
    }

    /// <summary>Applies the size limits to an alias as if its content were written out in its place.</summary>
    private void CountAliasCopy(JsonNode? node, int depth, AnchorAlias alias)
    {
        CheckDepth(depth, alias);
        AddToTotals(1, ValueParsers.GetText(node)?.Length ?? 0, alias);
        foreach (var item in node as JsonArray ?? [])
        {
            CountAliasCopy(item, depth + 1, alias);
        }

        foreach (var (key, value) in node as JsonObject ?? [])
        {
            AddToTotals(0, key.Length, alias);
            CountAliasCopy(value, depth + 1, alias);
        }
    }
}
