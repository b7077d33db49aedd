using System.Collections.Immutable;
using HaAgent.Core.Model;

namespace HaAgent.Postgres.Control;

/// <summary>Finds by process titles which walsenders may delay a stop.</summary>
internal static class HungWalSenders
{
    private const string Streaming = " streaming ";

    /// <summary>
    /// The stop does not wait for a walsender that has sent everything, and such a walsender is the furthest. So the stop can only wait for one
    /// that is behind another, or for the only one.
    /// </summary>
    /// <remarks>
    /// With <c>update_process_title = off</c> titles have no positions. Then a slow walsender looks like one that hangs, and none is returned.
    /// </remarks>
    /// <param name="children">Of the postmaster.</param>
    /// <param name="clusterName">The server's <c>cluster_name</c>.</param>
    /// <returns>None while a client is there, because the stop waits for the client.</returns>
    public static ImmutableArray<ProcEntry> Among(IReadOnlyList<ProcEntry> children, string clusterName)
    {
        if (children.Any(child => BackendTitle.IsClient(child.Title, clusterName)))
        {
            return [];
        }

        var senders = children.Where(child => child.Title.Contains("walsender ", StringComparison.Ordinal)).ToList();
        var furthest = senders.Select(Position).DefaultIfEmpty().Max();
        return furthest.IsKnown ? [.. senders.Where(sender => senders.Count == 1 || Position(sender) < furthest)] : [];
    }

    private static Lsn Position(ProcEntry sender) =>
        sender.Title.IndexOf(Streaming, StringComparison.Ordinal) is >= 0 and var at
        && Lsn.TryParse(sender.Title[(at + Streaming.Length)..].Trim(), out var position)
            ? position
            : Lsn.Unknown;
}
