using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Core.Reasons;

/// <summary>
/// Converts a <see cref="Reason"/> to the message in the log and the REST status. Where Patroni has a message for the
/// same situation, the text is exactly Patroni's, because tools match on it.
/// </summary>
public static class ReasonText
{
    /// <summary>Returns the message for a reason.</summary>
    /// <param name="self">This node's member name.</param>
    /// <param name="reason">The reason to describe.</param>
    /// <param name="now">The current time. Deadlines are shown relative to it.</param>
    /// <param name="isPaused">True to add Patroni's prefix <c>PAUSE: </c>.</param>
    public static string Render(NodeName self, Reason reason, Instant now, bool isPaused)
    {
        var text = RenderAuthority(self, reason, now)
            ?? RenderPreconditions(self, reason)
            ?? RenderBootstrap(reason)
            ?? RenderStoppedServer(reason)
            ?? RenderLeader(self, reason)
            ?? RenderHandover(reason)
            ?? RenderReplica(self, reason)
            ?? RenderElection(self, reason, now)
            ?? RenderPause(self, reason)
            ?? RenderRequestsAndShutdown(reason)
            ?? WriteGateReasonText.Render(reason)
            ?? WriteFaultReasonText.Render(reason)
            ?? reason.Id.ToString();
        return isPaused ? "PAUSE: " + text : text;
    }

    private static string FormatSeconds(Instant from, Instant to) =>
        FormattableString.Invariant($"{Math.Max(0, (to - from).TotalSeconds):0.0} s");

    private static string DescribeExpiry(Instant deadline, Instant now) =>
        deadline > now ? $"expires in {FormatSeconds(now, deadline)}" : $"expired {FormatSeconds(deadline, now)} ago";

    private static string? RenderAuthority(NodeName self, Reason reason, Instant now) =>
        (reason.Id, reason.Facts) switch
        {
            // The deadline is negative if this node has no write authority at all.
            (ReasonId.WriteAuthorityExpired, { Deadline.Ticks: < 0 }) =>
                "fencing: this node has no lease that allows it to accept writes",
            (ReasonId.WriteAuthorityExpired, var facts) => $"fencing: the lease {DescribeExpiry(facts.Deadline, now)}",
            (ReasonId.LockHeldByOtherMember, var facts) =>
                $"demoting self because I do not have the lock and I was a leader: {facts.Node} has it",
            (ReasonId.ReplacedByEarlyTakeover, var facts) =>
                $"fencing: {facts.Node} has been the primary on a newer timeline, so this server may lack commits",
            (ReasonId.LeaderKeyMissing, _) =>
                "demoted self because failed to update leader lock in DCS: the key is gone",
            (ReasonId.LeaseTooShortToStart, var facts) =>
                $"not starting as primary: the lease was not renewed in time and {DescribeExpiry(facts.Deadline, now)}",
            (ReasonId.LeaseAboutToExpire, var facts) =>
                $"fencing: the lease could not be renewed in time and {DescribeExpiry(facts.Deadline, now)}",
            (ReasonId.LockNotConfirmed, _) =>
                "fencing: PostgreSQL is running as primary, but its leader lock could not be confirmed in time",
            (ReasonId.GuardFired, _) =>
                "the lease guard terminated PostgreSQL because the agent missed its deadline; waiting for the processes to exit and the leader lock to be released",
            (ReasonId.GuardUnavailable, _) =>
                "the lease guard is not running and could not be started, so this node must not accept writes",
            (ReasonId.GuardStarting, _) => "waiting for the lease guard to start before this node can become leader",
            (ReasonId.WatchdogUnusable, var facts) =>
                $"Watchdog device is not usable: {facts.Text}; watchdog.mode is 'required', so this node must not lead",
            (ReasonId.FencingInProgress, _) => "fencing is in progress",
            (ReasonId.DcsUnavailable, _) => "DCS is not accessible",
            (ReasonId.DcsRequestPending, _) => "waiting for a response from the DCS",
            (ReasonId.RenewalDue, _) => $"renewing the leader lock of {self}",
            (ReasonId.RequestingFailsafe, var facts) =>
                $"the leader lock could not be renewed and {DescribeExpiry(facts.Deadline, now)}: requesting failsafe acknowledgements from all members",
            // The deadline is set only if the last failsafe request failed.
            (ReasonId.FailsafeActive, { Deadline.Ticks: > 0 } facts) =>
                $"not all members acknowledged the last failsafe request: this node stays primary on their earlier acknowledgement, which {DescribeExpiry(facts.Deadline, now)}",
            (ReasonId.FailsafeActive, _) =>
                "continue to run as a leader because failsafe mode is enabled and all members are accessible",
            (ReasonId.FailsafePromiseActive, var facts) =>
                $"not eligible to lead for another {FormatSeconds(now, facts.Deadline)}: {facts.Node} is running as primary in failsafe mode, and this node has acknowledged it",
            (ReasonId.NotListedInFailsafe, _) =>
                "not eligible to lead: this node is not listed in /failsafe, and the previous leader may still be running in failsafe mode",
            (ReasonId.ConfirmingLock, _) => "confirming the leader lock because PostgreSQL is running as primary",
            _ => null,
        };

