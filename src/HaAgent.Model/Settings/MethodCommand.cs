using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings;

/// <summary>The command of a custom bootstrap or replica creation method.</summary>
/// <param name="Command">The executable and its fixed arguments; never empty.</param>
/// <param name="Options">The other keys of the method's section, as <c>--key=value</c>.</param>
public sealed record MethodCommand(ImmutableArray<string> Command, ImmutableArray<string> Options)
{
    /// <summary>Reads the command and its options.</summary>
    /// <param name="section">The method's section.</param>
    /// <param name="defaultCommand">The command to use if the section has none.</param>
    /// <param name="reservedKeys">The keys that the agent interprets itself and does not pass as options.</param>
    /// <param name="path">The path of the section, for error messages.</param>
    /// <exception cref="ConfigurationException">The command cannot be split into arguments.</exception>
    internal static MethodCommand Read(
        JsonObject? section,
        string defaultCommand,
        IReadOnlyCollection<string> reservedKeys,
        string path
    )
    {
        var text = PythonTruth.IsTruthy(section?["command"])
            ? ValueParsers.GetText(section!["command"]) ?? ""
            : defaultCommand;
        try
        {
            if (ShellArguments.Split(text) is not ([{ Length: > 0 }, ..] and var arguments))
            {
                throw new FormatException("the executable name is empty");
            }

            var options = (section ?? [])
                .Where(pair => pair.Key != "command" && !reservedKeys.Contains(pair.Key))
                .Select(pair => $"--{pair.Key}={FormatValue(pair.Value)}");
            return new MethodCommand([.. arguments], [.. options]);
        }
        catch (FormatException e)
        {
            // Keep the command out of the message, because it may contain a secret.
            throw new ConfigurationException(
                path + ".command",
                "(a command)",
                $"cannot be split into arguments: {e.Message}."
            );
        }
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
