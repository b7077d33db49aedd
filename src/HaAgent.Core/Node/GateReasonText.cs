namespace HaAgent.Core.Node;

/// <summary>The part of <see cref="ReasonText"/> that covers the write gate and a rollback of the DCS.</summary>
internal static class GateReasonText
{
    /// <summary>Returns the text for a reason, or null if the reason belongs to another part.</summary>
    public static string? Render(Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.GateReadsWal, _) => "reading the end of the local WAL before starting PostgreSQL",
            (ReasonId.GatePollsMembers, _) => "polling the other members before becoming primary",
            (ReasonId.GateRecoversFirst, var facts) =>
                $"starting as a standby, to be promoted to a new timeline, because {facts.Text}",
            (ReasonId.DataBehind, var facts) =>
                $"refusing to become primary: the local WAL ends at {facts.Mine} on timeline {facts.MyTimeline}, but this node "
                    + $"had reached {facts.Theirs} on timeline {facts.TheirTimeline}, so its data was restored or reverted",
            (ReasonId.DataUnverified, _) =>
                "refusing to become primary: /sync names this node, but its data directory may have been replaced "
                    + "since, and has not caught up with a primary",
            (ReasonId.NewerTimelineKnown, var facts) =>
                $"refusing to become primary: the local data is on timeline {facts.MyTimeline}, but the cluster has reached "
                    + $"timeline {facts.TheirTimeline}",
            (ReasonId.AnotherIsPrimary, var facts) => $"refusing to become primary: {facts.Node} is running as primary",
            (ReasonId.AnotherHasMoreWal, var facts) =>
                $"refusing to become primary: {facts.Node} has WAL up to {facts.Theirs}, and the local WAL ends at {facts.Mine}",
            (ReasonId.BehindStatus, var facts) =>
                $"refusing to become primary without an election: /status shows {facts.Theirs}, and the local WAL ends at "
                    + $"{facts.Mine}",
            (ReasonId.NotElectable, _) =>
                "refusing to become primary without an election: /sync does not show that this node has every commit",
            (ReasonId.WalStillArrives, _) =>
                "refusing to become primary: still receiving WAL from the previous primary; stop its PostgreSQL or start "
                    + "its agent",
            (ReasonId.NewerHistoryKept, var facts) =>
                $"the local history on timeline {facts.MyTimeline} may be newer than the leader's, so it is "
                    + "neither rewound nor removed",
            (ReasonId.ReclaimLock, _) => "reclaiming the leader lock after a rollback of the DCS",
            (ReasonId.RepairConfig, _) => "replacing the older dynamic configuration that the DCS was rolled back to",
            (ReasonId.RequestFromRollback, var facts) =>
                $"clearing a {facts.Text} request that a rollback of the DCS brought back",
            (ReasonId.LockFromRollback, _) =>
                "refusing to become primary without an election: the leader key may come from a rollback of the DCS",
            (ReasonId.AwaitsReclaim, var facts) =>
                $"waiting {Math.Ceiling(facts.Span.TotalSeconds):0} s for the primary to reclaim the leader lock after a "
                    + "rollback of the DCS",
            _ => null,
        };
}
