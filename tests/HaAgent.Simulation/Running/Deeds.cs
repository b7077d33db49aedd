using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Simulation.Agents;
using static HaAgent.Core.Node.ReasonId;

namespace HaAgent.Simulation.Running;

/// <summary>All that agents ever decide, by how it is shown that they do.</summary>
internal static class Deeds
{
    /// <summary>Histories must reach each of them often.</summary>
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

    /// <summary>Histories do not reach them, or hardly: each is decided in a transcript, which a test demands.</summary>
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
    /// No run is known that reaches them: they hold where another rule fails to, or the process around the loop finds what they are
    /// about (NameTaken), or no simulated cluster is set up for them (UnsupportedSettings, WatchdogUnusable, CloneFromReplica,
    /// CloneWithoutLeader, standby clusters). Each has an example among the core's tests.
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
        // Further objections of the write gate. Histories may reach them, but nothing demands it.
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
