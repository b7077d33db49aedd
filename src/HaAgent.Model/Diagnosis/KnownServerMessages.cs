using System.Text.RegularExpressions;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Model.Diagnosis;

/// <summary>The English messages of PostgreSQL that a support bundle may show.</summary>
internal static partial class KnownServerMessages
{
    private const string Mask = SecretMask.Text;

    /// <summary>
    /// The beginnings of the messages. <c>#</c> stands for a number, an LSN, a WAL segment, a date or a time, which is
    /// shown. <c>*</c> stands for any word, which is masked.
    /// </summary>
    private static readonly string[] Templates =
    [
        // Start, shutdown and crashes
        "starting PostgreSQL #",
        "listening on IPv4 address * port #",
        "listening on IPv6 address * port #",
        "listening on Unix socket",
        "redirecting log output to logging collector process",
        "ending log output to stderr",
        "database system is ready to accept connections",
        "database system is ready to accept read-only connections",
        "database system is ready to accept read only connections",
        "database system is shut down",
        "database system was shut down at # #",
        "database system was shut down in recovery at # #",
        "database system was interrupted; last known up at # #",
        "database system was interrupted while in recovery",
        "database system was not properly shut down; automatic recovery in progress",
        "the database system is starting up",
        "the database system is shutting down",
        "the database system is in recovery mode",
        "the database system is not yet accepting connections",
        "the database system is not accepting connections",
        "received smart shutdown request",
        "received fast shutdown request",
        "received immediate shutdown request",
        "performing immediate shutdown because data directory lock file is invalid",
        "aborting any active transactions",
        "shutting down",
        "shutting down due to startup process failure",
        "shutting down because restart_after_crash is off",
        "shutting down because \"restart_after_crash\" is off",
        "abnormal database system shutdown",
        "aborting startup due to startup process failure",
        "server process (PID #) was terminated by signal #:",
        "client backend (PID #) was terminated by signal #:",
        "startup process (PID #) was terminated by signal #:",
        "checkpointer process (PID #) was terminated by signal #:",
        "server process (PID #) exited with exit code #",
        "startup process (PID #) exited with exit code #",
        "background worker \"logical replication launcher\" (PID #) exited with exit code #",
        "background worker",
        "terminating any other active server processes",
        "all server processes terminated; reinitializing",
        "issuing SIGKILL to recalcitrant children",
        "lock file \"postmaster.pid\" already exists",
        "pre-existing shared memory block",
        "could not bind IPv4 address",
        "could not bind IPv6 address",
        "could not create any TCP/IP sockets",
        "could not create listen socket",
        "could not create lock file",
        "could not create shared memory segment:",
        "could not map anonymous shared memory:",
        "could not resize shared memory segment",
        "could not fork",
        "data directory * has invalid permissions",
        "database files are incompatible with server",
        // Configuration
        "received SIGHUP, reloading configuration files",
        "parameter \"synchronous_standby_names\" changed to",
        "parameter \"primary_conninfo\" changed to",
        "parameter * changed to",
        "parameter * cannot be changed without restarting the server",
        "parameter * removed from configuration file, reset to default",
        "configuration file * contains errors",
        "configuration file * contains errors;",
        "invalid value for parameter",
        "unrecognized configuration parameter",
        "syntax error in file",
        "invalid authentication method",
        "could not load pg_hba.conf",
        "could not load server certificate file",
        "could not load private key file",
        "could not load library",
        "could not access file",
        "pg_hba.conf was not reloaded",
        // Checkpoints, recovery and archiving
        "checkpoint starting:",
        "checkpoint complete:",
        "checkpoint complete: wrote # buffers",
        "checkpoint complete: wrote # buffers (#%); # WAL file(s) added, # removed, # recycled; write=# s, sync=# s, total=# s;",
        "restartpoint starting:",
        "restartpoint complete:",
        "restartpoint complete: wrote # buffers",
        "recovery restart point at #",
        "checkpoints are occurring too frequently (# seconds apart)",
        "entering standby mode",
        "starting archive recovery",
        "starting backup recovery",
        "starting point-in-time recovery",
        "redo starts at #",
        "redo done at #",
        "redo in progress,",
        "redo is not required",
        "consistent recovery state reached at #",
        "last completed transaction was at log time",
        "recovery stopping",
        "recovery has paused",
        "pausing at the end of recovery",
        "recovery ended before configured recovery target was reached",
        "recovery aborted because of insufficient parameter settings",
        "hot standby is not possible",
        "recovery still waiting",
        "received promote request",
        "selected new timeline ID: #",
        "new target timeline is #",
        "archive recovery complete",
        "restored log file \"#\" from archive",
        "could not restore file \"#\" from archive:",
        "archive command failed with exit code #",
        "archive command was terminated by signal #:",
        "archiving write-ahead log file \"#\" failed too many times, will try again later",
        "invalid record length at #:",
        "invalid magic number",
        "invalid resource manager ID",
        "invalid contrecord length",
        "invalid primary checkpoint record",
        "invalid checkpoint record",
        "record with incorrect prev-link # at #",
        "incorrect resource manager data checksum in record at #",
        "unexpected pageaddr #",
        "contrecord is requested by #",
        "could not locate a valid checkpoint record",
        "could not locate required checkpoint record",
        "requested timeline # is not a child of this server's history",
        "new timeline # forked off current database system timeline # before current recovery point #",
        "waiting for WAL to become available at #",
        // Replication
        "started streaming WAL from primary at # on timeline #",
        "restarted WAL streaming at # on timeline #",
        "replication terminated by primary server",
        "fetching timeline history file for timeline # from primary server",
        "primary server contains no more WAL on requested timeline #",
        "highest timeline # of the primary is behind recovery timeline #",
        "could not connect to the primary server:",
        "streaming replication receiver * could not connect to the primary server:",
        "could not start WAL streaming:",
        "could not receive data from WAL stream:",
        "could not receive data from WAL stream: ERROR:  requested WAL segment # has already been removed",
        "could not send end-of-streaming message to primary:",
        "requested WAL segment # has already been removed",
        "requested starting point #",
        "database system identifier differs between the primary and standby",
        "terminating walreceiver process due to administrator command",
        "terminating walreceiver due to timeout",
        "terminating walsender process due to replication timeout",
        "number of requested standby connections exceeds",
        "standby * is now a synchronous standby with priority #",
        "standby * is now a candidate for quorum synchronous standby",
        "canceling wait for synchronous replication",
        "canceling the wait for synchronous replication",
        "replication slot * does not exist",
        "replication slot * is active for PID #",
        "all replication slots are in use",
        "invalidating obsolete replication slot",
        "invalidating slot",
        "starting logical decoding for slot",
        "logical decoding found consistent point at #",
        "logical replication",
        // Storage and resources
        "could not open file",
        "could not open directory",
        "could not create file",
        "could not extend file",
        "could not write to file",
        "could not write to log file",
        "could not write block",
        "could not read block",
        "could not read blocks",
        "could not read from file",
        "could not fsync file",
        "could not fdatasync file",
        "could not access status of transaction",
        "invalid page in block",
        "# invalid pages among blocks",
        "page verification failed,",
        "missing chunk number",
        "out of memory",
        "out of shared memory",
        "temporary file size exceeds",
        "automatic vacuum of table",
        "automatic analyze of table",
        "canceling autovacuum task",
        "database * must be vacuumed within # transactions",
        "database is not accepting commands",
        // Sessions
        "connection received:",
        "connection authorized:",
        "password authentication failed for user",
        "Peer authentication failed for user",
        "certificate authentication failed for user",
        "no pg_hba.conf entry for host",
        "no pg_hba.conf entry for replication connection",
        "pg_hba.conf rejects",
        "role * does not exist",
        "database * does not exist",
        "sorry, too many clients already",
        "remaining connection slots are reserved",
        "too many connections for",
        "could not accept SSL connection:",
        "could not receive data from client:",
        "could not send data to client:",
        "connection to client lost",
        "unexpected EOF on client connection with an open transaction",
        "terminating connection due to administrator command",
        "terminating connection due to conflict with recovery",
        "terminating connection due to idle-in-transaction timeout",
        "terminating connection due to unexpected postmaster exit",
        "terminating connection because of crash of another server process",
        "canceling statement due to statement timeout",
        "canceling statement due to lock timeout",
        "canceling statement due to user request",
        "canceling statement due to conflict with recovery",
        "cannot execute * in a read-only transaction",
        "deadlock detected",
        "process # still waiting for",
        "could not serialize access",
        "permission denied for",
        "relation * does not exist",
        "duplicate key value violates unique constraint",
        "invalid input syntax for type",
        "syntax error at or near",
        "statement:",
        "duration: # ms",
        "execute <unnamed>:",
    ];

