using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Server;
using HaAgent.Simulation.Agents;
using static HaAgent.Core.Reasons.ReasonId;

namespace HaAgent.Simulation.Running;

/// <summary>Every kind of decision that an agent can make, grouped by the type of test that must cover it.</summary>
internal static class DecisionCatalog
{
    /// <summary>The decisions that the random histories (seeded simulation runs) must reach often.</summary>
    public static readonly ImmutableHashSet<DecisionKind> Common =
    [
        .. Kinds<Decision.AdmitRequest>(RequestAdmitted, FailsafeAcknowledged),
        .. Kinds<Decision.RespondToPermissionRequest>(PermissionGranted),
        .. Kinds<Decision.RequestFailsafe>(RequestingFailsafe),
        .. Kinds<Decision.PollPeers>(
            FailoverAfterCrash,
            SwitchoverPollingCandidates,
            HandoverPollingCandidates,
            PollingPeers,
            RequestPollingCandidates
        ),
        .. Kinds<Decision.SetSwitchoverCandidate>(RequestScheduleDue),
        .. Kinds<Decision.CancelJob>(JobCanceledForElection, PrePromoteCanceled),
        .. Kinds<Decision.CreateInitializeKey>(AcquiringInitializeKey),
        .. Kinds<Decision.ResolveScheduledRestart>(ScheduledRestartDue, ScheduledRestartDropped),
        .. Kinds<Decision.Exit>(ShutdownComplete),
        .. Kinds<Decision.Fence>(
            WriteAuthorityExpired,
            LockHeldByOtherMember,
            LeaderKeyMissing,
            LeaseAboutToExpire,
            LockNotConfirmed,
            GuardFired
        ),
        .. Kinds<Decision.AcquireLock>(AcquiringAsRequestedCandidate, AcquiringAsBestCandidate),
        .. Kinds<Decision.RejectRequest>(RequestRejected),
        .. Kinds<Decision.ReleaseLock>(
            GuardFired,
            DirectoryUnreadable,
            DirectoryEmptyWhileLeading,
            FailoverAfterCrash,
            StartFailedAsLeader,
            HandoverConfirmed,
            HandoverUnconfirmedAtShutdown,
            PromotionFailed,
            PrePromoteFailed
        ),
        .. Kinds<Decision.RenewLease>(DcsUnavailable, RenewalDue, ConfirmingLock),
        .. Kinds<Decision.ReserveTimeline>(ReservingTimeline),
        .. Kinds<Decision.CreateFirstLock>(ClusterInitialized),
        .. Kinds<Decision.Wait>(
            LeaseTooShortToStart,
            FencingInProgress,
            GuardFired,
            GuardStarting,
            DcsUnavailable,
            DcsRequestPending,
            ConfirmingLock,
            JobRunning,
            DirectoryUnreadable,
            DirectoryDamaged,
            DirectoryEmptyInPause,
            AcquiringInitializeKey,
            WaitingForLeader,
            RepairBackoff,
            FailoverAfterCrash,
            StartFailedBackoff,
            RewindNeeded,
            CheckingDivergence,
            RewindAwaitsCheckpoint,
            StartingAsPrimary,
            StartingAsReplica,
            StartTimedOut,
            ServerNotResponding,
            Leading,
            SwitchoverPollingCandidates,
            SwitchoverAwaitsStreaming,
            RequestAwaitsSchedule,
            HandoverAwaitsCandidate,
            WaitingForSyncRelease,
            Following,
            NotStreaming,
            ReadyToTakeOver,
            PrimaryRaceBackoff,
            FailsafeActive,
            FailsafePromiseActive,
            Abstaining,
            LagTooLarge,
            NotSynchronous,
            QuorumNotReached,
            PromotionAwaitsCheckpointer,
            PromotionAwaitsSyncKey,
            BehindReleasedLeader,
            TimelineBehind,
            WaitingForPeers,
            PrimaryStillAlive,
            PeerIsAhead,
            YieldingToRequestedCandidate,
            PauseNotRunning,
            ReadingServerAfterPause,
            PauseReplica
        ),
        .. Kinds<Decision.WriteConfig>(RestoringConfig, RegisteringCluster),
        .. Kinds<Decision.WriteInitializeKey>(WritingSystemId, RegisteringCluster),
        .. Kinds<JobSpec.BaseBackup>(CloneFromLeader),
        .. Kinds<JobSpec.CheckDivergence>(CheckingDivergence),
        .. Kinds<JobSpec.CopySlots>(LogicalSlotsMissing),
        .. Kinds<JobSpec.Discard>(RemoveAfterDivergence, RemoveAfterFailedRewind, ReinitRemovingData),
        .. Kinds<JobSpec.Bootstrap>(Bootstrapping),
        .. Kinds<JobSpec.PrePromote>(RunningPrePromote),
        .. Kinds<JobSpec.Promote>(Promoting),
        .. Kinds<JobSpec.Rewind>(RewindNeeded),
        .. Kinds<JobSpec.StartPrimary>(RestartAfterCrash),
        .. Kinds<JobSpec.StartReplica>(StartAsReplica, StartDuringDcsOutage, RestartStarting),
        .. Kinds<JobSpec.Stop>(RewindNeeded, WaitingForServerExit, ReinitStopping, ShutdownStoppingServer),
        .. Kinds<JobSpec.StopForHandover>(SwitchoverStoppingPrimary, ShutdownStoppingPrimary),
        .. Kinds<JobSpec.StopForRestart>(RestartStopping),
        .. Kinds<Decision.PollPeers>(WriteGatePollingMembers),
        .. Kinds<Decision.ReclaimLock>(ReclaimingLock),
        .. Kinds<Decision.Wait>(ReadingWalEnd, DataBehind, StillReceivingWal, WaitingForReclaim),
    ];

