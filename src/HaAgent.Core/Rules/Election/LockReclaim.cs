using HaAgent.Core.Node;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>Lets a running leader write its name back into the leader key after a rollback of the DCS.</summary>
/// <remarks>See docs/develop/safety-argument.md#a-rollback-of-the-dcs.</remarks>
internal static class LockReclaim
{
    /// <summary>Returns whether this node may overwrite a leader key that a DCS rollback has restored.</summary>
    public static bool IsAllowed(NodeView view)
    {
        var isInTime = view.State.Leadership.ReclaimUntil is { } until && view.At < until;
        var mayStillReclaim = isInTime && !view.Guard.HasFired && !view.State.Server.IsBeingFenced;
        var isSameCluster = view.Cluster is not null && !view.HasSystemIdMismatch();
        var isLatestLeader = view.IsDcsFromBeforeUpgrade() || (isSameCluster && !MightHaveSuccessor(view));
        return mayStillReclaim && view.IsRunning() && HasLeaderRole(view) && isLatestLeader;
    }

    /// <summary>
    /// Returns whether this node may have been cut off together with a single DCS server, while the other servers let
    /// its synchronous standby be elected. The response of any member ends the doubt, as it does in an election.
    /// </summary>
    public static bool MayBeCutOff(NodeView view)
    {
        var hasStandby = view.Settings.Sync.IsOn && !view.State.Data.Record.Sync.Voters.IsEmpty;
        if (!hasStandby || view.State.Dcs.Rollback is not { HasLostMajority: true } rollback)
        {
            return false;
        }

        var others = Candidates.GetOthers(view);
        var hasResponse = others
            .Select(peer => Candidates.GetReading(view, peer.Name))
            .Any(reading => reading?.Response is PeerResponse.Answered && reading.PolledAt >= rollback.NoticedAt);
        return !others.IsEmpty && !hasResponse;
    }

    /// <summary>Returns until when the primary might rely on a lease that the DCS has lost in a rollback.</summary>
    /// <returns>Null if there was no rollback, or if it was noticed at least one <c>ttl</c> ago.</returns>
    public static Instant? GetDeadline(NodeView view)
    {
        // A node that has been down since the snapshot cannot detect the rollback, but reads the others' reports.
        if ((view.State.Dcs.Rollback?.NoticedAt ?? view.State.Dcs.RollbackReportedAt) is not { } noticedAt)
        {
            return null;
        }

        var deadline = noticedAt + view.Settings.Ttl;
        return view.At < deadline ? deadline : null;
    }

    /// <summary>
    /// A server of unknown role gets a provisional authority so that it is fenced in time, but it may be a replica.
    /// </summary>
    private static bool HasLeaderRole(NodeView view)
    {
        var server = view.State.Server;
        var isPrimary =
            server.Role == LocalRole.Unknown
                ? view.Directory() is { HasStandbySignal: false }
                : server.Role == LocalRole.Primary;
        return isPrimary || server.MayBePromoting || view.Settings.Standby is not null;
    }

    /// <summary>Returns whether the member in the leader key might have been promoted later than this server.</summary>
    private static bool MightHaveSuccessor(NodeView view)
    {
        var cluster = view.Cluster;
        if (!view.HasOtherLeader() || view.Settings.Standby is not null || cluster?.LeaderMember is not { } holder)
        {
            return false;
        }

        // A promotion under the single server gives this node the higher timeline, although it is the second primary.
        if (view.State.Dcs.Rollback is { HasRegainedMajority: true })
        {
            return true;
        }

        var localTimeline = Timeline.Max(view.Timeline(), view.State.Divergence.LocalPrimaryTimeline);
        var isHolderPrimary = holder.IsRunning && holder.HasPrimaryRole && holder.Timeline >= localTimeline;
        return cluster.HighestTimeline > localTimeline || holder.Role == PostgresRole.Promoted || isHolderPrimary;
    }
}
