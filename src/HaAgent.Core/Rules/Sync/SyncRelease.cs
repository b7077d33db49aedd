using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Sync;

/// <summary>
/// Lets a synchronous standby stop without blocking commits. The standby publishes the <c>nosync</c> tag and waits
/// until the leader has removed it from <c>/sync</c>.
/// </summary>
internal static class SyncRelease
{
    /// <summary>
    /// Returns a decision to wait until the leader has removed this standby from <c>/sync</c>, or null if no wait is
    /// needed.
    /// </summary>
    public static Decision? WaitIfSynchronous(NodeView view) =>
        GetDeadline(view) is { } deadline ? new Decision.Wait(ReasonId.WaitingForSyncRelease, deadline) : null;

    /// <summary>
    /// Returns when this standby stops waiting for its removal from <c>/sync</c>. Returns null if no wait is needed or
    /// that time has passed.
    /// </summary>
    public static Instant? GetDeadline(NodeView view)
    {
        if (view.State.StopPlannedSince + (2 * view.Settings.LoopWait) is not { } deadline || view.At >= deadline)
        {
            return null;
        }

        if (view.Cluster is not { } cluster || !IsSynchronousStandby(view, cluster.Sync))
        {
            return null;
        }

        // In strict mode, the leader keeps its last standby unless the data of that standby is being replaced.
        var canBeReleased =
            !view.Settings.Sync.IsStrict
            || view.State.Procedure is { ReplacesData: true }
            || HasSubstitute(view, cluster);
        return canBeReleased ? deadline : null;
    }

    /// <summary>
    /// Returns the settings to publish in the member key. In synchronous mode, the <c>nosync</c> tag is added if the
    /// server is about to stop or the local data might lack acknowledged commits. In the latter case, the tag keeps
    /// this node out of <c>/sync</c> until it has caught up. A former primary also adds the tag during a slow crash
    /// recovery, so that the commits of its successor do not wait for that recovery.
    /// </summary>
    public static HaSettings GetPublishedSettings(HaSettings settings, NodeState state)
    {
        var isRecoveringAsStandby = state.Server.NeedsSlowRecovery && !state.Leadership.HasConfirmedAuthority;
        var mustLeaveSyncKey =
            state.StopPlannedSince is not null || state.Data.Record.IsUnverified || isRecoveringAsStandby;
        return mustLeaveSyncKey && settings.Sync.IsOn && !settings.Tags.NoSync
            ? settings with
            {
                Tags = settings.Tags.WithNoSync(),
            }
            : settings;
    }

    private static bool IsSynchronousStandby(NodeView view, SyncState sync)
    {
        var isListedAsStandby = sync.IsActive && sync.Leader != view.Self && sync.Lists(view.Self);
        return isListedAsStandby && view.Settings.Sync.IsOn && view.IsReplica() && view.HasOtherLeader();
    }

    private static bool HasSubstitute(NodeView view, ClusterState cluster) =>
        cluster.Members.Any(member =>
            member.Name != view.Self
            && member.Name != view.LeaderName()
            && member is { IsRunning: true, Tags.NoSync: false }
        );
}