    /// <summary>The decisions that the random histories rarely reach. Each must occur in a scenario.</summary>
    public static readonly ImmutableHashSet<DecisionKind> ScenarioOnly =
    [
        .. Kinds<Decision.RespondToPermissionRequest>(PermissionDenied),
        .. Kinds<Decision.PollPeers>(WriteFaultPollingCandidates),
        .. Kinds<Decision.Fence>(WriteFaultTimedOut, RestartingHungServer),
        .. Kinds<JobSpec.StopForRestart>(CompletingShutdown),
        .. Kinds<Decision.KillServer>(ShutdownHangs),
        .. Kinds<Decision.ReleaseLock>(SteppedDown, KilledProcessesRemain),
        .. Kinds<Decision.Exit>(KilledProcessesRemain),
        .. Kinds<Decision.Wait>(
            WriteFaultAwaitsTimeout,
            WriteFaultInPause,
            WriteFaultAwaitsRestart,
            WriteFaultWithoutCandidate,
            KilledProcessesRemain,
            PeerIsHealthier
        ),
        .. Kinds<Decision.PollPeers>(StartTimedOut, SwitchoverAwaitsStreaming),
        .. Kinds<Decision.PollPeers>(CrashHandoverPolling),
        .. Kinds<Decision.Wait>(CrashHandoverPolling),
        .. Kinds<JobSpec.SendWal>(SendingMissingWal),
        .. Kinds<JobSpec.Stop>(CrashHandoverStoppingRecovery),
        .. Kinds<Decision.ReleaseLock>(CrashHandoverConfirmed),
        .. Kinds<Decision.CancelJob>(ClusterAlreadyExists, ReinitCancelsJob, ShutdownCancelsJob),
        .. Kinds<Decision.ClearFailoverRequest>(
            RequestAlreadyAttempted,
            RequestNamesOtherLeader,
            RequestNamesSelf,
            RequestHasNoHealthyCandidate,
            RequestNeedsCandidateInPause,
            PrePromoteFailed,
            RequestOverdue
        ),
        .. Kinds<Decision.DeleteLeaderKey>(LeaderKeyOrphaned),
        .. Kinds<Decision.DeleteInitializeKey>(BootstrapAbandoned, BootstrapFailed),
        .. Kinds<Decision.Exit>(SystemIdMismatch, BootstrapFailed, ShutdownInPause, RunningAsReplicaWithoutInitialize),
        .. Kinds<Decision.Fence>(DirectoryEmptyWhileLeading, StartTimedOut, StartStoppedForFailover, TimelineBehind),
        .. Kinds<Decision.TakeOverLock>(TakingOverEarly),
        .. Kinds<Decision.Fence>(ReplacedByEarlyTakeover),
        .. Kinds<Decision.Wait>(EarlyTakeoverObserved, ReplacedByEarlyTakeover),
        .. Kinds<Decision.ReleaseLock>(ReplacedByEarlyTakeover),
        .. Kinds<Decision.AcquireLock>(AcquiringAsPrimary),
        .. Kinds<Decision.ReleaseLock>(
            DataDiverged,
            LockHeldDuringRepair,
            DirectoryReplacedWhileLeading,
            DirectoryDamaged,
            DirectoryIncomplete,
            DirectoryInvalidWhileLeading,
            SystemIdMismatchInPause,
            LeaderStillStartingAsStandby,
            PrePromoteCanceled,
            NoFailoverTag,
            PauseReleaseNotRunning,
            PauseReleaseToOtherPrimary,
            PauseReleaseNotPrimary,
            ShutdownReleasingLock
        ),
        .. Kinds<Decision.Wait>(
            DirectoryInvalid,
            DirectoryIncomplete,
            SystemIdMismatchInPause,
            BootstrapStillStarting,
            StartTimedOutWithoutCandidate,
            PromotionInProgress,
            NoFailoverTag,
            ReplayPaused,
            PeerHasHigherPriority,
            PeerTlsFailed,
            PausePrimaryWithoutLock,
            PauseWaitingToPromote,
            ReinitAwaitsLeader
        ),
        .. Kinds<JobSpec.Discard>(BootstrapFailed),
        .. Kinds<JobSpec.StartPrimary>(HandoverTimedOut, HandoverStopFailed, HandoverCanceledByPause, RestartStarting),
        .. Kinds<JobSpec.StartReplica>(StartAsReadOnly, PauseRestartReplica),
        .. Kinds<JobSpec.Stop>(DirectoryIncomplete, BootstrapFailed, HandoverStoppingImmediately),
        .. Kinds<Decision.ClearFailoverRequest>(RequestFromRollback),
        .. Kinds<Decision.ReleaseLock>(DataBehind, PrimaryStillAlive, LockFromRollback),
        .. Kinds<Decision.Wait>(DataDiverged, DataUnverified, NewerHistoryKept),
        .. Kinds<Decision.WriteConfig>(ReplacingRolledBackConfig),
        .. Kinds<JobSpec.StartReplica>(WriteGateRequiresPromotion),
        .. Kinds<Decision.Fence>(PromotionStalled),
        .. Kinds<Decision.Wait>(PromotionKeepsFailing, LeaseExpiredEarly),
        .. Kinds<Decision.Wait>(BehindStoppedLeader, PrimaryMissedResume),
        .. Kinds<Decision.ClearFailoverRequest>(FailoverWouldLoseWal),
    ];

