namespace HaAgent.Postgres.Control;

/// <summary>Tells client backends from auxiliary processes by the titles that PostgreSQL 13 to 18 give them.</summary>
internal static class BackendTitle
{
    private const string Prefix = "postgres: ";

    /// <summary>Complete titles.</summary>
    private static readonly string[] Exact =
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

    /// <summary>Titles that continue with what the process does at the moment, unless it does nothing or <c>update_process_title</c> is off.</summary>
    private static readonly string[] Openings =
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
        "checkpointer ",
    ];

    /// <summary>True for the process that replays WAL: <c>startup</c>, and what it is at.</summary>
    public static bool IsStartup(string title, string clusterName)
    {
        const string Name = "startup";
        return title == $"{Prefix}{Name}"
            || title == $"{Prefix}{clusterName}: {Name}"
            || title.Contains($": {Name} recovering ", StringComparison.Ordinal)
            || title.Contains($": {Name} waiting for ", StringComparison.Ordinal);
    }

    /// <summary>With <c>update_process_title = off</c> a title says which process it is, but not how far it is.</summary>
    public static bool IsWalSenderWithoutPosition(string title) =>
        title.Contains(": walsender ", StringComparison.Ordinal)
        && !title.Contains(" streaming ", StringComparison.Ordinal);

    /// <summary>True for whatever is not known to be auxiliary: an unknown process may be able to write.</summary>
    /// <remarks>
    /// <c>postgres: [cluster name: ]what it is</c>. A walsender is not a client. It must continue during a stop, and accepts no new command once
    /// the server stops.
    /// </remarks>
    /// <param name="clusterName">The server's <c>cluster_name</c>.</param>
    public static bool IsClient(string title, string clusterName)
    {
        if (!title.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return false; // the postmaster, a fork of it that does not serve anybody yet, or an archive command
        }

        var what = title[Prefix.Length..].TrimEnd();
        if (IsAuxiliary(what))
        {
            return false;
        }

        var named = clusterName + ": ";
        return !(
            clusterName.Length > 0
            && what.StartsWith(named, StringComparison.Ordinal)
            && IsAuxiliary(what[named.Length..])
        );
    }

    private static bool IsAuxiliary(string what)
    {
        var opened = what + ' ';
        return Array.Exists(Exact, name => what == name)
            || Array.Exists(Openings, opening => opened.StartsWith(opening, StringComparison.Ordinal));
    }
}
