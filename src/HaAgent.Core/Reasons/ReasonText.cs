using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using static HaAgent.Core.Reasons.ReasonId;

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
        var text = Describe(self, reason.Id, reason.Facts, now) ?? reason.Id.ToString();
        return isPaused ? "PAUSE: " + text : text;
    }

    private static string FormatSeconds(Instant from, Instant to) => $"{Math.Max(0, (to - from).TotalSeconds):0.0} s";

    private static string DescribeExpiry(Instant deadline, Instant now) =>
        deadline > now ? $"expires in {FormatSeconds(now, deadline)}" : $"expired {FormatSeconds(deadline, now)} ago";

    private static string? Describe(NodeName self, ReasonId id, Facts facts, Instant now) =>
        id switch
        {
            // Write authority
            // The deadline is negative if this node has no write authority at all.
            WriteAuthorityExpired when facts.Deadline.Ticks < 0 =>
                "fencing: this node has no lease that allows it to accept writes",
            WriteAuthorityExpired => $"fencing: the lease {DescribeExpiry(facts.Deadline, now)}",
            LockHeldByOtherMember =>
                $"demoting self because I do not have the lock and I was a leader: {facts.Node} has it",
            ReplacedByEarlyTakeover =>
                $"{facts.Node} has deposed this primary in an early takeover, so it may lack commits. It rejoins as a standby, in a pause only after \"haagentctl resume\"",
            CommitsDoNotWait => $"fencing: the DCS is unreachable, a standby may have taken over, and {facts.Text}",
            LeaderKeyMissing => "demoted self because failed to update leader lock in DCS: the key is gone",
            LeaseTooShortToStart =>
                $"not starting as primary: the lease was not renewed in time and {DescribeExpiry(facts.Deadline, now)}",
            LeaseAboutToExpire =>
                $"fencing: the lease could not be renewed in time and {DescribeExpiry(facts.Deadline, now)}",
            LockNotConfirmed =>
                "fencing: PostgreSQL is running as primary, but its leader lock could not be confirmed in time",
            GuardFired =>
                "the lease guard terminated PostgreSQL because the agent missed its deadline; waiting for the processes to exit and the leader lock to be released",
            GuardStarting => "waiting for the lease guard to start before this node can become leader",
            WatchdogUnusable =>
                $"Watchdog device is not usable: {facts.Text}; watchdog.mode is 'required', so this node must not lead",
            FencingInProgress => "fencing is in progress",
            DcsUnavailable => "DCS is not accessible",
            DcsRequestPending => "waiting for a response from the DCS",
            RenewalDue => $"renewing the leader lock of {self}",
            RequestingFailsafe =>
                $"the leader lock could not be renewed and {DescribeExpiry(facts.Deadline, now)}: requesting failsafe acknowledgements from all members",
            // The deadline is set only if the last failsafe request failed.
            FailsafeActive when facts.Deadline.Ticks > 0 =>
                $"not all members acknowledged the last failsafe request: this node stays primary on their earlier acknowledgement, which {DescribeExpiry(facts.Deadline, now)}",
            FailsafeActive =>
                "continue to run as a leader because failsafe mode is enabled and all members are accessible",
            FailsafePromiseActive =>
                $"not eligible to lead for another {FormatSeconds(now, facts.Deadline)}: {facts.Node} is running as primary in failsafe mode, and this node has acknowledged it",
            NotListedInFailsafe =>
                "not eligible to lead: this node is not listed in /failsafe, and the previous leader may still be running in failsafe mode",
            ConfirmingLock => "confirming the leader lock because PostgreSQL is running as primary",

            // Jobs and preconditions
            JobRunning when !facts.Node.IsNone => $"updated leader lock during {facts.Text}",
            JobRunning => $"{facts.Text} in progress",
            PermissionGranted =>
                $"{facts.Node} is the running primary of this cluster: the local data directory may be changed",
            PermissionDenied =>
                "no running primary of this cluster is known, so the local data directory is not changed",
            JobCanceledForElection => $"canceling {facts.Text} because the cluster has no leader",
            JobSourceLost => $"canceling {facts.Text} because its source sends nothing, and {facts.Node} is the leader",
            LockHeldDuringRepair => $"released leader key because a job is changing the data directory: {facts.Text}",
            DirectoryUnreadable => $"data directory is not accessible: {facts.Text}",
            DirectoryInvalid =>
                "data dir for the cluster is not empty, but system ID is invalid; consider doing reinitialize",
            DirectoryInvalidWhileLeading => "released leader key voluntarily as data dir not accessible",
            BootstrapAbandoned => "releasing the initialize key because the bootstrap was interrupted",
            DirectoryReplacedWhileLeading =>
                "released leader key: the data directory has been replaced (by a mount or a copy) since PostgreSQL ran, and may lack acknowledged commits",
            DirectoryEmptyWhileLeading => "released leader key voluntarily as data dir empty and currently leader",
            DirectoryIncomplete =>
                $"PostgreSQL must not run, because the creation of the data directory was interrupted; run haagentctl reinit <cluster> {self}, or empty the directory if the cluster has no leader",
            Held => "a restore or a major upgrade is replacing the data",
            DcsAbandoned => "the cluster was recovered with another etcd, so PostgreSQL must not run under this one",
            GenerationMissed =>
                "a restore, an upgrade or its rollback has made the local data obsolete, so PostgreSQL stays stopped",
            DirectoryDamaged =>
                $"not starting PostgreSQL because pg_rewind was interrupted; run haagentctl reinit <cluster> {self}",
            DirectoryEmptyInPause => "running with empty data directory",
            SystemIdMismatch or SystemIdMismatchInPause =>
                $"system ID mismatch, node {self} belongs to a different cluster: {facts.Text} != {facts.OtherText}",
            ServerIsUnrelated =>
                $"system ID mismatch, node {self} belongs to a different cluster: {facts.Text} != {facts.OtherText}. The agent has not stopped or changed the running server. Check scope and postgresql.data_dir",
            DuplicateMemberName =>
                $"another agent uses the name {self}; give each member a unique name. This agent exits without changing anything. If PostgreSQL runs as primary, the lease guard will stop it because this node does not hold the leader lock",
            RunningAsReplicaWithoutInitialize =>
                "No initialize key in DCS and PostgreSQL is running as replica, aborting start. Start the agent on the node running as primary first",
            WritingSystemId => $"recording system identifier {facts.Text}",
            RestoringConfig => "restoring the dynamic configuration because it is missing from the DCS",
            LeaderKeyOrphaned => "deleting the leader key because no member has held it for one ttl",

            // Bootstrap and replica creation
            AcquiringInitializeKey => "trying to acquire initialize lock",
            Bootstrapping => "trying to bootstrap a new cluster",
            BootstrapFailed => "Failed to bootstrap cluster",
            ClusterAlreadyExists when !facts.Node.IsNone =>
                $"canceling the bootstrap because {facts.Node} has become the leader",
            ClusterAlreadyExists =>
                $"canceling the bootstrap because the DCS now holds a cluster with system identifier {facts.Text}",
            BootstrapStillStarting => "waiting for end of recovery after bootstrap",
            RegisteringCluster => "registering the new cluster in the DCS",
            ClusterInitialized => "initialized a new cluster",
            CloneWithoutLeader => "trying to bootstrap (without leader)",
            CloneFromLeader => $"trying to bootstrap from leader '{facts.Node}'",
            CloneFromReplica => $"trying to bootstrap from replica '{facts.Node}'",
            CloneFromRemote => $"trying to bootstrap a new standby leader from {facts.Node}",
            WaitingForLeader => "waiting for leader to bootstrap",
            RepairBackoff => "waiting before the next attempt to create the data directory",

            // Stopped or starting server
            RestartAfterCrash => facts.Text ?? "starting primary after failure",
            FailoverAfterCrash => "stopped PostgreSQL to fail over after a crash",
            CrashHandoverPolling =>
                $"crash recovery would take {facts.Remaining.TotalSeconds:0} s or more: checking whether a standby can take over at {facts.OtherLsn}",
            CrashHandoverStoppingRecovery =>
                $"a server process has crashed, and recovery would take {facts.Remaining.TotalSeconds:0} s or more: stopping PostgreSQL to fail over to {facts.Node}",
            SendingMissingWal => $"sending the WAL up to {facts.OtherLsn} to the standbys that lack some of it",
            CrashHandoverConfirmed =>
                $"released leader key after a crash: {facts.Node} has all WAL up to {facts.OtherLsn}, and crash recovery would take {facts.Remaining.TotalSeconds:0} s or more",
            StartAsReadOnly => "starting as readonly because i had the session lock",
            StartFailedAsLeader => "removed leader key after trying and failing to start postgres",
            StartFailedBackoff => $"failed to start postgres: {FailureCause.Classify(facts.RawError)}",
            StartAsReplica => "starting as a secondary",
            StartAsStandbyLeader => "starting as a standby leader because i had the session lock",
            StartDuringDcsOutage => "demoted self because DCS is not accessible and I was a leader",
            RewindNeeded when facts.Node.IsNone =>
                "the local timeline has diverged from the cluster's; waiting for a leader to rewind from",
            RewindNeeded when facts.Text is { } cause => $"rewinding from {facts.Node}, because {cause}",
            RewindNeeded => $"the local timeline has diverged from the leader's; waiting to rewind from {facts.Node}",
            CheckingDivergence => $"comparing timelines with {facts.Node}",
            RewindAwaitsCheckpoint => $"Waiting for checkpoint on {facts.Node} before rewind",
            CatchingUpFromReplica => $"following {facts.Node} to fetch WAL that the leader does not have",
            SkippingIncompleteRecord =>
                $"restarting PostgreSQL, because it waits for the rest of a WAL record at {facts.LocalLsn} that the leader's timeline lacks",
            RemoveAfterDivergence => "reinitializing due to diverged timelines",
            RemoveAfterFailedRewind => "reinitializing because pg_rewind failed",
            StartingAsPrimary =>
                $"PostgreSQL is still starting up, {Math.Max(0, (int)facts.Remaining.TotalSeconds)} seconds until timeout",
            StartingAsReplica => "Still starting up as a standby.",
            LeaderStillStartingAsStandby => "released leader key because PostgreSQL is still starting up as a standby",
            StartTimedOut => "stopped PostgreSQL because of startup timeout",
            StartTimedOutWithoutCandidate =>
                "primary start has timed out, but continuing to wait because failover is not possible",
            StartStoppedForFailover => $"stopping PostgreSQL during its recovery for a manual failover to {facts.Node}",
            ServerNotResponding =>
                $"PostgreSQL is running but does not respond: {FailureCause.Classify(facts.RawError)}",

            // Leader
            Leading => $"no action. I am ({self}), the leader with the lock",
            AcquiringAsPrimary => "acquired session lock as a leader",
            SwitchoverPollingCandidates => "polling the candidates before the switchover",
            SwitchoverAwaitsStreaming =>
                "waiting for a candidate to resume streaming and to catch up before the switchover",
            SwitchoverStoppingPrimary => facts.Node.IsNone
                ? "switchover: demoting myself"
                : $"switchover: demoting myself in favor of {facts.Node}",
            DemotingInStandbyCluster =>
                $"cannot be a real primary in a standby cluster: shutting down in order to follow {facts.Node}",
            LeadingStandbyCluster => $"no action. I am ({self}), the standby leader with the lock",
            StandbyLeaderSwitchover when facts.Node.IsNone =>
                "switchover: released leader key; the next leader will follow the remote primary",
            StandbyLeaderSwitchover =>
                $"switchover: released leader key for {facts.Node}, which will follow the remote primary",
            RequestNamesOtherLeader => $"leader name does not match: {facts.Node} != {self}",
            RequestNamesSelf => $"{facts.Text}: I am already the leader, no need to {facts.Text}",
            RequestHasNoHealthyCandidate => $"{facts.Text}: no healthy members found, {facts.Text} is not possible",
            RequestWouldLoseSlots => $"{facts.Text}",
            SwitchoverWouldLoseWal =>
                $"switchover is not possible: {facts.Text}, and no candidate is known to have all WAL. To accept a possible loss of commits, use failover instead",
            FailoverWouldLoseWal =>
                $"failover is not possible: {facts.Node} has WAL that {facts.Text} lacks ({facts.Node} is at {facts.OtherLsn}, {facts.Text} at {facts.LocalLsn}). Choose a member that has this WAL, or accept its loss with --allow-data-loss (REST API: allow_data_loss)",
            RequestCandidateChosenInSite => $"switchover: choosing {facts.Node} in site {facts.Text}",
            RequestCandidateChosen =>
                $"switchover: choosing {facts.Node}, because other members lag in replay or may lack logical slots",
            RequestNeedsCandidateInPause => $"{facts.Text}: a specific candidate is required in a paused state",
            RequestAwaitsSchedule =>
                $"no action. I am ({self}), the leader with the lock; a switchover is scheduled at {facts.Text}",
            RequestScheduleDue => $"starting the switchover that was scheduled at {facts.Text}",
            RuleFailed => $"no action because of an internal error in the rule set \"{facts.Text}\"",
            RequestOverdue => $"{facts.Text}: clearing the request because it is overdue by more than 1.5 * loop_wait",
            RequestAlreadyAttempted => $"{facts.Text}: clearing the request because the attempt failed",

            // Handover
            HandoverConfirmed => $"released leader key: a candidate has all WAL up to {facts.OtherLsn}",
            HandoverUnconfirmedAtShutdown =>
                $"released leader key at shutdown; no candidate confirmed {facts.OtherLsn}",
            HandoverPollingCandidates => $"checking whether a candidate has all WAL up to {facts.OtherLsn}",
            HandoverAwaitsCandidate => $"waiting for a candidate to receive all WAL up to {facts.OtherLsn}",
            HandoverTimedOut => $"no candidate confirmed {facts.OtherLsn} in time: starting again as primary",
            HandoverStoppingImmediately =>
                "no candidate confirmed the final LSN in time: stopping PostgreSQL immediately",
            HandoverCanceledByPause =>
                "a switchover without a candidate cannot finish during a pause: starting again as primary",
            HandoverStopFailed =>
                "PostgreSQL did not shut down cleanly, so no candidate is known to have all WAL: starting again as primary",
            WaitingForServerExit => "waiting for PostgreSQL to exit",

            // Replica and promotion
            Following => $"no action. I am ({self}), a secondary, and following a leader ({facts.Node})",
            NotStreaming =>
                $"no action. I am ({self}), a secondary, and not streaming from any member; the leader is {facts.Node}",
            LogicalSlotsMissing => $"Copying logical slots [{facts.Text}] from the primary",
            DivergedNeedsReinit =>
                $"timeline {facts.LocalTimeline} has diverged from the leader {facts.Node}, so this replica neither streams nor serves reads. The settings allow no automatic repair. Run haagentctl reinit",
            RewindFailed =>
                $"pg_rewind from {facts.Node} failed, so this replica neither streams nor serves reads. The warning \"rewind failed\" in this log gives the cause. Fix it and restart the agent, or run haagentctl reinit",
            TakingOverEarly =>
                $"early takeover: the host of {facts.Node} does not respond, and no member has answered the challenge",
            EarlyTakeoverObserved =>
                $"the host of {facts.Node} does not respond, and this node would take over now if haagent.early_takeover were on",
            ReadyToTakeOver => $"ready to take over from {facts.Node}",
            ReservingTimeline => $"reserving timeline {facts.LocalTimeline} in the DCS before the promotion",
            ReceivingRemainingWal => $"receiving the remaining WAL from {facts.Node} before the promotion",
            Promoting => "promoted self to leader by acquiring session lock",
            PromotionFailed => "released the leader lock because the promotion failed",
            PromotionStalled =>
                $"the promotion has made no progress for {facts.Remaining.TotalSeconds:0} s; {facts.Text}",
            PromotionKeepsFailing =>
                "not joining the election for one ttl, because the promotion of this node has failed repeatedly or timed out",
            RunningPrePromote => "running the pre_promote script before the promotion",
            PrePromoteFailed => "Promotion cancelled because the pre-promote script failed",
            PrePromoteCanceled =>
                "canceled the pre_promote script because this node will not be promoted now (during a pause, an operator must name this node as the candidate)",
            PromotionInProgress => "updated leader lock during promote",
            PromotionAwaitsCheckpointer =>
                "delaying the promotion until the checkpointer has loaded synchronous_standby_names",
            PromotionAwaitsSyncKey => "delaying the promotion until /sync no longer lists the lost members",

            // Election
            NoFailoverTag => "following a different leader because I am not allowed to promote",
            UnsupportedSettings =>
                $"not joining the election: this version does not support {facts.Text}, and ignoring the setting could lose commits",
            PositionUnknown => "not joining the election: the local WAL position is unknown",
            Abstaining =>
                "not joining the election: this node has just lost or released the leader lock, or failed to acquire it",
            PrimaryRaceBackoff =>
                $"My ({self}) wal position moved since last heart beat loop, {Math.Ceiling(facts.Remaining.TotalSeconds)} seconds until leader race",
            LeaseExpiredEarly =>
                $"the lease of {facts.Node} was revoked: waiting up to {Math.Ceiling(facts.Remaining.TotalSeconds):0} s until that server has stopped",
            LagTooLarge =>
                $"My wal position exceeds maximum replication lag ({facts.LocalLsn} behind {facts.OtherLsn} by more than {facts.MaximumLag})",
            NotSynchronous =>
                $"not joining the election: {self} is not a synchronous standby and may lack acknowledged commits",
            QuorumNotReached =>
                $"waiting for a quorum: {facts.Text} more of the synchronous standbys must confirm that they are not ahead",
            BehindReleasedLeader =>
                $"{facts.Node} released the leader lock at {facts.OtherLsn}, but this node is at {facts.LocalLsn}: waiting up to {FormatSeconds(now, facts.Deadline)} for unreachable members that may have all WAL",
            BehindStoppedLeader =>
                $"not joining the election: {facts.Node} was shut down cleanly at {facts.OtherLsn} on timeline {facts.OtherTimeline}, and this node lacks some of that WAL, which only {facts.Node} may have",
            TimelineBehind =>
                $"My timeline {facts.LocalTimeline} is behind last known cluster timeline {facts.OtherTimeline}",
            PollingPeers or WaitingForPeers =>
                "the cluster has no leader: polling the other members for their WAL positions",
            PrimaryStillAlive => $"Primary ({facts.Node}) is still alive",
            PeerIsAhead when facts.OtherLsn < facts.LocalLsn =>
                $"following a different leader because i am not the healthiest node ({facts.Node} is on a newer timeline that forked before my position {facts.LocalLsn})",
            PeerIsAhead =>
                $"following a different leader because i am not the healthiest node ({facts.Node} is at {facts.OtherLsn}, I am at {facts.LocalLsn})",
            ReplayPaused =>
                $"following a different leader because i am not the healthiest node ({facts.Node} has the same WAL position, and my replay is paused)",
            PeerIsInPreferredSite =>
                $"following a different leader because i am not the healthiest node ({facts.Node} is in the preferred site)",
            PeerHasHigherPriority =>
                $"following a different leader because i am not the healthiest node ({facts.Node} has a higher failover_priority)",
            PeerHasLessToReplay => $"yielding to {facts.Node}, which has the same WAL and less of it left to replay",
            PeerHasMoreSlots =>
                $"following a different leader because i am not the healthiest node ({facts.Node} has more logical slots)",
            PeerTlsFailed =>
                $"{facts.Node} is up and may be ahead, but cannot be polled because of a TLS error: waiting up to {FormatSeconds(now, facts.Deadline)}",
            YieldingToRequestedCandidate when facts.Node.IsNone =>
                "leaving the lock to the other members because this node was asked to step down",
            YieldingToRequestedCandidate => $"leaving the lock to the requested candidate {facts.Node}",
            AcquiringAsRequestedCandidate or AcquiringAsBestCandidate => "trying to acquire the leader lock",

            // Pause
            PauseNotRunning => "postgres is not running",
            PauseReleaseNotRunning => "removed leader lock because postgres is not running",
            PauseReleaseNotPrimary => "removed leader lock because postgres is not running as primary",
            PauseReleaseToOtherPrimary =>
                $"released the leader lock because {facts.Node} runs as primary, and PostgreSQL is still starting up",
            PausePrimaryWithoutLock => "continue to run as primary without lock",
            PauseReplica when facts.Node.IsNone => $"no action. I am ({self})",
            PauseReplica => $"no action. I am ({self}), a secondary, and following a leader ({facts.Node})",
            PauseWaitingToPromote => "waiting to become primary after promote...",
            PauseRestartReplica => "starting after demotion",
            ReadingServerAfterPause => "the pause has ended; checking the state of PostgreSQL",

            // Requests and shutdown
            RequestAdmitted when facts.Text is { } action => $"accepted an operator's request for {action}",
            RequestAdmitted => "accepted an operator's request",
            FailsafeAcknowledged => $"acknowledging {facts.Node} as primary in failsafe mode",
            RequestRejected => $"an operator's request was rejected: {facts.Text}",
            RequestPollingCandidates => "polling the candidates before responding to an operator's request",
            RequestCancelsDivergenceCheck => $"canceling {facts.Text} for an operator's request",
            RestartStopping => "restarting PostgreSQL at an operator's request",
            RestartStarting => "starting PostgreSQL to complete the requested restart",
            ScheduledRestartDue => $"starting the restart that was scheduled at {facts.Text}",
            ScheduledRestartDropped => $"dropping the restart that was scheduled at {facts.Text}: {facts.OtherText}",
            ReinitStopping => $"stopping PostgreSQL to reinitialize it from {facts.Node}",
            ReinitRemovingData =>
                $"removing the data directory to reinitialize it, after verifying that {facts.Node} is the running primary",
            ReinitAwaitsLeader => $"waiting for {facts.Node} to run as primary before reinitializing",
            ReinitCancelsJob => $"canceling {facts.Text} for a forced reinitialize",
            ShutdownInPause => "Leader key is not deleted and Postgresql is not stopped due paused state",
            WaitingForSyncRelease => "Waiting for primary to release us from synchronous standby",
            ShutdownStoppingPrimary or ShutdownStoppingServer => "stopping PostgreSQL before the agent exits",
            ShutdownCancelsJob => $"canceling {facts.Text} before the agent exits",
            ShutdownReleasingLock => "released leader key at shutdown",
            ShutdownComplete => "the shutdown is complete",

            // Write gate (the checks before a server becomes writable), and rollback of the DCS
            ReadingWalEnd => "reading the end of the local WAL",
            WriteGatePollingMembers => "polling the other members before becoming primary",
            WriteGateRequiresPromotion =>
                $"starting as a standby, to be promoted to a new timeline, because {facts.Text}",
            DataBehind =>
                $"refusing to become primary: the local WAL ends at {facts.LocalLsn} on timeline {facts.LocalTimeline}, but this node had reached {facts.OtherLsn} on timeline {facts.OtherTimeline}, so its data was restored or reverted, or its WAL is damaged",
            ReplayingBeforePromotion =>
                $"replaying the WAL from {facts.LocalLsn} to {facts.OtherLsn} before becoming primary",
            ReplayCanceled => "no longer waiting for replay, because the promotion cannot continue",
            WalDamaged =>
                $"refusing to become primary: the local WAL is damaged at {facts.LocalLsn}, and this node had received WAL up to {facts.OtherLsn}",
            FetchingDamagedWal =>
                $"restarting PostgreSQL to fetch the damaged WAL at {facts.LocalLsn} again from {facts.Node}",
            LeavingAbandonedTimeline =>
                "restarting PostgreSQL, because it waits for a timeline that the cluster has abandoned",
            DataDiverged =>
                "refusing to become primary: the local timeline has diverged from the last leader's, and lacks its later commits",
            DataUnverified =>
                "refusing to become primary: /sync names this node, but its data directory may have been replaced after /sync was written, and has not caught up with a primary",
            NewerTimelineKnown =>
                $"refusing to become primary: the local data is on timeline {facts.LocalTimeline}, but the cluster has reached timeline {facts.OtherTimeline}",
            PeerIsPrimary => $"{facts.Node} is running as primary without the leader lock",
            PeerHasMoreWal =>
                $"refusing to become primary: {facts.Node} has WAL up to {facts.OtherLsn}, and the local WAL ends at {facts.LocalLsn}",
            BehindLeaderOptime =>
                $"refusing to become primary without an election: /status shows {facts.OtherLsn}, and the local WAL ends at {facts.LocalLsn}",
            SyncStateUnproven =>
                "refusing to become primary without an election: /sync does not show that this node has every commit",
            StillReceivingWal => $"refusing to become primary: {facts.Text} still accepts writes or sends WAL",
            PrimaryMayBeRunning =>
                $"refusing to become primary: {facts.Text} does not report its role, and may not have been fenced",
            PollingPeersAfterBoot => "checking after a boot that another member uses this etcd",
            WaitingForPeerAfterBoot =>
                $"not becoming primary after a boot until the agent of {facts.Text} responds and uses this etcd, which has only one voter. Only if that host is switched off and has not been recovered, run \"haagentctl failover --candidate {self} --force\"",
            PrimaryMissedResume =>
                $"refusing to become primary: {facts.Text} may not know that the pause has ended, so its PostgreSQL may still accept writes",
            NewerHistoryKept =>
                $"the local history on timeline {facts.LocalTimeline} may be newer than the leader's, so it is neither rewound nor removed",
            StandbyConfigLost =>
                "refusing to become primary: this was a standby cluster before a rollback of the DCS, so its source may still accept writes",
            RecordTooNew => $"{facts.Text}, so this member is not elected, rewound or reinitialized automatically",
            ReclaimingLock => "reclaiming the leader lock after a rollback of the DCS",
            ReplacingRolledBackConfig => "replacing the older dynamic configuration that the DCS was rolled back to",
            RequestFromRollback => $"clearing a {facts.Text} request that a rollback of the DCS brought back",
            LockFromRollback =>
                "refusing to become primary without an election: the leader key may come from a rollback of the DCS",
            WaitingForReclaim =>
                $"waiting {Math.Ceiling(facts.Remaining.TotalSeconds):0} s for the primary to reclaim the leader lock after a rollback of the DCS",

            // Write faults. Most of these messages are also published in the member key, so they contain no value that
            // changes more than once a minute.
            WriteProbeFailed => facts.Text,
            WriteFaultAwaitsTimeout =>
                $"{facts.Text}; a healthy member takes over if this lasts for {(int)facts.Remaining.TotalSeconds} s",
            WriteFaultFailoverDisabled =>
                $"{facts.Text}; there is no failover, because haagent.unwritable_timeout is off",
            WriteFaultInPause => $"{facts.Text}; there is no failover, because the cluster is paused",
            WriteFaultAwaitsRestart =>
                $"{facts.Text}; the agent restarts PostgreSQL if this lasts for {(int)facts.Remaining.TotalSeconds} s",
            RestartingHungServer => $"restarting PostgreSQL in place: {facts.Text}",
            CompletingShutdown =>
                "PostgreSQL was asked to shut down from outside the agent: completing the shutdown in fast mode in order to start it again",
            WriteFaultWithoutCandidate =>
                $"{facts.Text}; there is no failover, because no healthy member can take over",
            WriteFaultPollingCandidates =>
                "PostgreSQL cannot take writes: checking whether a healthy member can take over",
            WriteFaultTimedOut => $"fencing in order to fail over: {facts.Text}",
            SteppingDown => "PostgreSQL could not serve and was stopped: checking that a candidate has all WAL",
            SteppedDown => "releasing the leader lock, because PostgreSQL could not serve and was stopped",
            ShutdownHangs => $"killing PostgreSQL, because it cannot shut down: {facts.Text}",
            KilledProcessesRemain =>
                "PostgreSQL was killed and accepts no writes, but some of its processes cannot exit until the disk responds",
            PeerIsHealthier => $"yielding to {facts.Node}, because the write probe fails on this node",

            _ => null,
        };
}
