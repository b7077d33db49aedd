using System.Text.Json;
using System.Text.RegularExpressions;
using HaAgent.Configuration.Yaml;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Local;

/// <summary>Finds the passwords and tokens that YAML does not read as they are written.</summary>
/// <remarks>The text cannot simply be used instead, because an existing cluster has the converted value.</remarks>
internal static partial class UnquotedSecretCheck
{
    /// <summary>Returns one message for each such secret. No message contains the text or the value.</summary>
    public static IEnumerable<string> FindMistakes(SettingSchema schema, ConfigurationSources sources) =>
        from entry in schema.GetEntries(new(sources.Root))
        where entry.Setting.Has(SettingTraits.FromFile) && entry.Key == entry.Setting.Key
        from path in GetWrittenPaths(entry, sources).Where(path => sources.FindPlaces(path).Any()).Take(1)
        let problem = FindProblem(entry, [.. sources.FindPlaces(path)])
        where problem is not null
        select sources.DescribeMistake(path, problem);

    /// <summary>Returns the paths from which the setting can have its value, in the order of precedence.</summary>
    private static IEnumerable<string> GetWrittenPaths(SettingEntry entry, ConfigurationSources sources)
    {
        var synonyms =
            from section in sources.FindPlaces(entry.Parent.Path)
            from key in section.Place.Children?.Keys.AsEnumerable() ?? []
            where entry.Setting.Synonyms.Contains(KeySpelling.Normalize(key))
            select SettingValues.Join(entry.Parent.Path, key);
        return [entry.Path, .. synonyms, .. LegacySettings.GetOldPaths(entry.Path)];
    }

    private static string? FindProblem(SettingEntry entry, List<(YamlDocument Document, YamlPlace Place)> places)
    {
        var (document, place) = places[0];
        if (place.Kind == YamlScalarKind.Null)
        {
            // In a directory, null removes the secret of an earlier file.
            var isMeantAsNull =
                places.Count > 1 || Setting.GetSecretKeys(entry.Key).Any(key => entry.Parent[key] is not null);
            var line = document.Text.Split('\n').ElementAtOrDefault((int)place.Line - 1) ?? "";
            var hasText = place.PlainText is { Length: > 0 } || CommentOrAnchorAsValue().IsMatch(line);
            return hasText && !isMeantAsNull
                ? "without quotes, YAML reads this text as no value at all. Put it in single quotes, or remove the key. An existing cluster was set up without this secret."
                : null;
        }

        // An environment variable may override the value.
        var isInEffect = entry.Value?.GetValueKind() is not (null or JsonValueKind.String);
        var isConverted = place.PlainText is { } text && isInEffect && ValueParsers.GetText(entry.Value) != text;
        var type = place.Kind == YamlScalarKind.Bool ? "a boolean" : "a number";
        return isConverted
            ? $"without quotes, YAML converts this text to {type}, which is spelled differently. Put it in single quotes. An existing cluster uses the converted value, so write that one instead: haagent --validate-config --print shows it."
            : null;
    }

    [GeneratedRegex(@"^[^#]*: +[#&]\S")]
    private static partial Regex CommentOrAnchorAsValue();
}
