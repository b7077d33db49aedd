using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace HaAgent.Core.Settings;

/// <summary>A program of the operator that fills a data directory: its words, and the settings of its section as options.</summary>
/// <param name="Command">Program and first arguments; never empty.</param>
/// <param name="Options">The section's own keys as <c>--key=value</c>.</param>
public sealed record OperatorsProgram(ImmutableArray<string> Command, ImmutableArray<string> Options)
{
    /// <param name="section">Where the command stands, with the options beside it.</param>
    /// <param name="otherwise">The command when the section names none.</param>
    /// <param name="own">Keys that are the agent's to read, and no options.</param>
    /// <param name="path">Of the section, for a complaint.</param>
    /// <exception cref="ConfigurationException">The command cannot be split into words.</exception>
    internal static OperatorsProgram Read(
        JsonObject? section,
        string otherwise,
        IReadOnlyCollection<string> own,
        string path
    )
    {
        var text = Truthy.Is(section?["command"]) ? ValueParsers.Text(section!["command"]) ?? "" : otherwise;
        try
        {
            return ShellWords.Split(text) is [{ Length: > 0 }, ..] words
                ? new(
                    [.. words],
                    [
                        .. (section ?? [])
                            .Where(pair => pair.Key != "command" && !own.Contains(pair.Key))
                            .Select(pair => $"--{pair.Key}={Value(pair.Value)}"),
                    ]
                )
                : throw new FormatException("the program has no name");
        }
        catch (FormatException e)
        {
            // The command itself may hold a secret.
            throw new ConfigurationException(
                path + ".command",
                "(a command)",
                $"cannot be split into words: {e.Message}."
            );
        }
    }

    /// <summary>As Patroni writes a value of YAML, because the programs were written for it.</summary>
    private static string Value(JsonNode? node) =>
        node?.GetValueKind() switch
        {
            null => "None",
            JsonValueKind.True => "True",
            JsonValueKind.False => "False",
            _ => ValueParsers.Text(node) ?? node.ToJsonString(),
        };
}
