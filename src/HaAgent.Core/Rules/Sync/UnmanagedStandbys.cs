using HaAgent.Core.Node;
using HaAgent.Model.Server;

namespace HaAgent.Core.Rules.Sync;

/// <summary>Watches a <c>synchronous_standby_names</c> that the agent does not change now.</summary>
internal static class UnmanagedStandbys
{
    /// <summary>
    /// Returns whether commits wait for a standby that is missing or stalled, and that the agent will not replace: the
    /// list is the operator's, the cluster is paused, or the DCS is unavailable.
    /// </summary>
    public static bool BlockCommits(NodeView view)
    {
        var isManaged = view.Settings.Sync.IsOn && !view.IsPaused() && view.Cluster is not null;
        if (isManaged || view.Sql() is not { InRecovery: false } sql)
        {
            return false;
        }

        var doCommitsWait = sql.HasWaitingCommits || !view.State.Server.CommitsLocallyByDefault;
        if (!doCommitsWait || string.IsNullOrWhiteSpace(sql.SynchronousStandbyNames))
        {
            return false;
        }

        // The parser reports no count for a list with a wildcard.
        var required = Math.Max(1, SyncStandbyNamesSyntax.Parse(sql.SynchronousStandbyNames)?.RequiredCount ?? 0);
        var confirming = sql.WalSenders.Count(sender =>
            sender is { CanAcknowledge: true, SyncState: WalSenderSyncState.Sync or WalSenderSyncState.Quorum }
            && !view.State.WalSenders.HasStalled(sender.ApplicationName)
        );
        return confirming < required;
    }
}
