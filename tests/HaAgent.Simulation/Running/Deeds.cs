using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Simulation.Agents;
using static HaAgent.Core.Node.ReasonId;

namespace HaAgent.Simulation.Running;

/// <summary>Every kind of decision that an agent can make, grouped by the type of test that must cover it.</summary>
internal static class Deeds
{
    /// <summary>The decisions that the random histories must reach often.</summary>
    public static readonly ImmutableHashSet<Deed> Common =
    [
        .. Each<Decision.Admit>(RequestAdmitted, PromiseAdmitted),
        .. Each<Decision.AnswerPermit>(PermitGranted),
        .. Each<Decision.AskConsent>(MembersAsked),
        .. Each<Decision.AskPeers>(
            CrashYield,
            SwitchoverCheckPeers,
            SwitchoverAwaitsStreams,
            HandOverAsk,
            EarlyExpiryAsk,
            RaceAskPeers,
            RequestCheckPeers
        ),
        .. Each<Decision.BeginScheduledSwitchover>(RequestScheduleDue),
        .. Each<Decision.CancelJob>(ComparisonPointless, PrePromoteCalledOff),
        .. Each<Decision.ClearFailover>(SwitchoverTriedAlready),
        .. Each<Decision.CreateInitialize>(MayBootstrap),
        .. Each<Decision.EndSchedule>(ScheduledRestartDue, ScheduledRestartDropped),
        .. Each<Decision.Exit>(End),
        .. Each<Decision.Fence>(
            AuthorityRanOut,
            AnotherLeads,
            LeaderKeyGone,
            AuthorityNearlyRanOut,
            AdoptionNotConfirmed,
            GuardFired,
            NoGuard
        ),
        .. Each<Decision.RaceForLease>(RequestedCandidate, Healthiest),
        .. Each<Decision.Refuse>(RequestRefused),
        .. Each<Decision.ReleaseLease>(
            GuardFired,
            DirectoryUnreadable,
            DirectoryEmptyWhileLeading,
            CrashYield,
            StartFailedAsLeader,
            HandOverConfirmed,
            HandOverForShutdown,
            PromoteFailed,
            PrePromoteRefused
        ),
        .. Each<Decision.RenewLease>(StoreSilent, RenewalDue, ConfirmAdoption),
        .. Each<Decision.ReserveTimeline>(TimelineReserved),
        .. Each<Decision.TakeLease>(FirstLeader),
        .. Each<Decision.Wait>(
            TooLateToBegin,
            FencingUnderWay,
            GuardFired,
            GuardStarting,
            StoreSilent,
            LeaseRequestUnderWay,
            ConfirmAdoption,
            JobRunning,
            DirectoryUnreadable,
            DirectoryDamaged,
            DirectoryEmptyInPause,
            MayBootstrap,
            WaitingForLeader,
            RepairBackOff,
            CrashYield,
            StartFailedBackOff,
            RewindNeeded,
            RewindCheckDue,
            RewindAwaitsCheckpoint,
            StartingAsPrimary,
            StartingAsReplica,
            StartTimedOut,
            StateNotKnown,
            Steady,
            SwitchoverCheckPeers,
            SwitchoverAwaitsStreams,
            RequestAwaitsSchedule,
            HandOverWaiting,
            AwaitsSyncRelease,
            Following,
            FollowingNobody,
            AwaitingHandOver,
            PrimaryStillWrites,
            MembersAgree,
            HasPromised,
            HeldBack,
            EarlyExpiryAsk,
            LagTooLarge,
            NotSynchronous,
            QuorumNotReached,
            PromoteAwaitsCheckpointer,
            GivenAwayAhead,
            TimelineBehind,
            RacePeersAsked,
            AnotherIsAlive,
            AnotherIsAhead,
            CandidateShouldLead,
            PauseNotRunning,
            PauseReplica
        ),
        .. Each<Decision.WriteConfig>(RestoreConfig, RecordBootstrap),
        .. Each<Decision.WriteInitialize>(RecordInitialize, RecordBootstrap),
        .. Each<JobSpec.BaseBackup>(CloneFromLeader),
        .. Each<JobSpec.Compare>(RewindCheckDue),
        .. Each<JobSpec.CopySlots>(LogicalSlotsMissing),
        .. Each<JobSpec.Discard>(DivergedDiscard, RewindFailedDiscard, ReinitDiscards),
        .. Each<JobSpec.Bootstrap>(WonInitialize),
        .. Each<JobSpec.PrePromote>(PrePromoteAsked),
        .. Each<JobSpec.Promote>(PromoteWonTheLease),
        .. Each<JobSpec.Rewind>(RewindNeeded),
        .. Each<JobSpec.StartPrimary>(CrashRestart),
        .. Each<JobSpec.StartReplica>(StartAsReplica, StartAfterSilence, RestartStarts),
        .. Each<JobSpec.Stop>(RewindNeeded, HandOverAwaitExit, ReinitBegins, EndStopReplica),
        .. Each<JobSpec.StopForHandOver>(HandingOver, EndStopPrimary),
        .. Each<JobSpec.StopForRestart>(RestartBegins),
        .. Each<Decision.AskPeers>(GatePollsMembers),
        .. Each<Decision.ReclaimLease>(ReclaimLock),
        .. Each<Decision.Wait>(GateReadsWal, DataBehind, WalStillArrives, AwaitsReclaim),
    ];

