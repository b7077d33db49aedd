namespace HaAgent.Core.Node;

/// <summary>The part of <see cref="ReasonText"/> for the write gate and for a rollback of the DCS.</summary>
internal static class GateReasonText
{
    /// <returns>Null if the reason belongs to another part.</returns>
    public static string? Render(Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.GateReadsWal, _) => "reading the end of the local WAL before starting PostgreSQL",
            (ReasonId.GatePollsMembers, _) => "polling the other members before becoming primary",
            (ReasonId.GateRecoversFirst, var f) =>
                $"starting as a standby, to be promoted to a new timeline, because {f.Text}",
            (ReasonId.DataBehind, var f) =>
                $"refusing to become primary: the local WAL ends at {f.Mine} on timeline {f.MyTimeline}, but this node "
                    + $"had reached {f.Theirs} on timeline {f.TheirTimeline}, so its data was restored or reverted",
            (ReasonId.DataUnverified, _) =>
                "refusing to become primary: /sync names this node, but its data directory may have been replaced "
                    + "since, and has not caught up with a primary",
            (ReasonId.NewerTimelineKnown, var f) =>
                $"refusing to become primary: the local data is on timeline {f.MyTimeline}, but the cluster has reached "
                    + $"timeline {f.TheirTimeline}",
            (ReasonId.AnotherIsPrimary, var f) => $"refusing to become primary: {f.Node} is running as primary",
            (ReasonId.AnotherHasMoreWal, var f) =>
                $"refusing to become primary: {f.Node} has WAL up to {f.Theirs}, and the local WAL ends at {f.Mine}",
            (ReasonId.BehindStatus, var f) =>
                $"refusing to become primary without an election: /status shows {f.Theirs}, and the local WAL ends at "
                    + $"{f.Mine}",
            (ReasonId.NotElectable, _) =>
                "refusing to become primary without an election: /sync does not show that this node has every commit",
            (ReasonId.WalStillArrives, _) =>
                "refusing to become primary: still receiving WAL from the previous primary; stop its PostgreSQL or start "
                    + "its agent",
            (ReasonId.NewerHistoryKept, var f) =>
                $"the local history on timeline {f.MyTimeline} may be newer than the leader's, so it is "
                    + "neither rewound nor removed",
            (ReasonId.ReclaimLock, _) => "reclaiming the leader lock after a rollback of the DCS",
            (ReasonId.RepairConfig, _) => "replacing the older dynamic configuration that the DCS was rolled back to",
            (ReasonId.RequestFromRollback, var f) =>
                $"clearing a {f.Text} request that a rollback of the DCS brought back",
            (ReasonId.LockFromRollback, _) =>
                "refusing to become primary without an election: the leader key may come from a rollback of the DCS",
            (ReasonId.AwaitsReclaim, var f) =>
                $"waiting {Math.Ceiling(f.Span.TotalSeconds):0} s for the primary to reclaim the leader lock after a "
                    + "rollback of the DCS",
            _ => null,
        };
}
