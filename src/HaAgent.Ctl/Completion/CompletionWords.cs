using HaAgent.Ctl.CommandLine;

namespace HaAgent.Ctl.Completion;

/// <summary>Helpers shared by the completion script generators.</summary>
internal static class CompletionWords
{
    public static bool IsFile(OptionSpec option) => option.Metavar == "FILE";

    /// <summary>Escapes text for use inside single quotes in a POSIX shell.</summary>
    public static string Quoted(string text) => text.Replace("'", "'\\''", StringComparison.Ordinal);
}
