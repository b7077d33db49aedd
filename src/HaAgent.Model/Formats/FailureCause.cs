namespace HaAgent.Model.Formats;

/// <summary>Classifies program output and server errors for readers who have not authenticated.</summary>
/// <remarks>
/// No pattern finds every secret in such text, so the result never contains any part of it. No decision depends on the
/// result.
/// </remarks>
public static class FailureCause
{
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
        ("the WAL does not match the data", ["checkpoint record", "requested timeline"]),
        ("all connections are in use", ["too many clients", "connection slots"]),
        ("the connection is refused", ["Connection refused"]),
        ("PostgreSQL is not running", ["PostgreSQL is not running"]),
        ("there is no result yet", ["not probed yet"]),
        ("a timeout has expired", ["timed out", "timeout", "respond in time"]),
    ];

    /// <summary>Returns one of a fixed set of clauses, without a final period.</summary>
    public static string Classify(string? rawError) =>
        Causes
            .Where(known => known.Phrases.Any(phrase => Contains(rawError, phrase)))
            .Select(known => known.Cause)
            .FirstOrDefault("only the log has the cause");

    private static bool Contains(string? text, string phrase) =>
        text?.Contains(phrase, StringComparison.OrdinalIgnoreCase) == true;
}
