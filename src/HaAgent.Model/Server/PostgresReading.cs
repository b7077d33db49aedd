using System.Collections.Immutable;
using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>
/// The result of one probe of the local PostgreSQL server. Each part has its own value for "unknown".
/// </summary>
/// <param name="ServerVersion">
/// The server's version, such as 150018. If no server is running, the version of the binaries; 0 if unknown.
/// </param>
public sealed record PostgresReading(DataDirectory Directory, ServerProcess Process, SqlReading Sql, int ServerVersion)
{
    public static readonly PostgresReading NotProbed = new(
        new DataDirectory.Unreadable("not probed yet"),
        new ServerProcess.None(),
        new SqlReading.Unknown("not queried yet"),
        0
    );

    /// <summary>
    /// The size of the data directory during replica creation; null at other times or before the first measurement.
    /// </summary>
    public ByteCount? CopiedBytes { get; init; }

    /// <summary>
    /// What <c>pg_basebackup</c> has copied, and its estimate of the total. Null unless it runs and has reported them.
    /// </summary>
    public (ByteCount Done, ByteCount Total)? BaseBackup { get; init; }

    /// <summary>
    /// The progress of a server that is starting; null at other times or before the first measurement.
    /// </summary>
    public StartupProgress? Startup { get; init; }

    /// <summary>The steps and jobs that have shown no progress in their last sample.</summary>
    public ImmutableArray<Stall> Stalls { get; init; } = [];

    /// <summary>
    /// Whether SIGKILL is pending for every remaining process of the server. A process that is blocked on a hung disk
    /// exits only when the disk responds, but it never runs again, so it cannot acknowledge a commit.
    /// </summary>
    public bool IsKilled { get; init; }

    /// <summary>The number of WAL files of earlier primaries that the agent has yet to archive.</summary>
    public int UnarchivedWalFiles { get; init; }

    /// <summary>
    /// Why WAL could not be saved, if that has postponed the last rewind or removal of the data; otherwise null. The
    /// text is a clause without paths, because it is published.
    /// </summary>
    public string? WalSaveObstacle { get; init; }

    /// <summary>How the running server's files differed from what the agent wrote, at the last comparison.</summary>
    public FileDrift Drift { get; init; }

    /// <summary>
    /// Whether <c>data_dir</c> leads to other data than the running server uses, as after a volume was mounted over it.
    /// </summary>
    public bool IsDirectoryReplaced { get; init; }

    /// <summary>Whether pg_rewind was found when <see cref="Drift"/> was last determined.</summary>
    public bool HasRewindTool { get; init; }

    /// <summary>The server's URL, which a reload can change. If null, that of the node's identity applies.</summary>
    public string? ConnUrl { get; init; }

    /// <summary>The URL of the server's pooler, or null if it has none.</summary>
    public string? ProxyUrl { get; init; }

    /// <summary>Whether a server runs or may run. A failed reading never shows that the server has stopped.</summary>
    public bool IsRunning => Process.IsRunning;

    /// <summary>The result of <c>pg_is_in_recovery()</c>; null if unknown.</summary>
    public bool? InRecovery => Sql is SqlReading.Answered answered ? answered.InRecovery : null;
}

/// <summary>Which of the files that the agent wrote have been changed or removed by another program.</summary>
public enum FileDrift
{
    None,

    /// <summary>Only the password file.</summary>
    PasswordFile,

    /// <summary>A configuration file or <c>standby.signal</c>, and possibly the password file too.</summary>
    ServerFiles,
}
