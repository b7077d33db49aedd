namespace HaAgent.Postgres.Server.Control;

/// <summary>Classifies server processes by the process titles that PostgreSQL 13 to 19 set.</summary>
/// <remarks>
/// A title has the form <c>postgres: [cluster name: ]description</c>. The description of a session begins with the
/// names of its role and database, which can imitate any other process. PostgreSQL then appends the client's address,
/// as <c>[local]</c> or <c>host(port)</c>, which a client cannot suppress. The parameter <c>clusterName</c> is always
/// the server's <c>cluster_name</c>.
/// </remarks>
internal static class BackendTitle
{
    private const string Prefix = "postgres: ";
    private const string AutovacuumWorker = "autovacuum worker";

    /// <summary>In a title, each of these names may be followed by the process's current activity.</summary>
    private static readonly string[] AuxiliaryNames =
    [
        "archiver",
        "autovacuum launcher",
        AutovacuumWorker,
        "background writer",
        "checkpointer",
        "io worker",
        "logger",
        "logical replication launcher",
        "parallel worker for PID",
        "slotsync worker",
        "startup",
        "stats collector",
        "wal summarizer",
        "wal writer",
        "walreceiver",
        "walsummarizer",
        "walwriter",
    ];

    /// <summary>Whether the title belongs to the startup process, which replays WAL.</summary>
    public static bool IsStartup(string title, string clusterName) => IsProcess(title, clusterName, "startup");

    public static bool IsCheckpointer(string title, string clusterName) =>
        IsProcess(title, clusterName, "checkpointer");

    /// <summary>Returns the <c>cluster_name</c> in a checkpointer's title, possibly empty; otherwise null.</summary>
    public static string? FindClusterName(string title)
    {
        // A session's title may be cut off or end with a command, but always has the client's address.
        const string Suffix = ": checkpointer";
        var isCheckpointer =
            title.StartsWith(Prefix, StringComparison.Ordinal)
            && title.EndsWith(Suffix, StringComparison.Ordinal)
            && !HasClientAddress(title)
            && !title.Contains(AutovacuumWorker, StringComparison.Ordinal);
        if (!isCheckpointer)
        {
            return null;
        }

        return title.Length < Prefix.Length + Suffix.Length ? "" : title[Prefix.Length..^Suffix.Length];
    }

    public static bool IsWalReceiver(string title, string clusterName) => IsProcess(title, clusterName, "walreceiver");

    /// <summary>
    /// Whether the title belongs to a walsender but has no LSN, as with <c>update_process_title = off</c>.
    /// </summary>
    public static bool IsWalSenderWithoutPosition(string title) =>
        title.Contains(": walsender ", StringComparison.Ordinal)
        && !title.Contains(" streaming ", StringComparison.Ordinal);

    /// <summary>Whether the title belongs to a built-in process that acknowledges no commits.</summary>
    public static bool IsAuxiliary(string title, string clusterName)
    {
        var description = GetDescription(title, clusterName);
        return !HasClientAddress(description) && Array.Exists(AuxiliaryNames, name => HasName(description, name));
    }

    /// <summary>Whether a shutdown appears to wait for this process before it stops the walsenders.</summary>
    /// <remarks>
    /// A session can have the title of a walsender, so fencing uses <see cref="PossibleWriters"/> instead.
    /// </remarks>
    public static bool IsClient(string title, string clusterName) =>
        GetDescription(title, clusterName) is { Length: > 0 } description
        && !IsAuxiliary(title, clusterName)
        && !HasName(description, "walsender");

    private static bool IsProcess(string title, string clusterName, string name)
    {
        var description = GetDescription(title, clusterName);
        var containsDatabaseName = HasClientAddress(description) || HasName(description, AutovacuumWorker);

        // An adopted server may have another cluster name until its restart. The description then begins with it.
        return !containsDatabaseName && HasName(description.Split(": ")[^1], name);
    }

    /// <summary>Returns an empty string for the postmaster, and for a child that has not set its title yet.</summary>
    private static string GetDescription(string title, string clusterName)
    {
        string[] prefixes = [$"{Prefix}{clusterName}: ", Prefix];
        var prefix = Array.Find(prefixes, candidate => title.StartsWith(candidate, StringComparison.Ordinal));
        return prefix is null ? "" : title[prefix.Length..];
    }

    private static bool HasClientAddress(string description) => description.AsSpan().ContainsAny('[', '(');

    private static bool HasName(string description, string name) =>
        $"{description} ".StartsWith($"{name} ", StringComparison.Ordinal);
}
