using System.Text.RegularExpressions;

namespace HaAgent.Postgres.Operations;

/// <summary>Selects the lines of a program's log that explain its failure.</summary>
internal static partial class LogExcerpt
{
    private const int MaxErrors = 4;
    private const int MaxLastLines = 10;

    /// <summary>Returns the last lines, and before them the errors, which a long statement may follow.</summary>
    public static string Quote(IEnumerable<string> log)
    {
        var lines = log.Select(line => line.Trim().Replace('\t', ' ')).Where(line => line.Length > 0).ToList();
        var errors = lines.SkipLast(MaxLastLines).Where(line => Error().IsMatch(line)).TakeLast(MaxErrors);
        return string.Join('\n', errors.Concat(lines.TakeLast(MaxLastLines)));
    }

    [GeneratedRegex(@"\b(ERROR|FATAL|PANIC|error): (?!.*the database system is)")]
    private static partial Regex Error();
}
