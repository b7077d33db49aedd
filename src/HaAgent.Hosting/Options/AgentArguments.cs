using System.Diagnostics;

namespace HaAgent.Hosting.Options;

/// <summary>The parsed command line of <c>haagent</c>. Options may appear in any order.</summary>
/// <param name="ConfigPath">
/// The configuration to read or, for the <c>--generate-*</c> commands, the file to write.
/// </param>
/// <param name="Dsn">The libpq connection string of the server that <c>--generate-config</c> describes.</param>
internal sealed record AgentArguments(
    string? ConfigPath,
    AgentArguments.AgentCommand Command,
    bool IgnoreListenPort,
    bool PrintConfig,
    string? Dsn = null
)
{
    public const string Usage = """
        usage: haagent [CONFIG] [--version] [--help]
               haagent --validate-config [-i|--ignore-listen-port] [-p|--print] [CONFIG]
               haagent --generate-sample-config [FILE]
               haagent --generate-config [--dsn DSN] [FILE]
               haagent --show-tuning [CONFIG]
               haagent --follow-leader [--validate-config] [CONFIG]
               haagent init|join|token|remove-host|leave|renew|rekey [--help] ...
        """;

    /// <summary>Whether to run or validate a follower for PgBouncer instead of an agent.</summary>
    public bool FollowsLeader { get; init; }

    public enum AgentCommand
    {
        Run,
        Version,
        Help,
        Validate,
        GenerateSample,
        Generate,
        ShowTuning,
    }

    /// <summary>Parses the arguments.</summary>
    /// <returns>Null if the arguments are invalid; <paramref name="error"/> then has the message.</returns>
    public static AgentArguments? Parse(IReadOnlyList<string> arguments, out string error)
    {
        var parsed = new AgentArguments(
            ConfigPath: null,
            AgentCommand.Run,
            IgnoreListenPort: false,
            PrintConfig: false
        );
        error = "";
        for (var i = 0; i < arguments.Count; i++)
        {
            var argument = arguments[i];
            switch (argument)
            {
                case "--version":
                    parsed = parsed with { Command = AgentCommand.Version };
                    break;
                case "--show-tuning":
                    parsed = parsed with { Command = AgentCommand.ShowTuning };
                    break;
                case "-h" or "--help":
                    parsed = parsed with { Command = AgentCommand.Help };
                    break;
                case "--validate-config" or "--generate-config" or "--generate-sample-config":
                    if (parsed.WithConfigCommand(argument) is not { } withCommand)
                    {
                        error =
                            $"argument {argument}: only one of --validate-config, --generate-config and --generate-sample-config can be given";
                        return null;
                    }

                    parsed = withCommand;
                    break;
                case "--dsn" when i + 1 == arguments.Count:
                    error = "argument --dsn: expected one argument";
                    return null;
                case "--dsn":
                    parsed = parsed with { Dsn = arguments[++i] };
                    break;
                case var _ when argument.StartsWith("--dsn=", StringComparison.Ordinal):
                    parsed = parsed with { Dsn = argument["--dsn=".Length..] };
                    break;
                case "-i" or "--ignore-listen-port":
                    parsed = parsed with { IgnoreListenPort = true };
                    break;
                case "--follow-leader":
                    parsed = parsed with { FollowsLeader = true };
                    break;
                case "-p" or "--print":
                    parsed = parsed with { PrintConfig = true };
                    break;
                case var _ when argument.StartsWith('-') || parsed.ConfigPath is not null:
                    error = $"unrecognized argument: {argument}";
                    return null;
                default:
                    parsed = parsed with { ConfigPath = argument };
                    break;
            }
        }

        return parsed;
    }

    /// <summary>
    /// Returns a copy with the command that <paramref name="option"/> selects. An earlier <c>--version</c> or
    /// <c>--help</c> takes precedence and is kept.
    /// </summary>
    /// <returns>
    /// The updated arguments, or null if a different configuration command has already been selected.
    /// </returns>
    private AgentArguments? WithConfigCommand(string option)
    {
        var command = option switch
        {
            "--validate-config" => AgentCommand.Validate,
            "--generate-config" => AgentCommand.Generate,
            "--generate-sample-config" => AgentCommand.GenerateSample,
            _ => throw new UnreachableException(),
        };
        if (Command is AgentCommand.Version or AgentCommand.Help)
        {
            return this;
        }

        return Command == AgentCommand.Run || Command == command ? this with { Command = command } : null;
    }
}
