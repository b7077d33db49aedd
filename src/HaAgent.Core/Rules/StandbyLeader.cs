using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>
/// Rules for the leader of a standby cluster. Its server follows the remote primary and is never promoted.
/// </summary>
/// <remarks>See docs/adr/0024-standby-clusters.md.</remarks>
internal static class StandbyLeader
{
    public static readonly ImmutableArray<Rule> All =
    [
        Rule.Automatic("C10", "Release the leader lock if this node is not eligible to lead.", ReleaseIfIneligible),
        Repair.CompareTimelines,
        .. SwitchoverRules.RequestChecks,
        new("C40", "Release the leader lock for a requested switchover or failover.", ReleaseForSwitchover),
        new("C90", "Continue as the standby leader.", ContinueAsStandbyLeader),
    ];

    private static Decision? ReleaseIfIneligible(NodeView view)
    {
        if (!view.HasLease() || WhyNotLead.Barred(view) is not { } reason)
        {
            return null;
        }

        return new ReleaseLease(Lsn.Unknown, view.Settings.Ttl, reason);
    }

    private static Decision? ReleaseForSwitchover(NodeView view)
    {
        if (SwitchoverRules.GetDueRequest(view) is not { } request)
        {
            return null;
        }

        // A standby cluster accepts no writes, so there is no server to stop and no final LSN to wait for. The next
        // leader receives the remaining WAL from the remote primary.
        var reason = new Reason(ReasonId.StandbyHandsOver, new Facts { Node = request.Candidate });
        return new ReleaseLease(Lsn.Unknown, view.Settings.LoopWait, reason);
    }

    private static Decision? ContinueAsStandbyLeader(NodeView view) =>
        new Wait(new Reason(ReasonId.LeadsStandbyCluster, new Facts { Node = view.Self }));
}
