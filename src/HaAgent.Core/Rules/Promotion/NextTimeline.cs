using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Election;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Promotion;

/// <summary>
/// Chooses the timeline ID for a promotion: one that no server of this cluster has used (invariant S7 of
/// docs/develop/invariants.md).
/// </summary>
/// <remarks>
/// docs/develop/adr/0015-timeline-numbers-are-used-once.md explains why PostgreSQL's own choice of the ID is not safe.
/// </remarks>
internal static class NextTimeline
{
    /// <summary>
    /// Returns whether a timeline ID must be reserved in the DCS. That is the case if this node has no reservation, or
    /// if a higher ID has been reserved since.
    /// </summary>
    /// <remarks>
    /// The DCS can deny the write, for example if the agent's DCS user has write access only to Patroni's keys. The
    /// reservation is then skipped after one <c>loop_wait</c>, so that the cluster gets a primary. The reservation is
    /// not skipped if the DCS is unavailable, because another member could then become leader before the ID is
    /// recorded. A manual failover also skips it if the key has an unknown version.
    /// </remarks>
    public static bool MustBeReserved(NodeView view) =>
        !IsReserved(view)
        && !view.State.Promotion.CanSkipReservation
        && view.Cluster?.FindNewer(DcsRecord.Timelines) is null;

    public static Decision Reserve(NodeView view)
    {
        var timeline = GetFirstUnused(view);
        return new Decision.ReserveTimeline(
            timeline,
            new Reason(ReasonId.ReservingTimeline, new Facts { LocalTimeline = timeline })
        );
    }

    /// <summary>Returns the timeline ID to promote to.</summary>
    public static Timeline Choose(NodeView view) =>
        IsReserved(view) ? view.State.Promotion.ReservedTimeline : GetFirstUnused(view);

    private static bool IsReserved(NodeView view) =>
        view.State.Promotion.ReservedTimeline.IsKnown
        && view.Cluster?.Timelines.Highest == view.State.Promotion.ReservedTimeline;

    private static Timeline GetFirstUnused(NodeView view) =>
        // An ID above the maximum could not be read back from the DCS, so its reservation would never complete.
        new(Math.Min(GetHighestKnown(view).Value, Timeline.MaxId - 1) + 1);

    /// <summary>
    /// Returns the highest timeline ID in any source that this node has. Unlike
    /// <see cref="ClusterState.HighestTimeline"/>, it includes the timelines of the servers, whether or not a leader
    /// has recorded them. Members that have left also count, because a leader that died can return with its timeline.
    /// </summary>
    private static Timeline GetHighestKnown(NodeView view)
    {
        var highest = Timeline.Max(
            view.Timeline(),
            view.State.Divergence.LocalPrimaryTimeline,
            view.Directory()?.Checkpoint.Timeline ?? default
        );
        highest = Timeline.Max(
            highest,
            RememberedTimelines.GetNewest(view),
            view.State.Data.Record.HighestPosition.Timeline
        );
        foreach (var cluster in new[] { view.Cluster, view.State.Dcs.LastWithLeader }.OfType<ClusterState>())
        {
            highest = Timeline.Max(highest, cluster.Timelines.Highest, cluster.HistoryTimeline);
            highest = cluster.Members.Aggregate(highest, (max, member) => Timeline.Max(max, member.Timeline));
        }

        return view
            .State.Peers.Readings.Values.Select(reading => reading.Response)
            .OfType<PeerResponse.Answered>()
            .Aggregate(highest, (max, peer) => Timeline.Max(max, peer.Timeline));
    }
}
