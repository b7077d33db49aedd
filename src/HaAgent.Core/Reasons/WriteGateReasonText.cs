namespace HaAgent.Core.Reasons;

/// <summary>
/// The part of <see cref="ReasonText"/> that covers DCS rollbacks and the write gate, which runs the checks before a
/// server becomes writable.
/// </summary>
internal static class WriteGateReasonText
{
    /// <summary>
    /// Returns the message for a reason, or null if the reason concerns neither the write gate nor a DCS rollback.
    /// </summary>
    public static string? Render(Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.ReadingWalEnd, _) => "reading the end of the local WAL before starting PostgreSQL",
            (ReasonId.WriteGatePollingMembers, _) => "polling the other members before becoming primary",
            (ReasonId.WriteGateRequiresPromotion, var facts) =>
                $"starting as a standby, to be promoted to a new timeline, because {facts.Text}",
            (ReasonId.DataBehind, var facts) =>
                $"refusing to become primary: the local WAL ends at {facts.LocalLsn} on timeline {facts.LocalTimeline}, but this node "
                    + $"had reached {facts.OtherLsn} on timeline {facts.OtherTimeline}, so its data was restored or reverted, or its WAL is damaged",
            (ReasonId.ReplayingBeforePromotion, var facts) =>
                $"replaying the WAL from {facts.LocalLsn} to {facts.OtherLsn} before becoming primary",
            (ReasonId.ReplayCanceled, _) => "no longer waiting for replay, because the promotion cannot continue",
            (ReasonId.WalDamaged, var facts) =>
                $"refusing to become primary: the local WAL is damaged at {facts.LocalLsn}, and this node had received WAL up to {facts.OtherLsn}",
            (ReasonId.FetchingDamagedWal, var facts) =>
                $"restarting PostgreSQL to fetch the damaged WAL at {facts.LocalLsn} again from {facts.Node}",
            (ReasonId.LeavingAbandonedTimeline, _) =>
                "restarting PostgreSQL, because it waits for a timeline that the cluster has abandoned",
            (ReasonId.DataUnverified, _) =>
                "refusing to become primary: /sync names this node, but its data directory may have been replaced "
                    + "after /sync was written, and has not caught up with a primary",
            (ReasonId.NewerTimelineKnown, var facts) =>
                $"refusing to become primary: the local data is on timeline {facts.LocalTimeline}, but the cluster has reached "
                    + $"timeline {facts.OtherTimeline}",
            (ReasonId.PeerIsPrimary, var facts) => $"refusing to become primary: {facts.Node} is running as primary",
            (ReasonId.PeerHasMoreWal, var facts) =>
                $"refusing to become primary: {facts.Node} has WAL up to {facts.OtherLsn}, and the local WAL ends at {facts.LocalLsn}",
            (ReasonId.BehindLeaderOptime, var facts) =>
                $"refusing to become primary without an election: /status shows {facts.OtherLsn}, and the local WAL ends at "
                    + $"{facts.LocalLsn}",
            (ReasonId.SyncStateUnproven, _) =>
                "refusing to become primary without an election: /sync does not show that this node has every commit",
            (ReasonId.StillReceivingWal, _) =>
                "refusing to become primary: the previous primary may still accept writes, or a replica is still receiving WAL from it",
            (ReasonId.NewerHistoryKept, var facts) =>
                $"the local history on timeline {facts.LocalTimeline} may be newer than the leader's, so it is "
                    + "neither rewound nor removed",
            (ReasonId.StandbyConfigLost, _) =>
                "refusing to become primary: this was a standby cluster before a rollback of the DCS, so its source may still accept writes",
            (ReasonId.ReclaimingLock, _) => "reclaiming the leader lock after a rollback of the DCS",
            (ReasonId.ReplacingRolledBackConfig, _) =>
                "replacing the older dynamic configuration that the DCS was rolled back to",
            (ReasonId.RequestFromRollback, var facts) =>
                $"clearing a {facts.Text} request that a rollback of the DCS brought back",
            (ReasonId.LockFromRollback, _) =>
                "refusing to become primary without an election: the leader key may come from a rollback of the DCS",
            (ReasonId.WaitingForReclaim, var facts) =>
                $"waiting {Math.Ceiling(facts.Remaining.TotalSeconds):0} s for the primary to reclaim the leader lock after a "
                    + "rollback of the DCS",
            _ => null,
        };
}
