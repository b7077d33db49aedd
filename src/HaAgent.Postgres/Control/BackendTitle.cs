namespace HaAgent.Postgres.Control;

/// <summary>Classifies server processes by the process titles that PostgreSQL 13 to 19 set.</summary>
internal static class BackendTitle
{
    private const string Prefix = "postgres: ";

    private static readonly string[] AuxiliaryTitles =
    [
        "background writer",
        "walwriter",
        "wal writer",
        "autovacuum launcher",
        "logical replication launcher",
        "stats collector",
        "logger",
        "walsummarizer",
        "wal summarizer",
    ];

    /// <summary>
    /// Titles that may be followed by the process's current activity. The activity is absent if the process is idle or
    /// <c>update_process_title</c> is off.
    /// </summary>
    private static readonly string[] AuxiliaryPrefixes =
    [
        "startup ",
        "archiver ",
        "walreceiver ",
        "walsender ",
        "autovacuum worker ",
        "parallel worker for PID ",
        "io worker ",
        "slotsync worker ",
        "logical replication worker ",
        "logical replication apply worker ",
        "logical replication parallel apply worker ",
        "logical replication tablesync worker ",
        "logical replication sequencesync worker ",
        "checkpointer ",
    ];

    /// <summary>Whether the title belongs to the startup process, which replays WAL.</summary>
    public static bool IsStartup(string title, string clusterName)
    {
        const string Name = "startup";
        return title == $"{Prefix}{Name}"
            || title == $"{Prefix}{clusterName}: {Name}"
            || title.Contains($": {Name} recovering ", StringComparison.Ordinal)
            || title.Contains($": {Name} waiting for ", StringComparison.Ordinal);
    }

    public static bool IsCheckpointer(string title, string clusterName) => HasName(title, clusterName, "checkpointer");

    public static bool IsWalReceiver(string title, string clusterName) => HasName(title, clusterName, "walreceiver");

    /// <summary>
    /// Whether the title belongs to a walsender but has no LSN, as with <c>update_process_title = off</c>.
    /// </summary>
    public static bool IsWalSenderWithoutPosition(string title) =>
        title.Contains(": walsender ", StringComparison.Ordinal)
        && !title.Contains(" streaming ", StringComparison.Ordinal);

    /// <summary>
    /// Whether the title belongs to a client backend. A server process with an unrecognized description counts as a
    /// client, because it may be able to write.
    /// </summary>
    /// <remarks>
    /// A title has the form <c>postgres: [cluster name: ]description</c>. A walsender is not a client: it must keep
    /// running during a shutdown, and accepts no new commands once the shutdown has begun.
    /// </remarks>
    /// <param name="clusterName">The server's <c>cluster_name</c>.</param>
    public static bool IsClient(string title, string clusterName)
    {
        if (!title.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return false; // This is the postmaster, a new child that has no client yet, or an archive command.
        }

        var description = title[Prefix.Length..].TrimEnd();
        if (IsAuxiliary(description))
        {
            return false;
        }

        var clusterPrefix = clusterName + ": ";
        return !(
            clusterName.Length > 0
            && description.StartsWith(clusterPrefix, StringComparison.Ordinal)
            && IsAuxiliary(description[clusterPrefix.Length..])
        );
    }

    private static bool HasName(string title, string clusterName, string name) =>
        $"{title} ".StartsWith($"{Prefix}{name} ", StringComparison.Ordinal)
        || $"{title} ".StartsWith($"{Prefix}{clusterName}: {name} ", StringComparison.Ordinal);

    private static bool IsAuxiliary(string description)
    {
        var padded = description + ' ';
        return Array.Exists(AuxiliaryTitles, name => description == name)
            || Array.Exists(AuxiliaryPrefixes, prefix => padded.StartsWith(prefix, StringComparison.Ordinal));
    }
}
