using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings;

/// <summary>Finds the passwords that earlier examples contained, such as <c>change-me-superuser</c>.</summary>
public static partial class ExamplePasswords
{
    /// <summary>Returns the paths of the settings that have such a password.</summary>
    /// <param name="root">The local configuration, with the content of its password files.</param>
    public static string[] FindPaths(JsonObject root) =>
        [
            .. from value in new SettingValues(root).GetDescendants()
            where value.Path.EndsWith(".password", StringComparison.Ordinal)
            where Pattern().IsMatch(ValueParsers.GetText(value.Content) ?? "")
            select value.Path,
        ];

    /// <summary>Returns why a cluster may not be created with this configuration, or null.</summary>
    public static string? FindObstacle(JsonObject root) =>
        FindPaths(root) is not [_, ..] paths
            ? null
            : $"{string.Join(", ", paths)}: a new cluster cannot use a password from the examples, because it is public. Set your own on all members, for example from \"openssl rand -hex 16\"";

    [GeneratedRegex("^change[-_]?me([-_]([a-z]+|[0-9]))?$", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Pattern();
}
