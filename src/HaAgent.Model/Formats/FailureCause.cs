using System.Text.RegularExpressions;

namespace HaAgent.Model.Formats;

/// <summary>Classifies program output and server errors for readers who have not authenticated.</summary>
/// <remarks>
/// No pattern finds every secret in such text, so a class never contains any part of it. No decision depends on the
/// class.
/// </remarks>
public static partial class FailureCause
{
    private const int MaxQuotedLines = 3;

    /// <summary>The first match wins, so specific causes come before general ones.</summary>
    private static readonly (string Cause, string[] Phrases)[] Causes =
    [
        ("a disk is full", ["No space left", "quota exceeded"]),
        ("the address is in use or unavailable", ["could not create any", "Address already in use"]),
        ("there is not enough memory", ["Cannot allocate memory", "out of memory"]),
        ("the login is rejected", ["authentication failed", "pg_hba.conf entry", "pg_hba.conf rejects", "to log in"]),
        ("a certificate or a key is unusable", ["certificate", "private key", "ssl_passphrase_command", "TLS failed"]),
        ("an external command has failed", ["child process exited", "child process was", "FATAL:  command "]),
        ("a library cannot be loaded", ["could not load library", "could not access file", "shared libraries"]),
        ("a configuration file is invalid", ["contains errors", "could not load", "invalid value for parameter"]),
        ("permissions are wrong", ["Permission denied", "invalid permissions", "wrong ownership", "may not execute"]),
        ("the programs do not match the data", ["are incompatible with server"]),
        ("a limit is lower than on the primary", ["insufficient parameter settings", "lower setting than"]),
        ("WAL that is needed has been removed", ["has already been removed", "could not find previous WAL record"]),
        ("the disk fails or is read-only", ["Input/output error", "Read-only file system"]),
        ("max_wal_senders is reached", ["exceeds max_wal_senders", "exceeds \"max_wal_senders"]),
        ("the WAL does not match the data", ["checkpoint record", "requested timeline"]),
        ("all connections are in use", ["too many clients", "connection slots"]),
        ("the connection is refused", ["Connection refused"]),
        ("PostgreSQL is not running", ["PostgreSQL is not running"]),
        ("there is no result yet", ["not probed yet"]),
        ("a timeout has expired", ["timed out", "timeout", "respond in time"]),
        ("a file or a program is missing", ["No such file or directory", ": not found", "command not found"]),
    ];

    /// <summary>Returns one of a fixed set of clauses, without a final period.</summary>
    public static string Classify(string? rawError) => Find(rawError) ?? "only the log has the cause";

    /// <summary>Like <see cref="Classify"/>, but returns null for an unknown error.</summary>
    public static string? Find(string? rawError) =>
        Causes.FirstOrDefault(known => known.Phrases.Any(phrase => Contains(rawError, phrase))).Cause;

    /// <summary>Returns the lines that probably state the error. They are as confidential as the log.</summary>
    public static string? Quote(string? rawError)
    {
        var lines = (rawError ?? "")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Where(line => !Contains(line, "the database system is") && !Contains(line, "STATEMENT:  "))
            .ToList();
        var errors = lines.FindAll(line => Find(line) is not null || ErrorLabel().IsMatch(line));
        var quoted = errors.Count > 0 ? errors.Take(MaxQuotedLines) : lines.TakeLast(MaxQuotedLines);
        return lines.Count == 0 ? null : string.Join("; ", quoted.Select(line => LogPrefix().Replace(line, "")));
    }

    [GeneratedRegex("FATAL:|PANIC:|DETAIL:|ERROR:|error|invalid|unrecognized")]
    private static partial Regex ErrorLabel();

    [GeneratedRegex(@"\A.{0,200}?\b[A-Z]{3,7}:  ")]
    private static partial Regex LogPrefix();

    private static bool Contains(string? text, string phrase) =>
        text?.Contains(phrase, StringComparison.OrdinalIgnoreCase) == true;
}
