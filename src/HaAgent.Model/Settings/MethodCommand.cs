using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Model.Settings;

/// <summary>The command of a custom bootstrap or replica creation method.</summary>
/// <param name="Command">The executable and its fixed arguments; never empty.</param>
/// <param name="Options">The other keys of the method's section, as <c>--key=value</c>.</param>
public sealed record MethodCommand(ImmutableArray<string> Command, ImmutableArray<string> Options)
{
    /// <summary>The type of a method's flags, which Patroni reads by Python's truth test.</summary>
    internal static readonly SettingType<bool> MethodFlag = Anything.Named("a boolean").Select(PythonTruth.IsTruthy);

    /// <summary>Combines a command with the options in the method's section.</summary>
    /// <param name="reservedKeys">The keys that the agent interprets itself and does not pass as options.</param>
    internal static MethodCommand Create(string[] command, SettingValues section, IEnumerable<string> reservedKeys)
    {
        var keys = section.Keys.Except(["command", .. reservedKeys]);
        return new([.. command], [.. keys.Select(key => $"--{key}={FormatValue(section[key])}")]);
    }

    /// <summary>
    /// Formats a value. Null and booleans use Python notation, which scripts written for Patroni expect.
    /// </summary>
    private static string FormatValue(JsonNode? node) =>
        node?.GetValueKind() switch
        {
            null => "None",
            JsonValueKind.True => "True",
            JsonValueKind.False => "False",
            _ => ValueParsers.GetText(node) ?? node.ToJsonString(),
        };
}