    /// <summary>The decisions that the random histories rarely reach. Each must occur in a scenario.</summary>
    public static readonly ImmutableHashSet<Deed> ByTranscriptOnly =
    [
        .. Each<Decision.AnswerPermit>(PermitRefused),
        .. Each<Decision.AskPeers>(StartTimedOut),
        .. Each<Decision.CancelJob>(BootstrappedByAnother, ReinitCancelsJob, EndCancelJob),
        .. Each<Decision.ClearFailover>(
            RequestNamesOtherLeader,
            RequestNamesSelf,
            RequestNoCandidate,
            RequestNeedsCandidateInPause,
            PrePromoteRefused,
            RequestStale
        ),
        .. Each<Decision.DeleteInitialize>(ClaimVoid, BootstrapFailed),
        .. Each<Decision.Exit>(SystemIdMismatch, BootstrapFailed, EndPaused, RunningAsReplicaWithoutInitialize),
        .. Each<Decision.Fence>(DirectoryEmptyWhileLeading, StartTimedOut, TimelineBehind),
        .. Each<Decision.RaceForLease>(NoLeaderPrimary),
        .. Each<Decision.ReleaseLease>(
            NoGuard,
            RewindNeeded,
            LeaderUnderRepair,
            DirectoryReplacedWhileLeading,
            DirectoryDamaged,
            DirectoryForeignWhileLeading,
            SystemIdMismatchInPause,
            LeaderStartsAsStandby,
            PrePromoteCalledOff,
            NotAllowed,
            PauseReleaseNotRunning,
            PauseReleaseNotPrimary,
            EndRelease
        ),
        .. Each<Decision.Wait>(
            NoGuard,
            DirectoryForeign,
            SystemIdMismatchInPause,
            BootstrapStillStarting,
            StartTimedOutNobodyElse,
            PromoteStillRunning,
            NotAllowed,
            AnotherReplays,
            AnotherHasPriority,
            AnotherIsUnheard,
            PausePrimaryWithoutLease,
            PauseWaitingToPromote,
            ReinitAwaitsLeader
        ),
        .. Each<JobSpec.Discard>(DirectoryUnfinished, BootstrapFailed),
        .. Each<JobSpec.StartPrimary>(HandOverNobody, HandOverBroken, HandOverCalledOff, RestartStarts),
        .. Each<JobSpec.StartReplica>(StartAsReadOnly, PauseRestartReplica),
        .. Each<JobSpec.Stop>(DirectoryUnfinished, BootstrapFailed, HandOverEndAtOnce),
        .. Each<Decision.ClearFailover>(RequestFromRollback),
        .. Each<Decision.ReleaseLease>(DataBehind, AnotherIsPrimary, LockFromRollback),
        .. Each<Decision.Wait>(DataUnverified, NewerHistoryKept, AnotherHasMoreWal),
        .. Each<Decision.WriteConfig>(RepairConfig),
        .. Each<JobSpec.StartReplica>(GateRecoversFirst),
    ];

    /// <summary>
    /// The decisions that no simulation is required to reach; the core's unit tests cover them. They are fallbacks for
    /// other rules, depend on code outside the HA loop, or need a configuration that is not simulated, such as a
    /// standby cluster.
    /// </summary>
    private static readonly ImmutableHashSet<Deed> Unreached =
    [
        .. Each<Decision.Exit>(NameTaken),
        .. Each<Decision.Wait>(RuleFailed),
        .. Each<Decision.ClearFailover>(RequestLosesSlots),
        .. Each<Decision.NameCandidate>(RequestCandidateChosen),
        .. Each<Decision.Wait>(AnotherHasSlots),
        .. Each<Decision.Fence>(WatchdogUnusable, HasPromised, NotInFailsafe),
        .. Each<Decision.ReleaseLease>(UnsupportedSettings, WatchdogUnusable, HasPromised, StandbyHandsOver),
        .. Each<Decision.Wait>(
            NotInFailsafe,
            HandOverAwaitExit,
            DivergedAndLeft,
            PositionUnknown,
            UnsupportedSettings,
            WatchdogUnusable,
            LeadsStandbyCluster
        ),
        .. Each<JobSpec.BaseBackup>(CloneFromReplica, CloneWithoutLeader, CloneFromRemote),
        .. Each<JobSpec.StartReplica>(StartAsStandbyLeader),
        .. Each<JobSpec.StopForDemotion>(NoPrimaryInStandbyCluster),
        .. Each<JobSpec.ReceiveRest>(RemoteMayHaveMore),
        .. Each<JobSpec.Stop>(RewindFailedDiscard),
        // Further write gate checks. Histories may reach them, but they are not required to.
        .. Each<Decision.Fence>(DataBehind),
        .. Each<Decision.ReleaseLease>(
            DataUnverified,
            NewerTimelineKnown,
            AnotherHasMoreWal,
            BehindStatus,
            NotElectable,
            WalStillArrives
        ),
        .. Each<Decision.Wait>(GatePollsMembers, NewerTimelineKnown, AnotherIsPrimary, ReclaimLock),
        .. Each<Decision.CancelJob>(PromotionCheckCancelsJob),
    ];

    public static readonly ImmutableHashSet<Deed> All = [.. Common, .. ByTranscriptOnly, .. Unreached];

    private static IEnumerable<Deed> Each<T>(params ReasonId[] why) =>
        why.Select(reason => new Deed(typeof(T), reason));
}
