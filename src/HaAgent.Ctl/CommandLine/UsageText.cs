namespace HaAgent.Ctl.CommandLine;

/// <summary>Formats usage lines and usage errors.</summary>
internal static class UsageText
{
    public static string FormatUsageLine(string program, CommandSpec? command) =>
        command is null
            ? $"Usage: {program} [OPTIONS] COMMAND [ARGS]..."
            : $"Usage: {program} {command.Name} [OPTIONS]"
                + string.Concat(command.Arguments.Select(argument => " " + argument.Placeholder));

    /// <summary>Formats a usage error for stderr, exactly as <c>patronictl</c> does.</summary>
    public static string FormatError(string program, UsageException error)
    {
        var invocation = error.Command is { } command ? $"{program} {command.Name}" : program;
        var usage = FormatUsageLine(program, error.Command);
        return $"{usage}\nTry '{invocation} --help' for help.\n\nError: {error.Message}\n";
    }
}
