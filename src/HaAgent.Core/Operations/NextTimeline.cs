using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;

namespace HaAgent.Core.Operations;

/// <summary>The number of the timeline that a promotion begins: one that no server of this cluster has used (S7).</summary>
/// <remarks>docs/adr/0015 tells why PostgreSQL's own choice is not enough.</remarks>
internal static class NextTimeline
{
    /// <summary>The store does not know the number that this node is about to take, or somebody has taken a higher one since.</summary>
    /// <remarks>
    /// Not for longer than a <c>loop_wait</c> if the store denies it (its user may write Patroni's keys only): that must not leave the
    /// cluster without a primary. A store that is silent denies nothing: another may lead before this node can write the number down.
    /// </remarks>
    public static bool MustBeReserved(NodeView v) => !IsReserved(v) && !v.State.Promotion.MayGoWithoutNumber;

    public static Decision Reserve(NodeView v) =>
        new Decision.ReserveTimeline(Unused(v), new(ReasonId.TimelineReserved, new() { MyTimeline = Unused(v) }));

    /// <summary>The number to promote to.</summary>
    public static Timeline Of(NodeView v) => IsReserved(v) ? v.State.Promotion.Reserved : Unused(v);

    private static bool IsReserved(NodeView v) =>
        v.State.Promotion.Reserved.IsKnown && v.Cluster?.Timelines.Highest == v.State.Promotion.Reserved;

    // A number above the limit could not be read back from the DCS, so its reservation would never complete.
    private static Timeline Unused(NodeView v) => new(Math.Min(HighestKnown(v).Value, Timeline.Limit - 1) + 1);

    /// <summary>Also of members that are gone: a server that died as leader comes back with its timeline.</summary>
    private static Timeline HighestKnown(NodeView v)
    {
        var highest = Timeline.Max(
            v.Timeline(),
            v.State.Lineage.WroteOn,
            v.Directory()?.Checkpoint.Timeline ?? default
        );
        highest = Timeline.Max(highest, Eligibility.NewestTimeline(v), v.State.Data.Record.Reached.Timeline);
        foreach (var cluster in new[] { v.Cluster, v.State.Store.LastLed }.OfType<ClusterState>())
        {
            highest = Timeline.Max(highest, cluster.Timelines.Highest, cluster.ClusterTimeline);
            highest = cluster.Members.Aggregate(highest, (most, member) => Timeline.Max(most, member.Timeline));
        }

        return v
            .State.Peers.Answers.Values.Select(reading => reading.Answer)
            .OfType<PeerAnswer.Answered>()
            .Aggregate(highest, (most, peer) => Timeline.Max(most, peer.Timeline));
    }
}
