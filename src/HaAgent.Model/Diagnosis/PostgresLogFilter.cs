using System.Text.RegularExpressions;

namespace HaAgent.Model.Diagnosis;

/// <summary>Reduces PostgreSQL's log to the text that is known to be the server's own.</summary>
/// <remarks>
/// An application can write any text at almost any level with <c>RAISE</c>, and its names can be in the line's prefix.
/// So each line is built again from its time, its process ID, its level and a <see cref="KnownServerMessages"/> text.
/// </remarks>
internal static partial class PostgresLogFilter
{
    /// <summary>Returns one line for each message of a log in the format stderr, csvlog or jsonlog.</summary>
    public static string RemoveUserData(string log) =>
        string.Concat(
            from line in log.Split('\n')
            let message = Message().Match(line)
            where message.Groups["level"].Value is "LOG" or "WARNING" or "ERROR" or "FATAL" or "PANIC"
            select Format(line[..message.Groups["level"].Index], message) + "\n"
        );

    /// <summary>Filters the rest of one of the agent's messages, from where it begins to quote the server.</summary>
    public static string RemoveQuotedUserData(string text) =>
        QuotationStart().Match(text) is { Success: true } start
            ? text[..start.Index] + RemoveUserData(text[start.Index..]).TrimEnd()
            : text;

    private static string Format(string prefix, Match message)
    {
        var escaped = message.Groups["quoted"].Value;
        var quoted = escaped
            .Replace("\\\"", "\"", StringComparison.Ordinal)
            .Replace("\"\"", "\"", StringComparison.Ordinal);
        var processId = ProcessId().Match(prefix);
        string[] fields =
        [
            Time().Match(prefix).Value,
            processId.Success ? $"[{processId.Groups["id"]}]" : "",
            $"{message.Groups["level"]}:  {KnownServerMessages.KeepKnownText(message.Groups["plain"] + quoted)}",
        ];
        return string.Join(' ', fields.Where(field => field.Length > 0));
    }

    /// <summary>Matches the first label of a line. A line that begins with a tab continues a message.</summary>
    [GeneratedRegex(
        """
            \A(?!\t).{0,1000}?(
                \b(?<level>[A-Z]{3,9}[0-9]?):\s\s([0-9A-Z]{5}:\s)?(?<plain>.*)
                | ,(?<level>[A-Z]{3,7}[0-9]?),[0-9A-Z]{5},"(?<quoted>([^"]|"")*)
                | "error_severity":"(?<level>\w+)",("state_code":"\w+",)?"message":"(?<quoted>([^"\\]|\\.)*)
            )
            """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture
    )]
    private static partial Regex Message();

    [GeneratedRegex(
        @"[0-9]{4}(-[0-9]{2}){2} [0-9]{2}(:[0-9]{2}){2}(\.[0-9]{3})? ([A-Z]{3,5}|[-+][0-9]{2,4})\b",
        RegexOptions.ExplicitCapture
    )]
    private static partial Regex Time();

    [GeneratedRegex("""\[(?<id>[0-9]{1,7})]|"pid":(?<id>[0-9]{1,7}),|[",],(?<id>[0-9]{1,7}),[",]""")]
    private static partial Regex ProcessId();

    /// <summary>
    /// Matches the end of the phrases with which the agent introduces the server's log, and the start of a message
    /// that a program has relayed.
    /// </summary>
    [GeneratedRegex(
        @"(?<=the server exited (immediately|during startup): |\. From [^\n]{1,4096}:\n)|\b(LOG|INFO|NOTICE|WARNING|ERROR|FATAL|PANIC|DETAIL|HINT|QUERY|CONTEXT|STATEMENT):  ",
        RegexOptions.ExplicitCapture
    )]
    private static partial Regex QuotationStart();
}