    /// <summary>The errors of the operating system, with which a message can end.</summary>
    private static readonly string[] SystemErrors =
    [
        "Address already in use",
        "Cannot allocate memory",
        "Connection refused",
        "Connection reset by peer",
        "Connection timed out",
        "Disk quota exceeded",
        "Input/output error",
        "No route to host",
        "No space left on device",
        "No such file or directory",
        "Permission denied",
        "Read-only file system",
        "Too many open files",
    ];

    private static readonly ILookup<string, string[]> TemplatesByFirstWord = Templates
        .Select(template => template.Split(' '))
        .ToLookup(words => words[0]);

    /// <summary>Returns the longest known beginning of a message, and a mask in place of the rest.</summary>
    public static string KeepKnownText(string message)
    {
        var words = message.TrimEnd().Split(' ');
        var template = TemplatesByFirstWord[words[0]]
            .Concat(TemplatesByFirstWord["#"])
            .Where(known => known.Length <= words.Length && known.Zip(words, Matches).All(matches => matches))
            .MaxBy(known => (known.Length, !known.Contains("*")));
        if (template is null)
        {
            return Mask;
        }

        var shown = string.Join(' ', template.Zip(words, (known, word) => known == "*" ? Mask : word));
        var error = Array.Find(SystemErrors, text => message.EndsWith($": {text}", StringComparison.Ordinal));
        var rest = error is null ? Mask : $"{Mask}: {error}";
        return template.Length == words.Length ? shown : $"{shown} {rest}";
    }

    private static bool Matches(string known, string word) =>
        known == "*" || known == word || known == Value().Replace(word, "#", count: 1);

    [GeneratedRegex(
        @"[0-9A-F]{24}|[0-9A-F]{1,8}/[0-9A-F]{1,8}|[0-9]{4}(-[0-9]{2}){2}|[0-9]{2}(:[0-9]{2}){2}|[0-9]{1,8}(\.[0-9]{1,3})?",
        RegexOptions.ExplicitCapture
    )]
    private static partial Regex Value();
}
