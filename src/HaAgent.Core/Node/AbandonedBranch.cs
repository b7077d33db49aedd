using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Node;

/// <summary>
/// Detects WAL positions on a timeline branch that the cluster has abandoned. A higher LSN on such a branch does not
/// mean that the server has more of the cluster's commits.
/// </summary>
internal static class AbandonedBranch
{
    /// <summary>Returns whether a member's position lies on an abandoned branch.</summary>
    /// <param name="view">The current view.</param>
    /// <param name="name">This node, or a peer that has reported its position.</param>
    /// <param name="reportedTimeline">The timeline that was reported with the position.</param>
    /// <param name="position">The reported LSN.</param>
    /// <remarks>
    /// Always false in a standby cluster, because the DCS does not hold the timeline history of the remote primary.
    /// </remarks>
    public static bool Holds(NodeView view, NodeName name, Timeline reportedTimeline, Lsn position)
    {
        if (view.Settings.Standby is not null)
        {
            return false;
        }

        var isPastSwitchPoint = view.Cluster?.WasLeftBy(Newest(view, name, reportedTimeline), position) == true;
        return isPastSwitchPoint || (name == view.Self && WasLeftBehind(view));
    }

    /// <summary>
    /// Returns whether this replica must omit its position from REST responses during an election. It will not take the
    /// lock, so the other candidates must not yield to it.
    /// </summary>
    public static bool MustNotBeWaitedFor(NodeView view)
    {
        if (!view.Unlocked() || !view.IsReplica())
        {
            return false;
        }

        return view.HasLeftHistory() || (view.Settings.Standby is null && (WasLeftBehind(view) || view.GuardIsGone()));
    }

    /// <summary>
    /// Detects a promotion that is missing from <c>/history</c> because that leader stopped before it could record it.
    /// The evidence is a peer on a newer timeline with a lower LSN than this node.
    /// </summary>
    /// <remarks>
    /// The result is true for at most one <c>ttl</c> after the loss of the leader, because the peer may have been
    /// promoted by hand and may be waiting for this node.
    /// </remarks>
    private static bool WasLeftBehind(NodeView view)
    {
        var (timeline, position) = (Newest(view, view.Self, view.Timeline()), view.Position());
        if (!MayHaveMissedPromotion(view) || !timeline.IsKnown || !position.IsKnown)
        {
            return false;
        }

        if (
            view.State.Store.Loss is not { } loss
            || view.At >= loss.At + view.Settings.Ttl
            || view.Cluster?.TellsTheEndOf(timeline) != false
        )
        {
            return false;
        }

        return view.State.Peers.Answers.Values.Any(reading => ShowsUnrecordedPromotion(view, loss, reading, timeline));
    }

    /// <summary>
    /// True for a former primary that has not streamed since, for a server whose divergence check is still due, and for
    /// every replica if the last leader was never seen as primary.
    /// </summary>
    private static bool MayHaveMissedPromotion(NodeView view) =>
        view.State.Lineage.WroteOn.IsKnown || view.State.Lineage.State == RewindState.CheckDue || WasLedUntold(view);

    private static bool ShowsUnrecordedPromotion(
        NodeView view,
        LeaderLoss loss,
        PeerReading reading,
        Timeline localTimeline
    )
    {
        if (
            reading.Answer
            is not PeerAnswer.Answered { InRecovery: true, Position.IsKnown: true, Tags.NoFailover: false } peer
        )
        {
            return false;
        }

        // Ignore a peer that has just released the lock, and one that was already on its timeline while this node led.
        var hasReleasedLock = loss.Leader == reading.Name && loss.ByExpiry == false;
        var wasAlreadyOnTimeline =
            loss.Leader == view.Self && view.State.Store.LastLed?.Find(reading.Name)?.Timeline >= peer.Timeline;
        var hasForkedEarlier = peer.Timeline > localTimeline && peer.Position < view.Position();
        return hasForkedEarlier && !hasReleasedLock && !wasAlreadyOnTimeline;
    }

    /// <summary>
    /// Returns whether the last leader acquired the lock as a replica and let it expire before publishing the primary
    /// role. Any newer timeline is then assumed to come from its promotion.
    /// </summary>
    /// <remarks>
    /// It cannot be known whether that leader accepted a write. If it released the lock instead, its agent was working,
    /// and the usual comparison of positions applies.
    /// </remarks>
    private static bool WasLedUntold(NodeView view) =>
        view.State.Store
            is { LastLed.LeaderMember: { Role: "replica" or "promoted" } leader, Loss: { ByExpiry: true } loss }
        && leader.Name == loss.Leader
        && leader.Name != view.Self;

    /// <summary>
    /// A server that is not streaming may report a timeline that it left minutes ago, so a newer timeline in its member
    /// key takes precedence.
    /// </summary>
    private static Timeline Newest(NodeView view, NodeName name, Timeline reportedTimeline)
    {
        var published = Timeline.Max(
            view.Cluster?.Find(name)?.Timeline ?? Timeline.Unknown,
            view.State.Store.LastLed?.Find(name)?.Timeline ?? Timeline.Unknown
        );
        return reportedTimeline.IsKnown && published > reportedTimeline ? published : reportedTimeline;
    }
}