    /// <summary>
    /// The decisions that no simulation is required to reach; the core's unit tests cover them. Each is a fallback for
    /// other rules, depends on code outside the HA loop, or needs a configuration that is not simulated, such as a
    /// standby cluster.
    /// </summary>
    private static readonly ImmutableHashSet<DecisionKind> NotRequired =
    [
        .. Kinds<Decision.Exit>(DuplicateMemberName, ServerIsUnrelated),
        .. Kinds<Decision.Wait>(RuleFailed, HandoverPollingCandidates),
        .. Kinds<Decision.Wait>(
            SteppingDown,
            WriteProbeFailed,
            WriteFaultFailoverDisabled,
            WriteFaultPollingCandidates
        ),
        .. Kinds<Decision.ClearFailoverRequest>(RequestWouldLoseSlots, SwitchoverWouldLoseWal),
        .. Kinds<Decision.SetSwitchoverCandidate>(RequestCandidateChosen, RequestCandidateChosenInSite),
        .. Kinds<Decision.Wait>(PeerIsInPreferredSite, PeerHasMoreSlots, PeerHasLessToReplay),
        .. Kinds<Decision.Fence>(CommitsDoNotWait),
        .. Kinds<Decision.Fence>(WatchdogUnusable, FailsafePromiseActive, NotListedInFailsafe),
        .. Kinds<Decision.ReleaseLock>(
            UnsupportedSettings,
            WatchdogUnusable,
            FailsafePromiseActive,
            StandbyLeaderSwitchover
        ),
        .. Kinds<Decision.Wait>(
            NotListedInFailsafe,
            WaitingForServerExit,
            DivergedNeedsReinit,
            RewindFailed,
            PositionUnknown,
            UnsupportedSettings,
            WatchdogUnusable,
            LeadingStandbyCluster
        ),
        .. Kinds<JobSpec.BaseBackup>(CloneFromReplica, CloneWithoutLeader, CloneFromRemote),
        .. Kinds<JobSpec.StartReplica>(StartAsStandbyLeader),
        .. Kinds<JobSpec.StopForDemotion>(DemotingInStandbyCluster),
        .. Kinds<JobSpec.ReplayWal>(ReplayingBeforePromotion),
        .. Kinds<Decision.CancelJob>(ReplayCanceled, JobSourceLost),
        .. Kinds<JobSpec.Stop>(FetchingDamagedWal, LeavingAbandonedTimeline),
        .. Kinds<Decision.Wait>(WalDamaged, CatchingUpFromReplica, StandbyConfigLost),
        .. Kinds<Decision.ReleaseLock>(WalDamaged, StandbyConfigLost),
        .. Kinds<JobSpec.ReceiveRemainingWal>(ReceivingRemainingWal),
        .. Kinds<JobSpec.Stop>(RemoveAfterFailedRewind, SkippingIncompleteRecord),
        // OperationFaultTests reaches the decisions of a cutover.
        .. Kinds<Decision.CancelJob>(Held),
        .. Kinds<JobSpec.Stop>(Held, GenerationMissed),
        .. Kinds<Decision.ReleaseLock>(Held, GenerationMissed),
        .. Kinds<Decision.Wait>(Held, GenerationMissed),
        // All simulated members have one version. NewerRecordTests reaches these decisions.
        .. Kinds<Decision.Wait>(RecordTooNew),
        .. Kinds<Decision.Fence>(RecordTooNew),
        // The simulator has only one DCS. LostQuorumTests reaches these decisions.
        .. Kinds<Decision.Fence>(DcsAbandoned),
        .. Kinds<JobSpec.Stop>(DcsAbandoned),
        .. Kinds<Decision.ReleaseLock>(DcsAbandoned),
        .. Kinds<Decision.Wait>(DcsAbandoned),
        // No simulated member has wait_for_peer_after_boot. BootWaitTests reaches these decisions.
        .. Kinds<Decision.PollPeers>(PollingPeersAfterBoot),
        .. Kinds<Decision.Wait>(WaitingForPeerAfterBoot),
        .. Kinds<Decision.ReleaseLock>(WaitingForPeerAfterBoot),
        // More decisions of the write gate. Histories may reach them, but are not required to.
        .. Kinds<Decision.Fence>(DataBehind),
        .. Kinds<Decision.ReleaseLock>(
            DataUnverified,
            NewerTimelineKnown,
            PeerHasMoreWal,
            BehindLeaderOptime,
            SyncStateUnproven,
            PeerIsPrimary,
            PrimaryMayBeRunning,
            StillReceivingWal
        ),
        .. Kinds<Decision.Wait>(PrimaryMayBeRunning, PeerHasMoreWal),
        .. Kinds<Decision.Wait>(WriteGatePollingMembers, NewerTimelineKnown, PeerIsPrimary, ReclaimingLock),
        .. Kinds<Decision.CancelJob>(RequestCancelsDivergenceCheck),
        .. Kinds<Decision.ReleaseLock>(PromotionKeepsFailing),
        // In failsafe mode, a restart is canceled if the DCS fails just before the stop. Histories rarely reach that.
        .. Kinds<Decision.CancelJob>(DcsUnavailable),
    ];

    public static readonly ImmutableHashSet<DecisionKind> All = [.. Common, .. ScenarioOnly, .. NotRequired];

    private static IEnumerable<DecisionKind> Kinds<T>(params ReasonId[] reasons) =>
        reasons.Select(reason => new DecisionKind(typeof(T), reason));
}
