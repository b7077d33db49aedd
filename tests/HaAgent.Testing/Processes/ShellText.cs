namespace HaAgent.Testing.Processes;

/// <summary>Quoting for the shell scripts and command settings that tests generate.</summary>
public static class ShellText
{
    /// <summary>Quotes an argument for a POSIX shell, unless no character in it needs quoting.</summary>
    public static string Quote(string argument)
    {
        ArgumentNullException.ThrowIfNull(argument);
        if (argument.Length > 0 && argument.All(IsSafe))
        {
            return argument;
        }

        return $"'{argument.Replace("'", @"'\''", StringComparison.Ordinal)}'";
    }

    private static bool IsSafe(char c) =>
        char.IsAsciiLetterOrDigit(c) || "_@%+=:,./-".Contains(c, StringComparison.Ordinal);
}
