using HaAgent.Core.Model;

namespace HaAgent.Core.Node;

/// <summary>
/// Converts a <see cref="Reason"/> to the message in the log and the REST status. Where Patroni has a message for the
/// same situation, the text is exactly Patroni's, because tools match on it.
/// </summary>
public static class ReasonText
{
    /// <summary>Returns the message for a reason.</summary>
    /// <param name="self">This node's member name.</param>
    /// <param name="reason">The reason to describe.</param>
    /// <param name="paused">True to add Patroni's prefix <c>PAUSE: </c>.</param>
    public static string Render(NodeName self, Reason reason, bool paused)
    {
        var text = Authority(self, reason)
            ?? RenderPreconditions(self, reason)
            ?? RenderBootstrap(reason)
            ?? Stopped(reason)
            ?? Leading(self, reason)
            ?? RenderHandover(reason)
            ?? Replica(self, reason)
            ?? RenderElection(self, reason)
            ?? Paused(self, reason)
            ?? Ending(reason)
            ?? GateReasonText.Render(reason)
            ?? reason.Id.ToString();
        return paused ? "PAUSE: " + text : text;
    }

    private static string? Authority(NodeName self, Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.AuthorityRanOut, { At.Ticks: < 0 }) =>
                "fencing: this node has no lease that allows it to accept writes",
            (ReasonId.AuthorityRanOut, var f) => $"fencing: the lease expired at {f.At} (boot clock)",
            (ReasonId.AnotherLeads, var f) =>
                $"demoting self because I do not have the lock and I was a leader: {f.Node} has it",
            (ReasonId.LeaderKeyGone, _) => "demoted self because failed to update leader lock in DCS: the key is gone",
            (ReasonId.TooLateToBegin, var f) =>
                $"not starting as primary: the lease was not renewed in time and ends at {f.At} (boot clock)",
            (ReasonId.AuthorityNearlyRanOut, var f) =>
                $"fencing: the lease could not be renewed in time and ends at {f.At} (boot clock)",
            (ReasonId.AdoptionNotConfirmed, _) =>
                "fencing: PostgreSQL is running as primary, but its leader lock could not be confirmed in time",
            (ReasonId.GuardFired, _) =>
                "the lease guard terminated PostgreSQL because the agent missed its deadline; waiting for the processes to exit and the leader lock to be released",
            (ReasonId.NoGuard, _) =>
                "the lease guard is not running and could not be started, so this node must not accept writes",
            (ReasonId.GuardStarting, _) => "waiting for the lease guard to start before this node can become leader",
            (ReasonId.WatchdogUnusable, var f) =>
                $"Watchdog device is not usable: {f.Text}; watchdog.mode is 'required', so this node must not lead",
            (ReasonId.FencingUnderWay, _) => "fencing is in progress",
            (ReasonId.StoreSilent, _) => "DCS is not accessible",
            (ReasonId.LeaseRequestUnderWay, _) => "waiting for a response from the DCS",
            (ReasonId.RenewalDue, _) => $"renewing the leader lock of {self}",
            (ReasonId.MembersAsked, var f) =>
                $"the leader lock could not be renewed and expires at {f.At} (boot clock): requesting failsafe acknowledgements from all members",
            (ReasonId.MembersAgree, _) =>
                "continue to run as a leader because failsafe mode is enabled and all members are accessible",
            (ReasonId.HasPromised, var f) =>
                $"not eligible to lead until {f.At} (boot clock): {f.Node} is running as primary in failsafe mode, and this node has acknowledged it",
            (ReasonId.NotInFailsafe, _) =>
                "not eligible to lead: this node is not listed in /failsafe, and the previous leader may still be running in failsafe mode",
            (ReasonId.ConfirmAdoption, _) => "confirming the leader lock because PostgreSQL is running as primary",
            _ => null,
        };

    private static string? RenderPreconditions(NodeName self, Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.JobRunning, { Node.IsNobody: false } f) => $"updated leader lock during {f.Text}",
            (ReasonId.JobRunning, var f) => $"{f.Text} in progress",
            (ReasonId.PermitGranted, var f) =>
                $"{f.Node} is the running primary of this cluster: the local data directory may be changed",
            (ReasonId.PermitRefused, _) =>
                "no running primary of this cluster is known, so the local data directory is not changed",
            (ReasonId.ComparisonPointless, var f) => $"canceling {f.Text} because the cluster has no leader",
            (ReasonId.LeaderUnderRepair, var f) =>
                $"released leader key because a job is changing the data directory: {f.Text}",
            (ReasonId.DirectoryUnreadable, var f) => $"data directory is not accessible: {f.Text}",
            (ReasonId.DirectoryForeign, _) =>
                "data dir for the cluster is not empty, but system ID is invalid; consider doing reinitialize",
            (ReasonId.DirectoryForeignWhileLeading, _) => "released leader key voluntarily as data dir not accessible",
            (ReasonId.ClaimVoid, _) => "releasing the initialize key because the bootstrap was interrupted",
            (ReasonId.DirectoryReplacedWhileLeading, _) =>
                "released leader key: the data directory has been replaced (by a mount or a copy) since PostgreSQL ran, and may lack acknowledged commits",
            (ReasonId.DirectoryEmptyWhileLeading, _) =>
                "released leader key voluntarily as data dir empty and currently leader",
            (ReasonId.DirectoryUnfinished, _) => "removing a data directory whose creation was interrupted",
            (ReasonId.DirectoryDamaged, _) =>
                $"not starting PostgreSQL because pg_rewind was interrupted; run haagentctl reinit <cluster> {self}",
            (ReasonId.DirectoryEmptyInPause, _) => "running with empty data directory",
            (ReasonId.SystemIdMismatch or ReasonId.SystemIdMismatchInPause, var f) =>
                $"system ID mismatch, node {self} belongs to a different cluster: {f.Text} != {f.OtherText}",
            (ReasonId.NameTaken, _) =>
                $"another agent uses the name {self}; give each member a unique name. This agent exits without changing anything. If PostgreSQL runs as primary, the lease guard will stop it because this node does not hold the leader lock",
            (ReasonId.RunningAsReplicaWithoutInitialize, _) =>
                "No initialize key in DCS and PostgreSQL is running as replica, aborting start. Start the agent on the node running as primary first",
            (ReasonId.RecordInitialize, var f) => $"recording system identifier {f.Text}",
            (ReasonId.RestoreConfig, _) => "restoring the dynamic configuration because it is missing from the DCS",
            _ => null,
        };

    private static string? RenderBootstrap(Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.MayBootstrap, _) => "trying to acquire initialize lock",
            (ReasonId.WonInitialize, _) => "trying to bootstrap a new cluster",
            (ReasonId.BootstrapFailed, _) => "Failed to bootstrap cluster",
            (ReasonId.BootstrappedByAnother, { Node.IsNobody: false } f) =>
                $"canceling the bootstrap because {f.Node} has become the leader",
            (ReasonId.BootstrappedByAnother, var f) =>
                $"canceling the bootstrap because the DCS now holds a cluster with system identifier {f.Text}",
            (ReasonId.BootstrapStillStarting, _) => "waiting for end of recovery after bootstrap",
            (ReasonId.RecordBootstrap, _) => "registering the new cluster in the DCS",
            (ReasonId.FirstLeader, _) => "initialized a new cluster",
            (ReasonId.CloneWithoutLeader, _) => "trying to bootstrap (without leader)",
            (ReasonId.CloneFromLeader, var f) => $"trying to bootstrap from leader '{f.Node}'",
            (ReasonId.CloneFromReplica, var f) => $"trying to bootstrap from replica '{f.Node}'",
            (ReasonId.CloneFromRemote, var f) => $"trying to bootstrap a new standby leader from {f.Node}",
            (ReasonId.WaitingForLeader, _) => "waiting for leader to bootstrap",
            (ReasonId.RepairBackOff, _) => "waiting before the next attempt to create the data directory",
            _ => null,
        };

    private static string? Stopped(Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.CrashRestart, _) => "starting primary after failure",
            (ReasonId.CrashYield, _) => "stopped PostgreSQL to fail over after a crash",
            (ReasonId.StartAsReadOnly, _) => "starting as readonly because i had the session lock",
            (ReasonId.StartFailedAsLeader, _) => "removed leader key after trying and failing to start postgres",
            (ReasonId.StartFailedBackOff, var f) => $"failed to start postgres: {f.Text}",
            (ReasonId.StartAsReplica, _) => "starting as a secondary",
            (ReasonId.StartAsStandbyLeader, _) => "starting as a standby leader because i had the session lock",
            (ReasonId.StartAfterSilence, _) => "demoted self because DCS is not accessible and I was a leader",
            (ReasonId.RewindNeeded, { Node.IsNobody: true }) =>
                "the local timeline has diverged from the cluster's; waiting for a leader to rewind from",
            (ReasonId.RewindNeeded, var f) =>
                $"the local timeline has diverged from the leader's; waiting to rewind from {f.Node}",
            (ReasonId.RewindCheckDue, var f) => $"comparing timelines with {f.Node}",
            (ReasonId.RewindAwaitsCheckpoint, var f) => $"Waiting for checkpoint on {f.Node} before rewind",
            (ReasonId.DivergedDiscard, _) => "reinitializing due to diverged timelines",
            (ReasonId.RewindFailedDiscard, _) => "reinitializing because pg_rewind failed",
            (ReasonId.StartingAsPrimary, var f) => FormattableString.Invariant(
                $"PostgreSQL is still starting up, {Math.Max(0, (int)f.Span.TotalSeconds)} seconds until timeout"
            ),
            (ReasonId.StartingAsReplica, _) => "Still starting up as a standby.",
            (ReasonId.LeaderStartsAsStandby, _) =>
                "released leader key because PostgreSQL is still starting up as a standby",
            (ReasonId.StartTimedOut, _) => "stopped PostgreSQL because of startup timeout",
            (ReasonId.StartTimedOutNobodyElse, _) =>
                "primary start has timed out, but continuing to wait because failover is not possible",
            (ReasonId.StateNotKnown, var f) => $"PostgreSQL is running but does not respond: {f.Text}",
            _ => null,
        };

    private static string? Leading(NodeName self, Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.Steady, _) => $"no action. I am ({self}), the leader with the lock",
            (ReasonId.NoLeaderPrimary, _) => "acquired session lock as a leader",
            (ReasonId.SwitchoverCheckPeers, _) => "polling the candidates before the switchover",
            (ReasonId.SwitchoverAwaitsStreams, _) =>
                "PostgreSQL has just started: waiting for a candidate to resume streaming before the switchover",
            (ReasonId.HandingOver, var f) => f.Node.IsNobody
                ? "switchover: demoting myself"
                : $"switchover: demoting myself in favor of {f.Node}",
            (ReasonId.NoPrimaryInStandbyCluster, var f) =>
                $"cannot be a real primary in a standby cluster: shutting down in order to follow {f.Node}",
            (ReasonId.LeadsStandbyCluster, _) => $"no action. I am ({self}), the standby leader with the lock",
            (ReasonId.StandbyHandsOver, { Node.IsNobody: true }) =>
                "switchover: released leader key; the next leader will follow the remote primary",
            (ReasonId.StandbyHandsOver, var f) =>
                $"switchover: released leader key for {f.Node}, which will follow the remote primary",
            (ReasonId.RequestNamesOtherLeader, var f) => $"leader name does not match: {f.Node} != {self}",
            (ReasonId.RequestNamesSelf, var f) => $"{f.Text}: I am already the leader, no need to {f.Text}",
            (ReasonId.RequestNoCandidate, var f) => $"{f.Text}: no healthy members found, {f.Text} is not possible",
            (ReasonId.RequestLosesSlots, var f) => $"{f.Text}",
            (ReasonId.RequestCandidateChosen, var f) =>
                $"switchover: choosing {f.Node}, because other members may lack copies of the logical slots",
            (ReasonId.RequestNeedsCandidateInPause, var f) =>
                $"{f.Text}: a specific candidate is required in a paused state",
            (ReasonId.RequestAwaitsSchedule, var f) =>
                $"no action. I am ({self}), the leader with the lock; a switchover is scheduled at {f.Text}",
            (ReasonId.RequestScheduleDue, var f) => $"starting the switchover that was scheduled at {f.Text}",
            (ReasonId.RuleFailed, var f) => $"no action because of an internal error in the rule set \"{f.Text}\"",
            (ReasonId.RequestStale, var f) =>
                $"{f.Text}: clearing the request because it is overdue by more than 1.5 * loop_wait",
            (ReasonId.SwitchoverTriedAlready, var f) => $"{f.Text}: clearing the request because the attempt failed",
            _ => null,
        };

    private static string? RenderHandover(Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.HandOverConfirmed, var f) => $"released leader key: a candidate has all WAL up to {f.Theirs}",
            (ReasonId.HandOverForShutdown, var f) =>
                $"released leader key at shutdown; no candidate confirmed {f.Theirs}",
            (ReasonId.HandOverAsk, var f) => $"checking whether a candidate has all WAL up to {f.Theirs}",
            (ReasonId.HandOverWaiting, var f) => $"waiting for a candidate to receive all WAL up to {f.Theirs}",
            (ReasonId.HandOverNobody, var f) => $"no candidate confirmed {f.Theirs} in time: starting again as primary",
            (ReasonId.HandOverEndAtOnce, _) =>
                "no candidate confirmed the final LSN in time: stopping PostgreSQL immediately",
            (ReasonId.HandOverCalledOff, _) =>
                "a switchover without a candidate cannot finish during a pause: starting again as primary",
            (ReasonId.HandOverBroken, _) =>
                "PostgreSQL did not shut down cleanly, so no candidate is known to have all WAL: starting again as primary",
            (ReasonId.HandOverAwaitExit, _) => "waiting for PostgreSQL to exit",
            _ => null,
        };

    private static string? Replica(NodeName self, Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.Following, var f) => $"no action. I am ({self}), a secondary, and following a leader ({f.Node})",
            (ReasonId.FollowingNobody, var f) =>
                $"no action. I am ({self}), a secondary, and not streaming from any member; the leader is {f.Node}",
            (ReasonId.LogicalSlotsMissing, var f) => $"Copying logical slots [{f.Text}] from the primary",
            (ReasonId.DivergedAndLeft, var f) =>
                $"timeline {f.MyTimeline} has diverged from the leader {f.Node}, so this replica neither streams nor serves reads. The settings allow no automatic repair: run haagentctl reinit",
            (ReasonId.AwaitingHandOver, var f) => $"ready to take over from {f.Node}",
            (ReasonId.TimelineReserved, var f) => $"reserving timeline {f.MyTimeline} in the DCS before the promotion",
            (ReasonId.PromotionCheckCancelsJob, var f) => $"canceling {f.Text} to check for missing commits",
            (ReasonId.RemoteMayHaveMore, var f) => $"receiving the remaining WAL from {f.Node} before the promotion",
            (ReasonId.PromoteWonTheLease, _) => "promoted self to leader by acquiring session lock",
            (ReasonId.PromoteFailed, _) => "released the leader lock because the promotion failed",
            (ReasonId.PrePromoteAsked, _) => "running the pre_promote script before the promotion",
            (ReasonId.PrePromoteRefused, _) => "Promotion cancelled because the pre-promote script failed",
            (ReasonId.PrePromoteCalledOff, _) =>
                "canceled the pre_promote script because this node will not be promoted now (during a pause, an operator must name it)",
            (ReasonId.PromoteStillRunning, _) => "updated leader lock during promote",
            (ReasonId.PromoteAwaitsCheckpointer, _) =>
                "delaying the promotion until the checkpointer has loaded synchronous_standby_names",
            _ => null,
        };

    private static string? RenderElection(NodeName self, Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.NotAllowed, _) => "following a different leader because I am not allowed to promote",
            (ReasonId.UnsupportedSettings, var f) =>
                $"not joining the election: this version does not support {f.Text}, and ignoring that could lose commits",
            (ReasonId.PositionUnknown, _) => "not joining the election: the local WAL position is unknown",
            (ReasonId.HeldBack, _) =>
                "not joining the election: this node has just released the leader lock or failed to acquire it",
            (ReasonId.PrimaryStillWrites, var f) => FormattableString.Invariant(
                $"My ({self}) wal position moved since last heart beat loop, {Math.Ceiling(f.Span.TotalSeconds)} seconds until leader race"
            ),
            (ReasonId.EarlyExpiryAsk, var f) =>
                $"the lease of {f.Node} expired earlier than expected: checking whether {f.Node} is still primary",
            (ReasonId.LagTooLarge, var f) =>
                $"My wal position exceeds maximum replication lag ({f.Mine} behind {f.Theirs} by more than {f.Bound})",
            (ReasonId.NotSynchronous, _) =>
                $"not joining the election: {self} is not a synchronous standby and may lack acknowledged commits",
            (ReasonId.QuorumNotReached, var f) =>
                $"waiting for a quorum: {f.Text} more of the synchronous standbys must confirm that they are not ahead",
            (ReasonId.GivenAwayAhead, var f) =>
                $"{f.Node} released the leader lock at {f.Theirs}, but this node is at {f.Mine}: waiting until {f.At} for unreachable members that may have all WAL",
            (ReasonId.TimelineBehind, var f) =>
                $"My timeline {f.MyTimeline} is behind last known cluster timeline {f.TheirTimeline}",
            (ReasonId.RaceAskPeers or ReasonId.RacePeersAsked, _) =>
                "the cluster has no leader: polling the other members for their WAL positions",
            (ReasonId.AnotherIsAlive, var f) => $"Primary ({f.Node}) is still alive",
            (ReasonId.AnotherIsAhead, var f) when f.Theirs < f.Mine =>
                $"following a different leader because i am not the healthiest node ({f.Node} is on a newer timeline that forked before my position {f.Mine})",
            (ReasonId.AnotherIsAhead, var f) =>
                $"following a different leader because i am not the healthiest node ({f.Node} is at {f.Theirs}, I am at {f.Mine})",
            (ReasonId.AnotherReplays, var f) =>
                $"following a different leader because i am not the healthiest node ({f.Node} has the same WAL position, and my replay is paused)",
            (ReasonId.AnotherHasPriority, var f) =>
                $"following a different leader because i am not the healthiest node ({f.Node} has a higher failover_priority)",
            (ReasonId.AnotherHasSlots, var f) =>
                $"following a different leader because i am not the healthiest node ({f.Node} has more logical slots)",
            (ReasonId.AnotherIsUnheard, var f) =>
                $"{f.Node} is up and may be ahead, but cannot be polled because of a TLS error: waiting until {f.At}",
            (ReasonId.CandidateShouldLead, { Node.IsNobody: true }) =>
                "leaving the lock to the other members because this node was asked to step down",
            (ReasonId.CandidateShouldLead, var f) => $"leaving the lock to the requested candidate {f.Node}",
            (ReasonId.RequestedCandidate or ReasonId.Healthiest, _) => "trying to acquire the leader lock",
            _ => null,
        };

    private static string? Paused(NodeName self, Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.PauseNotRunning, _) => "postgres is not running",
            (ReasonId.PauseReleaseNotRunning, _) => "removed leader lock because postgres is not running",
            (ReasonId.PauseReleaseNotPrimary, _) => "removed leader lock because postgres is not running as primary",
            (ReasonId.PausePrimaryWithoutLease, _) => "continue to run as primary without lock",
            (ReasonId.PauseReplica, { Node.IsNobody: true }) => $"no action. I am ({self})",
            (ReasonId.PauseReplica, var f) =>
                $"no action. I am ({self}), a secondary, and following a leader ({f.Node})",
            (ReasonId.PauseWaitingToPromote, _) => "waiting to become primary after promote...",
            (ReasonId.PauseRestartReplica, _) => "starting after demotion",
            _ => null,
        };

    private static string? Ending(Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.RequestAdmitted, _) => "an operator's request was admitted",
            (ReasonId.PromiseAdmitted, var f) => $"acknowledging {f.Node} as primary in failsafe mode",
            (ReasonId.RequestRefused, var f) => $"an operator's request was rejected: {f.Text}",
            (ReasonId.RequestCheckPeers, _) => "polling the candidates before responding to an operator's request",
            (ReasonId.RestartBegins, _) => "restarting PostgreSQL at an operator's request",
            (ReasonId.RestartStarts, _) => "starting PostgreSQL to complete the requested restart",
            (ReasonId.ScheduledRestartDue, var f) => $"starting the restart that was scheduled at {f.Text}",
            (ReasonId.ScheduledRestartDropped, var f) =>
                $"dropping the restart that was scheduled at {f.Text}: {f.OtherText}",
            (ReasonId.ReinitBegins, var f) => $"stopping PostgreSQL to reinitialize it from {f.Node}",
            (ReasonId.ReinitDiscards, var f) =>
                $"removing the data directory to reinitialize it, after verifying that {f.Node} is the running primary",
            (ReasonId.ReinitAwaitsLeader, var f) => $"waiting for {f.Node} to run as primary before reinitializing",
            (ReasonId.ReinitCancelsJob, var f) => $"canceling {f.Text} for a forced reinitialize",
            (ReasonId.EndPaused, _) => "Leader key is not deleted and Postgresql is not stopped due paused state",
            (ReasonId.AwaitsSyncRelease, _) => "Waiting for primary to release us from synchronous standby",
            (ReasonId.EndStopPrimary or ReasonId.EndStopReplica, _) => "stopping PostgreSQL before the agent exits",
            (ReasonId.EndCancelJob, var f) => $"canceling {f.Text} before the agent exits",
            (ReasonId.EndRelease, _) => "released leader key at shutdown",
            (ReasonId.End, _) => "the agent is exiting",
            _ => null,
        };
}
