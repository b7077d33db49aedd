using HaAgent.Core.Node;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>
/// Determines the timeline of the last leader from what the members remember. Unlike the timelines that the DCS
/// records, the result is not lowered by a rollback of the DCS.
/// </summary>
internal static class RememberedTimelines
{
    /// <summary>
    /// Returns the newest of the remembered timelines in this node's record, in the member keys, and in the responses
    /// of the polled members; unknown if there is none.
    /// </summary>
    public static Timeline GetNewest(NodeView view)
    {
        var fromMemberKeys = (view.Cluster?.Members ?? []).Select(member => member.RememberedTimeline);
        var fromResponses = Candidates
            .GetResponses(view)
            .Where(peer => !Candidates.IsDiverged(peer.Answer))
            .Select(peer => GetFromResponse(view, peer.Answer));
        return Timeline.Max([view.State.Data.Record.RememberedTimeline, .. fromMemberKeys, .. fromResponses]);
    }

    /// <summary>
    /// Returns the timeline that a polled member remembers, or its server's timeline if that is newer and counts.
    /// </summary>
    /// <remarks>
    /// A Patroni member remembers no timeline, and an agent misses that of a leader which never published it. But a
    /// server's timeline may come from a manual promotion. It therefore counts only if the DCS may have been rolled
    /// back, or if this node found its name in the leader key without an election.
    /// </remarks>
    private static Timeline GetFromResponse(NodeView view, PeerResponse.Answered response)
    {
        var remembered = response.RememberedTimeline ?? Timeline.Unknown;
        var isInherited = view.HasLeaderKey() && view.State.Leadership.Origin == LockOrigin.Inherited;
        return (isInherited || view.IsDcsRollbackSuspected()) && !response.Tags.NoFailover
            ? Timeline.Max(remembered, response.Timeline)
            : remembered;
    }
}
