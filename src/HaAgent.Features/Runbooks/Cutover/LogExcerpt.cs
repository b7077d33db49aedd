using System.Text.RegularExpressions;

namespace HaAgent.Features.Runbooks.Cutover;

/// <summary>Selects the lines of a program's log that explain its failure.</summary>
internal static partial class LogExcerpt
{
    private const int MaxLines = 12;

    /// <summary>Returns the errors with their context, or the last lines if there are no errors.</summary>
    public static string Quote(IEnumerable<string> log)
    {
        var lines = log.Select(line => line.Trim().Replace('\t', ' ')).Where(line => line.Length > 0).ToList();
        var errors = lines.FindAll(Error().IsMatch);
        var relevant = errors.Count > 0 ? errors : lines;
        var text = string.Join('\n', relevant.TakeLast(MaxLines));
        return relevant.Count > MaxLines ? $"(the last {MaxLines} of {relevant.Count} lines)\n{text}" : text;
    }

    [GeneratedRegex(
        @"\b(ERROR|FATAL|PANIC|error|CONTEXT): (?!.*the database system is)|from TOC entry|last completed transaction"
    )]
    private static partial Regex Error();
}
