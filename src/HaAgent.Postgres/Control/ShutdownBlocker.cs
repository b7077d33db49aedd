using HaAgent.Model.Server;

namespace HaAgent.Postgres.Control;

/// <summary>Describes what a server that is shutting down is waiting for.</summary>
internal static class ShutdownBlocker
{
    private const string WalSender = "walsender ";
    private const string Archiver = "archiver ";

    /// <summary>Returns a phrase that completes "waiting for".</summary>
    /// <param name="titles">The titles of the postmaster's children.</param>
    /// <param name="clusterName">The server's <c>cluster_name</c>.</param>
    /// <param name="state">The state in the control file, or null if the file cannot be read.</param>
    /// <param name="unarchivedSegments">The number of WAL segments waiting for the archiver.</param>
    public static string Describe(
        IReadOnlyCollection<string> titles,
        string clusterName,
        ControlState? state,
        int unarchivedSegments = 0
    )
    {
        var clients = titles.Count(title => BackendTitle.IsClient(title, clusterName));
        if (clients > 0)
        {
            return $"{clients} client backend{(clients == 1 ? "" : "s")} to exit";
        }

        if (state is ControlState.ShuttingDown)
        {
            return "the shutdown checkpoint";
        }

        // Check whether the shutdown checkpoint is done. Before PostgreSQL 18, the checkpointer exits after that
        // checkpoint. Since version 18 it exits last, so only the control file shows that the checkpoint is done.
        if (
            state is ControlState.ShutDown
            || !titles.Any(title => title.Contains("checkpointer", StringComparison.Ordinal))
        )
        {
            return AppendProcesses(
                    "its last processes to exit",
                    ": ",
                    [.. FindTitles(titles, Archiver), .. FindTitles(titles, WalSender)]
                ) + (unarchivedSegments > 0 ? $"; WAL files still to be archived: {unarchivedSegments}" : "");
        }

        return AppendProcesses("the shutdown checkpoint to begin", "; still sending: ", FindTitles(titles, WalSender));
    }

    private static List<string> FindTitles(IReadOnlyCollection<string> titles, string processName) =>
        [
            .. titles
                .Select(title =>
                    title.IndexOf(processName, StringComparison.Ordinal) is >= 0 and var index ? title[index..] : null
                )
                .OfType<string>(),
        ];

    private static string AppendProcesses(string text, string separator, List<string> processes) =>
        processes.Count > 0 ? $"{text}{separator}{string.Join(", ", processes)}" : text;
}