    private static string? RenderPreconditions(NodeName self, Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.JobRunning, { Node.IsNone: false } facts) => $"updated leader lock during {facts.Text}",
            (ReasonId.JobRunning, var facts) => $"{facts.Text} in progress",
            (ReasonId.PermissionGranted, var facts) =>
                $"{facts.Node} is the running primary of this cluster: the local data directory may be changed",
            (ReasonId.PermissionDenied, _) =>
                "no running primary of this cluster is known, so the local data directory is not changed",
            (ReasonId.JobCanceledForElection, var facts) => $"canceling {facts.Text} because the cluster has no leader",
            (ReasonId.LockHeldDuringRepair, var facts) =>
                $"released leader key because a job is changing the data directory: {facts.Text}",
            (ReasonId.DirectoryUnreadable, var facts) => $"data directory is not accessible: {facts.Text}",
            (ReasonId.DirectoryInvalid, _) =>
                "data dir for the cluster is not empty, but system ID is invalid; consider doing reinitialize",
            (ReasonId.DirectoryInvalidWhileLeading, _) => "released leader key voluntarily as data dir not accessible",
            (ReasonId.BootstrapAbandoned, _) => "releasing the initialize key because the bootstrap was interrupted",
            (ReasonId.DirectoryReplacedWhileLeading, _) =>
                "released leader key: the data directory has been replaced (by a mount or a copy) since PostgreSQL ran, and may lack acknowledged commits",
            (ReasonId.DirectoryEmptyWhileLeading, _) =>
                "released leader key voluntarily as data dir empty and currently leader",
            (ReasonId.DirectoryIncomplete, _) => "removing a data directory whose creation was interrupted",
            (ReasonId.Held, _) => "a restore or a major upgrade is replacing the data",
            (ReasonId.GenerationMissed, _) =>
                "a restore, an upgrade or its rollback has made the local data obsolete, so PostgreSQL stays stopped",
            (ReasonId.DirectoryDamaged, _) =>
                $"not starting PostgreSQL because pg_rewind was interrupted; run haagentctl reinit <cluster> {self}",
            (ReasonId.DirectoryEmptyInPause, _) => "running with empty data directory",
            (ReasonId.SystemIdMismatch or ReasonId.SystemIdMismatchInPause, var facts) =>
                $"system ID mismatch, node {self} belongs to a different cluster: {facts.Text} != {facts.OtherText}",
            (ReasonId.DuplicateMemberName, _) =>
                $"another agent uses the name {self}; give each member a unique name. This agent exits without changing anything. If PostgreSQL runs as primary, the lease guard will stop it because this node does not hold the leader lock",
            (ReasonId.RunningAsReplicaWithoutInitialize, _) =>
                "No initialize key in DCS and PostgreSQL is running as replica, aborting start. Start the agent on the node running as primary first",
            (ReasonId.WritingSystemId, var facts) => $"recording system identifier {facts.Text}",
            (ReasonId.RestoringConfig, _) => "restoring the dynamic configuration because it is missing from the DCS",
            (ReasonId.LeaderKeyOrphaned, _) => "deleting the leader key because no member has held it for one ttl",
            _ => null,
        };

    private static string? RenderBootstrap(Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.AcquiringInitializeKey, _) => "trying to acquire initialize lock",
            (ReasonId.Bootstrapping, _) => "trying to bootstrap a new cluster",
            (ReasonId.BootstrapFailed, _) => "Failed to bootstrap cluster",
            (ReasonId.ClusterAlreadyExists, { Node.IsNone: false } facts) =>
                $"canceling the bootstrap because {facts.Node} has become the leader",
            (ReasonId.ClusterAlreadyExists, var facts) =>
                $"canceling the bootstrap because the DCS now holds a cluster with system identifier {facts.Text}",
            (ReasonId.BootstrapStillStarting, _) => "waiting for end of recovery after bootstrap",
            (ReasonId.RegisteringCluster, _) => "registering the new cluster in the DCS",
            (ReasonId.ClusterInitialized, _) => "initialized a new cluster",
            (ReasonId.CloneWithoutLeader, _) => "trying to bootstrap (without leader)",
            (ReasonId.CloneFromLeader, var facts) => $"trying to bootstrap from leader '{facts.Node}'",
            (ReasonId.CloneFromReplica, var facts) => $"trying to bootstrap from replica '{facts.Node}'",
            (ReasonId.CloneFromRemote, var facts) => $"trying to bootstrap a new standby leader from {facts.Node}",
            (ReasonId.WaitingForLeader, _) => "waiting for leader to bootstrap",
            (ReasonId.RepairBackoff, _) => "waiting before the next attempt to create the data directory",
            _ => null,
        };

    private static string? RenderStoppedServer(Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.RestartAfterCrash, var facts) => facts.Text ?? "starting primary after failure",
            (ReasonId.FailoverAfterCrash, _) => "stopped PostgreSQL to fail over after a crash",
            (ReasonId.CrashHandoverPolling, var facts) =>
                $"crash recovery would take about {facts.Remaining.TotalSeconds:0} s: checking whether a standby can take over at {facts.OtherLsn}",
            (ReasonId.CrashHandoverStoppingRecovery, var facts) =>
                $"a server process has crashed, and recovery would take about {facts.Remaining.TotalSeconds:0} s: stopping PostgreSQL to fail over to {facts.Node}",
            (ReasonId.SendingMissingWal, var facts) =>
                $"sending the WAL up to {facts.OtherLsn} to the standbys that lack some of it",
            (ReasonId.CrashHandoverConfirmed, var facts) =>
                $"released leader key after a crash: {facts.Node} has all WAL up to {facts.OtherLsn}, and crash recovery would take about {facts.Remaining.TotalSeconds:0} s",
            (ReasonId.StartAsReadOnly, _) => "starting as readonly because i had the session lock",
            (ReasonId.StartFailedAsLeader, _) => "removed leader key after trying and failing to start postgres",
            (ReasonId.StartFailedBackoff, var facts) =>
                $"failed to start postgres: {FailureCause.Classify(facts.RawError)}",
            (ReasonId.StartAsReplica, _) => "starting as a secondary",
            (ReasonId.StartAsStandbyLeader, _) => "starting as a standby leader because i had the session lock",
            (ReasonId.StartDuringDcsOutage, _) => "demoted self because DCS is not accessible and I was a leader",
            (ReasonId.RewindNeeded, { Node.IsNone: true }) =>
                "the local timeline has diverged from the cluster's; waiting for a leader to rewind from",
            (ReasonId.RewindNeeded, { Text: { } cause } facts) => $"rewinding from {facts.Node}, because {cause}",
            (ReasonId.RewindNeeded, var facts) =>
                $"the local timeline has diverged from the leader's; waiting to rewind from {facts.Node}",
            (ReasonId.CheckingDivergence, var facts) => $"comparing timelines with {facts.Node}",
            (ReasonId.RewindAwaitsCheckpoint, var facts) => $"Waiting for checkpoint on {facts.Node} before rewind",
            (ReasonId.CatchingUpFromReplica, var facts) =>
                $"following {facts.Node} to fetch WAL that the leader does not have",
            (ReasonId.SkippingIncompleteRecord, var facts) =>
                $"restarting PostgreSQL, because it waits for the rest of a WAL record at {facts.LocalLsn} that the leader's timeline lacks",
            (ReasonId.RemoveAfterDivergence, _) => "reinitializing due to diverged timelines",
            (ReasonId.RemoveAfterFailedRewind, _) => "reinitializing because pg_rewind failed",
            (ReasonId.StartingAsPrimary, var facts) => FormattableString.Invariant(
                $"PostgreSQL is still starting up, {Math.Max(0, (int)facts.Remaining.TotalSeconds)} seconds until timeout"
            ),
            (ReasonId.StartingAsReplica, _) => "Still starting up as a standby.",
            (ReasonId.LeaderStillStartingAsStandby, _) =>
                "released leader key because PostgreSQL is still starting up as a standby",
            (ReasonId.StartTimedOut, _) => "stopped PostgreSQL because of startup timeout",
            (ReasonId.StartTimedOutWithoutCandidate, _) =>
                "primary start has timed out, but continuing to wait because failover is not possible",
            (ReasonId.ServerNotResponding, var facts) =>
                $"PostgreSQL is running but does not respond: {FailureCause.Classify(facts.RawError)}",
            _ => null,
        };

    private static string? RenderLeader(NodeName self, Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.Leading, _) => $"no action. I am ({self}), the leader with the lock",
            (ReasonId.AcquiringAsPrimary, _) => "acquired session lock as a leader",
            (ReasonId.SwitchoverPollingCandidates, _) => "polling the candidates before the switchover",
            (ReasonId.SwitchoverAwaitsStreaming, _) =>
                "waiting for a candidate to resume streaming and to catch up before the switchover",
            (ReasonId.SwitchoverStoppingPrimary, var facts) => facts.Node.IsNone
                ? "switchover: demoting myself"
                : $"switchover: demoting myself in favor of {facts.Node}",
            (ReasonId.DemotingInStandbyCluster, var facts) =>
                $"cannot be a real primary in a standby cluster: shutting down in order to follow {facts.Node}",
            (ReasonId.LeadingStandbyCluster, _) => $"no action. I am ({self}), the standby leader with the lock",
            (ReasonId.StandbyLeaderSwitchover, { Node.IsNone: true }) =>
                "switchover: released leader key; the next leader will follow the remote primary",
            (ReasonId.StandbyLeaderSwitchover, var facts) =>
                $"switchover: released leader key for {facts.Node}, which will follow the remote primary",
            (ReasonId.RequestNamesOtherLeader, var facts) => $"leader name does not match: {facts.Node} != {self}",
            (ReasonId.RequestNamesSelf, var facts) => $"{facts.Text}: I am already the leader, no need to {facts.Text}",
            (ReasonId.RequestHasNoHealthyCandidate, var facts) =>
                $"{facts.Text}: no healthy members found, {facts.Text} is not possible",
            (ReasonId.RequestWouldLoseSlots, var facts) => $"{facts.Text}",
            (ReasonId.RequestCandidateChosenInSite, var facts) =>
                $"switchover: choosing {facts.Node} in site {facts.Text}",
            (ReasonId.RequestCandidateChosen, var facts) =>
                $"switchover: choosing {facts.Node}, because other members lag in replay or may lack logical slots",
            (ReasonId.RequestNeedsCandidateInPause, var facts) =>
                $"{facts.Text}: a specific candidate is required in a paused state",
            (ReasonId.RequestAwaitsSchedule, var facts) =>
                $"no action. I am ({self}), the leader with the lock; a switchover is scheduled at {facts.Text}",
            (ReasonId.RequestScheduleDue, var facts) => $"starting the switchover that was scheduled at {facts.Text}",
            (ReasonId.RuleFailed, var facts) =>
                $"no action because of an internal error in the rule set \"{facts.Text}\"",
            (ReasonId.RequestOverdue, var facts) =>
                $"{facts.Text}: clearing the request because it is overdue by more than 1.5 * loop_wait",
            (ReasonId.RequestAlreadyAttempted, var facts) =>
                $"{facts.Text}: clearing the request because the attempt failed",
            _ => null,
        };

    private static string? RenderHandover(Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.HandoverConfirmed, var facts) =>
                $"released leader key: a candidate has all WAL up to {facts.OtherLsn}",
            (ReasonId.HandoverUnconfirmedAtShutdown, var facts) =>
                $"released leader key at shutdown; no candidate confirmed {facts.OtherLsn}",
            (ReasonId.HandoverPollingCandidates, var facts) =>
                $"checking whether a candidate has all WAL up to {facts.OtherLsn}",
            (ReasonId.HandoverAwaitsCandidate, var facts) =>
                $"waiting for a candidate to receive all WAL up to {facts.OtherLsn}",
            (ReasonId.HandoverTimedOut, var facts) =>
                $"no candidate confirmed {facts.OtherLsn} in time: starting again as primary",
            (ReasonId.HandoverStoppingImmediately, _) =>
                "no candidate confirmed the final LSN in time: stopping PostgreSQL immediately",
            (ReasonId.HandoverCanceledByPause, _) =>
                "a switchover without a candidate cannot finish during a pause: starting again as primary",
            (ReasonId.HandoverStopFailed, _) =>
                "PostgreSQL did not shut down cleanly, so no candidate is known to have all WAL: starting again as primary",
            (ReasonId.WaitingForServerExit, _) => "waiting for PostgreSQL to exit",
            _ => null,
        };

    private static string? RenderReplica(NodeName self, Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.Following, var facts) =>
                $"no action. I am ({self}), a secondary, and following a leader ({facts.Node})",
            (ReasonId.NotStreaming, var facts) =>
                $"no action. I am ({self}), a secondary, and not streaming from any member; the leader is {facts.Node}",
            (ReasonId.LogicalSlotsMissing, var facts) => $"Copying logical slots [{facts.Text}] from the primary",
            (ReasonId.DivergedNeedsReinit, var facts) =>
                $"timeline {facts.LocalTimeline} has diverged from the leader {facts.Node}, so this replica neither streams nor serves reads. The settings allow no automatic repair. Run haagentctl reinit",
            (ReasonId.RewindFailed, var facts) =>
                $"pg_rewind from {facts.Node} failed, so this replica neither streams nor serves reads. The warning \"rewind failed\" in this log gives the cause. Fix it and restart the agent, or run haagentctl reinit",
            (ReasonId.EarlyTakeoverPolling, _) => "polling the other synchronous standbys before an early takeover",
            (ReasonId.TakingOverEarly, var facts) =>
                $"early takeover: the host of {facts.Node} does not respond, and no member has answered the challenge",
            (ReasonId.EarlyTakeoverObserved, var facts) =>
                $"the host of {facts.Node} does not respond, and this node would take over now if haagent.early_takeover were on",
            (ReasonId.ReadyToTakeOver, var facts) => $"ready to take over from {facts.Node}",
            (ReasonId.ReservingTimeline, var facts) =>
                $"reserving timeline {facts.LocalTimeline} in the DCS before the promotion",
            (ReasonId.PromotionCheckCancelsJob, var facts) => $"canceling {facts.Text} to check for missing commits",
            (ReasonId.ReceivingRemainingWal, var facts) =>
                $"receiving the remaining WAL from {facts.Node} before the promotion",
            (ReasonId.Promoting, _) => "promoted self to leader by acquiring session lock",
            (ReasonId.PromotionFailed, _) => "released the leader lock because the promotion failed",
            (ReasonId.PromotionStalled, var facts) => FormattableString.Invariant(
                $"the promotion has made no progress for {facts.Remaining.TotalSeconds:0} s; {facts.Text}"
            ),
            (ReasonId.PromotionKeepsFailing, _) =>
                "not joining the election for one ttl, because the promotion of this node has failed repeatedly or timed out",
            (ReasonId.RunningPrePromote, _) => "running the pre_promote script before the promotion",
            (ReasonId.PrePromoteFailed, _) => "Promotion cancelled because the pre-promote script failed",
            (ReasonId.PrePromoteCanceled, _) =>
                "canceled the pre_promote script because this node will not be promoted now (during a pause, an operator must name this node as the candidate)",
            (ReasonId.PromotionInProgress, _) => "updated leader lock during promote",
            (ReasonId.PromotionAwaitsCheckpointer, _) =>
                "delaying the promotion until the checkpointer has loaded synchronous_standby_names",
            _ => null,
        };

    private static string? RenderElection(NodeName self, Reason reason, Instant now) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.NoFailoverTag, _) => "following a different leader because I am not allowed to promote",
            (ReasonId.UnsupportedSettings, var facts) =>
                $"not joining the election: this version does not support {facts.Text}, and ignoring the setting could lose commits",
            (ReasonId.PositionUnknown, _) => "not joining the election: the local WAL position is unknown",
            (ReasonId.Abstaining, _) =>
                "not joining the election: this node has just lost or released the leader lock, or failed to acquire it",
            (ReasonId.PrimaryRaceBackoff, var facts) => FormattableString.Invariant(
                $"My ({self}) wal position moved since last heart beat loop, {Math.Ceiling(facts.Remaining.TotalSeconds)} seconds until leader race"
            ),
            (ReasonId.LeaseExpiredEarly, var facts) =>
                $"the lease of {facts.Node} expired earlier than expected: checking whether {facts.Node} is still primary",
            (ReasonId.LagTooLarge, var facts) =>
                $"My wal position exceeds maximum replication lag ({facts.LocalLsn} behind {facts.OtherLsn} by more than {facts.MaximumLag})",
            (ReasonId.NotSynchronous, _) =>
                $"not joining the election: {self} is not a synchronous standby and may lack acknowledged commits",
            (ReasonId.QuorumNotReached, var facts) =>
                $"waiting for a quorum: {facts.Text} more of the synchronous standbys must confirm that they are not ahead",
            (ReasonId.BehindReleasedLeader, var facts) =>
                $"{facts.Node} released the leader lock at {facts.OtherLsn}, but this node is at {facts.LocalLsn}: waiting up to {FormatSeconds(now, facts.Deadline)} for unreachable members that may have all WAL",
            (ReasonId.TimelineBehind, var facts) =>
                $"My timeline {facts.LocalTimeline} is behind last known cluster timeline {facts.OtherTimeline}",
            (ReasonId.PollingPeers or ReasonId.WaitingForPeers, _) =>
                "the cluster has no leader: polling the other members for their WAL positions",
            (ReasonId.PrimaryStillAlive, var facts) => $"Primary ({facts.Node}) is still alive",
            (ReasonId.PeerIsAhead, var facts) when facts.OtherLsn < facts.LocalLsn =>
                $"following a different leader because i am not the healthiest node ({facts.Node} is on a newer timeline that forked before my position {facts.LocalLsn})",
            (ReasonId.PeerIsAhead, var facts) =>
                $"following a different leader because i am not the healthiest node ({facts.Node} is at {facts.OtherLsn}, I am at {facts.LocalLsn})",
            (ReasonId.ReplayPaused, var facts) =>
                $"following a different leader because i am not the healthiest node ({facts.Node} has the same WAL position, and my replay is paused)",
            (ReasonId.PeerIsInPreferredSite, var facts) =>
                $"following a different leader because i am not the healthiest node ({facts.Node} is in the preferred site)",
            (ReasonId.PeerHasHigherPriority, var facts) =>
                $"following a different leader because i am not the healthiest node ({facts.Node} has a higher failover_priority)",
            (ReasonId.PeerHasLessToReplay, var facts) =>
                $"yielding to {facts.Node}, which has the same WAL and much less of it left to replay",
            (ReasonId.PeerHasMoreSlots, var facts) =>
                $"following a different leader because i am not the healthiest node ({facts.Node} has more logical slots)",
            (ReasonId.PeerTlsFailed, var facts) =>
                $"{facts.Node} is up and may be ahead, but cannot be polled because of a TLS error: waiting up to {FormatSeconds(now, facts.Deadline)}",
            (ReasonId.YieldingToRequestedCandidate, { Node.IsNone: true }) =>
                "leaving the lock to the other members because this node was asked to step down",
            (ReasonId.YieldingToRequestedCandidate, var facts) =>
                $"leaving the lock to the requested candidate {facts.Node}",
            (ReasonId.AcquiringAsRequestedCandidate or ReasonId.AcquiringAsBestCandidate, _) =>
                "trying to acquire the leader lock",
            _ => null,
        };

    private static string? RenderPause(NodeName self, Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.PauseNotRunning, _) => "postgres is not running",
            (ReasonId.PauseReleaseNotRunning, _) => "removed leader lock because postgres is not running",
            (ReasonId.PauseReleaseNotPrimary, _) => "removed leader lock because postgres is not running as primary",
            (ReasonId.PausePrimaryWithoutLock, _) => "continue to run as primary without lock",
            (ReasonId.PauseReplica, { Node.IsNone: true }) => $"no action. I am ({self})",
            (ReasonId.PauseReplica, var facts) =>
                $"no action. I am ({self}), a secondary, and following a leader ({facts.Node})",
            (ReasonId.PauseWaitingToPromote, _) => "waiting to become primary after promote...",
            (ReasonId.PauseRestartReplica, _) => "starting after demotion",
            _ => null,
        };

    private static string? RenderRequestsAndShutdown(Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.RequestAdmitted, { Text: { } action }) => $"accepted an operator's request for {action}",
            (ReasonId.RequestAdmitted, _) => "accepted an operator's request",
            (ReasonId.FailsafeAcknowledged, var facts) => $"acknowledging {facts.Node} as primary in failsafe mode",
            (ReasonId.RequestRejected, var facts) => $"an operator's request was rejected: {facts.Text}",
            (ReasonId.RequestPollingCandidates, _) =>
                "polling the candidates before responding to an operator's request",
            (ReasonId.RestartStopping, _) => "restarting PostgreSQL at an operator's request",
            (ReasonId.RestartStarting, _) => "starting PostgreSQL to complete the requested restart",
            (ReasonId.ScheduledRestartDue, var facts) => $"starting the restart that was scheduled at {facts.Text}",
            (ReasonId.ScheduledRestartDropped, var facts) =>
                $"dropping the restart that was scheduled at {facts.Text}: {facts.OtherText}",
            (ReasonId.ReinitStopping, var facts) => $"stopping PostgreSQL to reinitialize it from {facts.Node}",
            (ReasonId.ReinitRemovingData, var facts) =>
                $"removing the data directory to reinitialize it, after verifying that {facts.Node} is the running primary",
            (ReasonId.ReinitAwaitsLeader, var facts) =>
                $"waiting for {facts.Node} to run as primary before reinitializing",
            (ReasonId.ReinitCancelsJob, var facts) => $"canceling {facts.Text} for a forced reinitialize",
            (ReasonId.ShutdownInPause, _) => "Leader key is not deleted and Postgresql is not stopped due paused state",
            (ReasonId.WaitingForSyncRelease, _) => "Waiting for primary to release us from synchronous standby",
            (ReasonId.ShutdownStoppingPrimary or ReasonId.ShutdownStoppingServer, _) =>
                "stopping PostgreSQL before the agent exits",
            (ReasonId.ShutdownCancelsJob, var facts) => $"canceling {facts.Text} before the agent exits",
            (ReasonId.ShutdownReleasingLock, _) => "released leader key at shutdown",
            (ReasonId.ShutdownComplete, _) => "the shutdown is complete",
            _ => null,
        };
}
