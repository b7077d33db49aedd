using HaAgent.Model.Server;

namespace HaAgent.Postgres.Server.Control;

/// <summary>Finds what a server that is shutting down is waiting for.</summary>
internal static class ShutdownBlocker
{
    private const string WalSender = "walsender ";
    private const string Archiver = "archiver ";

    /// <summary>Derives the stage from the processes and the control file.</summary>
    /// <param name="titles">The titles of the postmaster's children.</param>
    /// <param name="clusterName">The server's <c>cluster_name</c>.</param>
    /// <param name="state">The state in the control file, or null if the file cannot be read.</param>
    /// <param name="unarchivedSegments">The number of WAL segments waiting for the archiver.</param>
    public static ShutdownWait Find(
        IReadOnlyCollection<string> titles,
        string clusterName,
        ControlState? state,
        int unarchivedSegments = 0
    )
    {
        var clients = titles.Count(title => BackendTitle.IsClient(title, clusterName));
        if (clients > 0)
        {
            return new(ShutdownStage.Clients, clients);
        }

        if (state is ControlState.ShuttingDown)
        {
            return new(ShutdownStage.Checkpoint);
        }

        // Check whether the shutdown checkpoint is done. Before PostgreSQL 18, the checkpointer exits after that
        // checkpoint. Since version 18 it exits last, so only the control file shows that the checkpoint is done.
        if (state is ControlState.ShutDown || !titles.Any(title => BackendTitle.IsCheckpointer(title, clusterName)))
        {
            var processes = FindTitles(titles, Archiver).Concat(FindTitles(titles, WalSender));
            return new(ShutdownStage.LastProcesses, unarchivedSegments, string.Join(", ", processes));
        }

        return new(ShutdownStage.WalSenders, Processes: string.Join(", ", FindTitles(titles, WalSender)));
    }

    private static IEnumerable<string> FindTitles(IReadOnlyCollection<string> titles, string processName) =>
        from title in titles
        let index = title.IndexOf(processName, StringComparison.Ordinal)
        where index >= 0
        select title[index..];
}
