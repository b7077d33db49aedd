using System.Text.RegularExpressions;
using HaAgent.Model.Findings;
using static HaAgent.Model.Findings.FindingCatalog;

namespace HaAgent.Features.Health.Server;

/// <summary>When a message of the server counts. A client can forge one, but not the state of the server.</summary>
internal enum LogCondition
{
    ServerDown,
    NotStreaming,

    /// <summary>One message counts for several minutes.</summary>
    Once,

    /// <summary>The message counts while it keeps recurring.</summary>
    Repeated,
}

/// <summary>Classifies log messages. Only messages in English are recognized.</summary>
/// <param name="Cause">The public text, which contains no part of the message.</param>
/// <param name="Phrases">
/// A message matches if it contains one of them, counting from its severity label. <c>#</c> stands for the number with
/// which an error begins.
/// </param>
internal sealed partial record LogRule(LogCondition Condition, FindingKind Kind, string Cause, params string[] Phrases)
{
    /// <summary>The first match wins, so specific rules come before general ones.</summary>
    public static readonly LogRule[] All =
    [
        Stalled(WalUnusable, "the upstream server has removed WAL that this replica needs", "has already been removed"),
        Stalled(WalUnusable, "the data belongs to another cluster", "system identifier differs"),
        Stalled(ServerError, "the upstream server refuses to stream", "could not start WAL streaming"),
        Stalled(
            ServerError,
            "the WAL receiver cannot connect",
            "could not connect to the primary server",
            "FATAL:  streaming replication receiver" // Since PostgreSQL 18, its quoted name precedes the phrase.
        ),
        Stalled(ServerError, "restore_command fails", "FATAL:  could not restore file"),
        Stalled(WalUnusable, "the replica's history differs from the leader's", "forked off current", "not a child of"),
        Stalled(
            WalUnusable,
            "the WAL does not continue the replica's data",
            "incorrect prev-link",
            "incorrect resource manager data checksum",
            "invalid resource manager ID",
            "invalid magic number",
            "invalid contrecord length",
            "contrecord is requested"
        ),
        Once(
            QueriesFailing,
            "a statement has met a corrupt or missing data file",
            "ERROR:  invalid page in block",
            "ERROR:  # invalid pages among blocks",
            "ERROR:  could not read block",
            "ERROR:  could not open file \"base/",
            "ERROR:  missing chunk number",
            "ERROR:  could not access status of transaction",
            // PostgreSQL 19 names the file instead.
            "ERROR:  could not open file \"pg_xact/",
            "ERROR:  could not open file \"pg_multixact/",
            "ERROR:  could not open file \"pg_subtrans/",
            "ERROR:  could not open file \"pg_commit_ts/",
            "ERROR:  could not read from file \"pg_xact/",
            "ERROR:  could not read from file \"pg_multixact/",
            "ERROR:  could not read from file \"pg_subtrans/",
            "ERROR:  could not read from file \"pg_commit_ts/",
            "contains unexpected zero page"
        ),
        Once(ServerCrashed, "a server process was killed, as by the OOM killer", ") was terminated by signal 9"),
        Once(ServerCrashed, "a server process has crashed", ") was terminated by signal", "PANIC:  "),
        Repeated(LoginsRefused, "logins keep failing authentication", "authentication failed for user"),
        Repeated(LoginsRefused, "pg_hba.conf keeps refusing logins", "no pg_hba.conf entry", "pg_hba.conf rejects"),
        Repeated(
            LoginsRefused,
            "logins to a role or database keep being refused",
            "FATAL:  role ",
            "FATAL:  database ",
            "FATAL:  permission denied",
            "too many connections for"
        ),
        Repeated(
            QueriesFailing,
            "no process can be started; check TasksMax, LimitNPROC and the memory",
            "could not fork"
        ),
        Repeated(LoginsRefused, "logins keep exceeding max_connections", "too many clients", "connection slots are"),
        Repeated(
            LoginsRefused,
            "TLS handshakes keep failing",
            "tlsv1 alert",
            "sslv3 alert",
            "tls alert", // OpenSSL 3.2 has renamed "sslv3" to "ssl/tls", and OpenSSL 4 to "tls".
            "certificate verify failed"
        ),
        Repeated(QueriesFailing, "clients keep trying to write in read-only sessions", "in a read-only transaction"),
        Repeated(
            QueriesFailing,
            "the server keeps running out of a resource",
            "out of memory",
            "out of shared memory",
            "Too many open files",
            "No space left on device",
            "temporary file size exceeds"
        ),
        Repeated(QueriesFailing, "connections keep being cut", "unexpected EOF on client", "connection to client lost"),
        Repeated(QueriesFailing, "a published table has no replica identity", "does not have a replica identity"),
        Repeated(
            QueriesFailing,
            "statements keep failing on the name of a table",
            "ERROR:  relation ",
            "ERROR:  no schema has been"
        ),
        Repeated(
            QueriesFailing,
            "prepared statements keep failing, as in transaction pooling",
            "ERROR:  prepared statement "
        ),
        Repeated(QueriesFailing, "a sequence is exhausted", "nextval: reached"),
        Repeated(QueriesFailing, "statements keep timing out", "due to statement timeout", "due to lock timeout"),
        Repeated(QueriesFailing, "statements keep being denied", "ERROR:  permission denied", ": Permission denied"),
        new(LogCondition.ServerDown, ServerError, "PostgreSQL has stopped with an error", "FATAL:  "),
        Repeated(
            LoginsRefused,
            "logins keep failing with an error",
            "FATAL:  could not access",
            "FATAL:  could not open",
            "FATAL:  could not load"
        ),
    ];

    /// <remarks>Quoted text is ignored, because it can be a client's input.</remarks>
    public bool Matches(string message)
    {
        message = LeadingNumber().Replace(message, "ERROR:  #");
        var start = message.IndexOf('"', StringComparison.Ordinal);
        var end = message.LastIndexOf('"');

        // A client that has not logged in can put a quotation mark into the message that refuses it.
        var rest = end > start && !message.StartsWith("FATAL:", StringComparison.Ordinal) ? message[end..] : "";
        var unquoted = start < 0 ? message : message[..start] + rest;
        return Phrases.Any(phrase =>
            message.StartsWith(phrase, StringComparison.Ordinal) || unquoted.Contains(phrase, StringComparison.Ordinal)
        );
    }

    public string Advice =>
        Kind switch
        {
            _ when Kind == WalUnusable =>
                "If the log confirms this and no archive can supply the WAL, reinitialize the replica with --from-leader, which discards its data. A standby cluster must be created again instead.",
            _ when Kind == LoginsRefused => "Compare the client's settings with the role and with pg_hba.conf.",
            _ when Kind == ServerCrashed => "Check the host's memory and disks.",
            _ => "Remove the cause that PostgreSQL's log names.",
        };

    [GeneratedRegex(@"\AERROR:  [0-9]+")]
    private static partial Regex LeadingNumber();

    private static LogRule Stalled(FindingKind kind, string cause, params string[] phrases) =>
        new(LogCondition.NotStreaming, kind, cause, phrases);

    private static LogRule Once(FindingKind kind, string cause, params string[] phrases) =>
        new(LogCondition.Once, kind, cause, phrases);

    private static LogRule Repeated(FindingKind kind, string cause, params string[] phrases) =>
        new(LogCondition.Repeated, kind, cause, phrases);
}
