using HaAgent.Ctl.CommandLine;

namespace HaAgent.Ctl.Completion;

/// <summary>Helpers shared by the completion script generators.</summary>
internal static class CompletionSyntax
{
    public static bool TakesFileName(OptionSpec option) => option.Placeholder == "FILE";

    /// <summary>Escapes text for use inside single quotes in a POSIX shell.</summary>
    public static string EscapeSingleQuotes(string text) => text.Replace("'", "'\\''", StringComparison.Ordinal);
}
