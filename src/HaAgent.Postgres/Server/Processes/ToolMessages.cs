using System.Text.RegularExpressions;
using HaAgent.Platform.Processes;

namespace HaAgent.Postgres.Server.Processes;

/// <summary>
/// Extracts the facts that PostgreSQL's programs report only in their messages. The programs must run in the C locale.
/// </summary>
internal static partial class ToolMessages
{
    /// <summary>The code with which a PostgreSQL program exits after printing an error message.</summary>
    private const int ReportedErrorExitCode = 1;

    /// <summary>
    /// Output shorter than this many characters has certainly not been truncated by the process runner.
    /// </summary>
    private const int UntruncatedOutputLength = 64 * 1024;

    /// <summary>Texts that indicate an error message. The last one is printed after an unknown option.</summary>
    private static readonly string[] ErrorIndicators = ["error:", "fatal:", "--help\" for more information"];

    /// <summary>Errors of a recovery that are caused by the data itself, and not by the host or the settings.</summary>
    private static readonly string[] DamageIndicators =
    [
        "could not locate a valid checkpoint record",
        "could not locate required checkpoint record",
        "could not find redo location",
        "WAL ends before",
        "WAL contains references to invalid pages",
        "invalid page in block",
        "is not a child of this server's history",
        "does not contain minimum recovery point",
        "has wrong magic",
        "checksum mismatch",
    ];

    public static bool ShowsDamagedData(string recoveryError) =>
        DamageIndicators.Any(indicator => recoveryError.Contains(indicator, StringComparison.Ordinal));

    public static bool IsOutOfSpace(string error) =>
        error.Contains("No space left on device", StringComparison.OrdinalIgnoreCase)
        || error.Contains("Disk quota exceeded", StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns whether the dynamic linker or the shell of a wrapper could not load the program.</summary>
    public static bool HasFailedToLoad(ProcessResult result) =>
        result.ExitCode is 126 or 127
        && result.Error.Contains("pg_rewind", StringComparison.Ordinal)
        && !result.Error.Contains("connected to server", StringComparison.Ordinal);

    /// <summary>
    /// Returns whether pg_rewind failed before it began to copy. That is certain only if the tool exited with its own
    /// error message, and its complete output lacks the <c>--progress</c> line that announces the copying.
    /// </summary>
    public static bool HasChangedNothing(ProcessResult result)
    {
        var output = result.Error + result.Output;
        return result.ExitCode == ReportedErrorExitCode
            && output.Length < UntruncatedOutputLength
            && ErrorIndicators.Any(indicator => output.Contains(indicator, StringComparison.Ordinal))
            && !output.Contains("need to copy", StringComparison.Ordinal);
    }

    /// <summary>Whether the complete output of a killed pg_rewind shows that it had not begun to copy.</summary>
    public static bool WasKilledBeforeCopying(string errorOutput) =>
        errorOutput.Contains("pg_rewind: connected to server", StringComparison.Ordinal)
        && !errorOutput.Contains("need to copy", StringComparison.Ordinal);

    /// <summary>Returns whether a line of pg_rewind announces the query that lists all files of the source.</summary>
    public static bool IsListingSourceFiles(string line) =>
        line.Contains("reading source file list", StringComparison.Ordinal);

    /// <summary>
    /// Returns whether pg_rewind could not connect, for example because the leader had no free connection at that
    /// moment. The last two texts are those of libpq 13.
    /// </summary>
    public static bool HasFailedToConnect(ProcessResult result) =>
        result.Error.Contains("error: connection to server ", StringComparison.Ordinal)
        || result.Error.Contains("could not connect to server", StringComparison.Ordinal)
        || result.Error.Contains("timeout expired", StringComparison.Ordinal);

    /// <summary>
    /// Returns the WAL segment that pg_rewind could not find, or null if it failed for another reason.
    /// </summary>
    public static string? ParseMissingSegment(string errorOutput) =>
        MissingSegmentPattern().Match(errorOutput) is { Success: true } match ? match.Groups["file"].Value : null;

    public static IEnumerable<string> ParseParameterNames(string errorOutput) =>
        ParameterNamePattern().Matches(errorOutput).Select(match => match.Groups["name"].Value);

    /// <summary>The error comes from another server, but the parameter's name is the same in every language.</summary>
    public static bool ExceedsTempFileLimit(string error) =>
        error.Contains("temp_file_limit", StringComparison.Ordinal);

    /// <summary>The agent cannot query a restored server, which still has the passwords of the backup.</summary>
    public static bool IsRecoveryPaused(string logLine) =>
        logLine.Contains("pausing at the end of recovery", StringComparison.Ordinal);

    [GeneratedRegex("could not open file \".*?/pg_wal/(?<file>[0-9A-F]{24})\"")]
    private static partial Regex MissingSegmentPattern();

    /// <summary>Matches the parameter name in PostgreSQL's error messages.</summary>
    [GeneratedRegex("parameter (name )?\"(?<name>[^\"]+)\"")]
    private static partial Regex ParameterNamePattern();
}
