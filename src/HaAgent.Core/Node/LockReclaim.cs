using HaAgent.Core.Model;

namespace HaAgent.Core.Node;

/// <summary>After a rollback of the DCS, the running leader puts its name back into the leader key.</summary>
/// <remarks>docs/adr/0028-dcs-rollback.md.</remarks>
internal static class LockReclaim
{
    /// <summary>Whether the leader key, whatever it holds, is a leftover that this node may overwrite.</summary>
    public static bool IsAllowed(NodeView v)
    {
        var isInTime = v.At < v.State.Leadership.ReclaimUntil && !v.Guard.Fired && !v.State.Server.IsBeingFenced;
        return isInTime && v.Running() && v.Cluster is not null && !v.IsNamedOtherwise() && !HasSuccessor(v);
    }

    /// <summary>
    /// After a rollback the DCS no longer knows the primary's lease, which may be valid for another <c>ttl</c>.
    /// </summary>
    /// <returns>A wait for that primary; null if there was no rollback, or if the time has passed.</returns>
    public static Decision.Wait? AwaitPrimary(NodeView v)
    {
        if (v.State.Store.Rollback?.NoticedAt + v.Settings.Ttl is not { } until || v.At >= until)
        {
            return null;
        }

        var reason = new Reason(ReasonId.AwaitsReclaim, new() { Span = until - v.At });
        return new(reason, Instant.Min(until, v.At + Candidates.Fresh));
    }

    /// <summary>The holder of the key has been promoted since this server was.</summary>
    private static bool HasSuccessor(NodeView v)
    {
        if (
            !v.LeaderIsAnother()
            || v.Settings.Standby is not null
            || v.Cluster is not { LeaderMember: { } holder } cluster
        )
        {
            return false;
        }

        var own = Timeline.Max(v.Timeline(), v.State.Lineage.WroteOn);
        return cluster.HighestTimeline > own
            || holder.Role == "promoted"
            || (holder is { IsRunning: true, IsPrimaryByRole: true } && holder.Timeline >= own);
    }
}
