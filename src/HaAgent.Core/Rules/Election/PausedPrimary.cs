using HaAgent.Core.Node;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>
/// Detects a former leader that may have missed the end of a pause. Such a leader does not fence its primary, so the
/// end of its lease proves nothing.
/// </summary>
internal static class PausedPrimary
{
    /// <summary>Returns whether that leader could acknowledge commits after this node has been promoted.</summary>
    public static bool MayKeepWriting(NodeView view, NodeName leader)
    {
        if (leader.IsNone || view.IsPaused() || view.Cluster is not { Leader: null } cluster)
        {
            return false;
        }

        var recorded = cluster.Status.Paused?.Name == leader ? cluster.Status.Paused : null;
        var isRemembered = view.State.Dcs.HasUnrecordedPause && cluster.Status.CleanStop?.Leader != leader;
        if (recorded is null && !isRemembered)
        {
            return false;
        }

        // The promotion of a standby that every commit waits for blocks all commits.
        var commitsLocally = recorded is { CommitsWait: false } || SyncElection.MayCommitLocally(view);
        return commitsLocally || cluster.Sync.Leader != leader || !SyncElection.IsRequiredStandby(view, view.Self);
    }
}
