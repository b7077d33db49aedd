using HaAgent.Core.Server;

namespace HaAgent.Postgres.Control;

/// <summary>What a stopping server waits for, in an operator's words.</summary>
internal static class StopText
{
    private const string WalSender = "walsender ";
    private const string Archiver = "archiver ";

    /// <param name="titles">Of the postmaster's processes.</param>
    /// <param name="clusterName">The server's <c>cluster_name</c>.</param>
    /// <param name="state">What the control file says; null: nothing that can be read.</param>
    /// <param name="toArchive">WAL files that wait for the archiver.</param>
    public static string Of(
        IReadOnlyCollection<string> titles,
        string clusterName,
        ControlState? state,
        int toArchive = 0
    )
    {
        var clients = titles.Count(title => BackendTitle.IsClient(title, clusterName));
        if (clients > 0)
        {
            return $"{clients} client backend{(clients == 1 ? "" : "s")} to end";
        }

        if (state is ControlState.ShuttingDown)
        {
            return "the shutdown checkpoint";
        }

        // Since PostgreSQL 18 the checkpointer ends last, and before that after its checkpoint.
        if (
            state is ControlState.ShutDown
            || !titles.Any(title => title.Contains("checkpointer", StringComparison.Ordinal))
        )
        {
            return Together("its last processes to end", ": ", [.. From(titles, Archiver), .. From(titles, WalSender)])
                + (toArchive > 0 ? $"; WAL files still to be archived: {toArchive}" : "");
        }

        return Together("the shutdown checkpoint to begin", "; still sending: ", From(titles, WalSender));
    }

    private static List<string> From(IReadOnlyCollection<string> titles, string word) =>
        [
            .. titles
                .Select(title => title.IndexOf(word, StringComparison.Ordinal) is >= 0 and var at ? title[at..] : null)
                .OfType<string>(),
        ];

    private static string Together(string text, string before, List<string> processes) =>
        processes.Count > 0 ? $"{text}{before}{string.Join(", ", processes)}" : text;
}
