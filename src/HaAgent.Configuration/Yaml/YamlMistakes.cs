using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Yaml;

/// <summary>Collects the <see cref="YamlDocument.Mistakes"/> while a document is read.</summary>
internal sealed class YamlMistakes(string text, string source)
{
    /// <summary>A pasted file can have the same mistake in every line.</summary>
    private const int MaxCount = 10;

    private readonly List<string> _messages = [];

    public IReadOnlyList<string> Messages => _messages;

    private string[] Lines => field ??= text.Split('\n');

    /// <summary>Checks the text of an unquoted scalar that begins in the given line.</summary>
    public void CheckPlainScalar(string plain, long line)
    {
        if (_messages.Count < MaxCount && PastedText.FindCharacter(plain) is { } c)
        {
            // A line that is indented with no-break spaces can continue the scalar of an earlier line.
            var offset = Lines.Skip((int)line - 1).TakeWhile(next => !next.Contains(c, StringComparison.Ordinal));
            Add(line + offset.Count(), $"has {PastedText.Describe(c)}. If it is intended, put the text in quotes.");
        }
    }

    /// <summary>Checks a key that appears a second time in one map.</summary>
    /// <param name="path">The keys from the root to the repeated key.</param>
    public void CheckRepeatedKey(IEnumerable<string> path, YamlNode earlier, YamlNode later)
    {
        if (_messages.Count < MaxCount && FindDiscarded(earlier.Value, earlier.Place, later.Value) is { } lost)
        {
            var key = string.Join('.', path);
            var discarded = lost.Path == "" ? "its value" : ConfigurationException.ToPrintable(key + lost.Path);
            Add(
                later.Place.Line,
                $"{ConfigurationException.ToPrintable(key)} appears a second time, which discards {discarded} in line {lost.Line}. Merge the two, or remove one."
            );
        }
    }

    /// <summary>Returns the first value in <paramref name="earlier"/> that the later node does not repeat.</summary>
    private static (string Path, long Line)? FindDiscarded(JsonNode? earlier, YamlPlace place, JsonNode? later)
    {
        if (earlier is not JsonObject map)
        {
            var isSameFlag = ValueParsers.ParseBool(earlier) is { } flag && flag == ValueParsers.ParseBool(later);
            var isKept =
                earlier is null or JsonArray { Count: 0 } || isSameFlag || TextualForm.AreEqual(earlier, later);
            return isKept ? null : ("", place.Line);
        }

        foreach (var (key, value) in map)
        {
            if (FindDiscarded(value, place.Children![key], (later as JsonObject)?[key]) is { } lost)
            {
                return ($".{key}{lost.Path}", lost.Line);
            }
        }

        return null;
    }

    private void Add(long line, string problem)
    {
        var message = $"{source}, line {line}: {problem}";
        if (!_messages.Contains(message))
        {
            _messages.Add(message);
        }
    }
}
