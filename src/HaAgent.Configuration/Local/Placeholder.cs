using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Local;

/// <summary>
/// The <c>#FIXME</c> marker, which a generated configuration contains wherever the operator must supply a value.
/// </summary>
public static class Placeholder
{
    public const string Text = "#FIXME";

    /// <summary>Returns the paths of the settings whose value is <c>#FIXME</c> or <c>#FIXME:PORT</c>.</summary>
    public static ImmutableArray<string> FindPaths(JsonObject root) =>
        [
            .. from value in new SettingValues(root).GetDescendants()
            where ValueParsers.GetText(value.Content)?.Split(':')[0] == Text
            select value.Path,
        ];

    /// <summary>
    /// Returns an error for each remaining placeholder, so that the publicly known text <c>#FIXME</c> is never used as
    /// a password.
    /// </summary>
    public static IEnumerable<ConfigurationException> GetErrors(JsonObject root) =>
        FindPaths(root)
            .Select(path => new ConfigurationException(
                path,
                Text,
                "is a placeholder from a generated file. Replace it with the real value."
            ));
}
