namespace HaAgent;

/// <summary>The parsed command line of <c>haagent</c>. Options may appear in any order.</summary>
/// <param name="ConfigPath">The configuration to read or, when one is generated, the file to write.</param>
/// <param name="Dsn">The libpq connection string of the server that <c>--generate-config</c> describes.</param>
internal sealed record CommandLine(
    string? ConfigPath,
    CommandLine.Mode Action,
    bool IgnoreListenPort,
    bool Print,
    string? Dsn = null
)
{
    public const string Usage = """
        usage: haagent [CONFIG] [--version] [--help]
               haagent --validate-config [-i|--ignore-listen-port] [-p|--print] [CONFIG]
               haagent --generate-sample-config [FILE]
               haagent --generate-config [--dsn DSN] [FILE]
        """;

    public enum Mode
    {
        Run,
        Version,
        Help,
        Validate,
        GenerateSample,
        Generate,
    }

    /// <summary>Parses the arguments.</summary>
    /// <returns>Null if the arguments are invalid; <paramref name="error"/> then has the message.</returns>
    public static CommandLine? Parse(IReadOnlyList<string> words, out string error)
    {
        var line = new CommandLine(ConfigPath: null, Mode.Run, IgnoreListenPort: false, Print: false);
        error = "";
        for (var i = 0; i < words.Count; i++)
        {
            var word = words[i];
            switch (word)
            {
                case "--version":
                    line = line with { Action = Mode.Version };
                    break;
                case "-h" or "--help":
                    line = line with { Action = Mode.Help };
                    break;
                case "--validate-config" or "--generate-config" or "--generate-sample-config":
                    var mode = word switch
                    {
                        "--validate-config" => Mode.Validate,
                        "--generate-config" => Mode.Generate,
                        _ => Mode.GenerateSample,
                    };
                    if (line.Action is Mode.Validate or Mode.Generate or Mode.GenerateSample && line.Action != mode)
                    {
                        error =
                            $"argument {word}: only one of --validate-config, --generate-config and --generate-sample-config can be given";
                        return null;
                    }

                    line = line.Action is Mode.Version or Mode.Help ? line : line with { Action = mode };
                    break;
                case "--dsn" when i + 1 == words.Count:
                    error = "argument --dsn: expected one argument";
                    return null;
                case "--dsn":
                    line = line with { Dsn = words[++i] };
                    break;
                case var _ when word.StartsWith("--dsn=", StringComparison.Ordinal):
                    line = line with { Dsn = word["--dsn=".Length..] };
                    break;
                case "-i" or "--ignore-listen-port":
                    line = line with { IgnoreListenPort = true };
                    break;
                case "-p" or "--print":
                    line = line with { Print = true };
                    break;
                case var _ when word.StartsWith('-') || line.ConfigPath is not null:
                    error = $"unrecognized argument: {word}";
                    return null;
                default:
                    line = line with { ConfigPath = word };
                    break;
            }
        }

        return line;
    }
}
