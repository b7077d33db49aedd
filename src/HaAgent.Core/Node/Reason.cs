using HaAgent.Core.Model;

namespace HaAgent.Core.Node;

/// <summary>Why: a stable id (logs, metrics, tests) and the typed values the rule has looked at.</summary>
/// <remarks><see cref="ReasonText"/> alone renders it.</remarks>
public readonly record struct Reason(ReasonId Id, Facts Facts = default)
{
    /// <summary>A reason that needs no values.</summary>
    public static implicit operator Reason(ReasonId id) => new(id);

    public override string ToString() => Id.ToString();
}

/// <summary>The values behind a reason; each is set only where the reason is about it.</summary>
public readonly record struct Facts
{
    /// <summary>Another node the reason is about: the leader, a candidate, the member that is ahead.</summary>
    public NodeName Node { get; init; }
    public Lsn Mine { get; init; }
    public Lsn Theirs { get; init; }
    public Timeline MyTimeline { get; init; }
    public Timeline TheirTimeline { get; init; }
    public ByteCount Bound { get; init; }
    public Instant At { get; init; }
    public TimeSpan Span { get; init; }

    /// <summary>A label, a system identifier, what a tool said.</summary>
    public string? Text { get; init; }

    /// <summary>A second text, where two are compared.</summary>
    public string? OtherText { get; init; }
}

/// <summary>All reasons. A name is never reused for another meaning: logs and tests refer to it.</summary>
public enum ReasonId
{
    // Authority
    AuthorityRanOut,
    AnotherLeads,
    LeaderKeyGone,
    AuthorityNearlyRanOut,
    TooLateToBegin,
    AdoptionNotConfirmed,
    FencingUnderWay,
    GuardFired,
    NoGuard,
    GuardStarting,
    WatchdogUnusable,
    StoreSilent,
    LeaseRequestUnderWay,
    RenewalDue,
    ConfirmAdoption,
    MembersAsked,
    MembersAgree,
    HasPromised,
    NotInFailsafe,

    // Jobs
    JobRunning,
    PermitGranted,
    PermitRefused,
    LeaderUnderRepair,
    ComparisonPointless,

    // Gates
    NameTaken,
    DirectoryUnreadable,
    DirectoryForeign,
    DirectoryEmptyWhileLeading,
    DirectoryReplacedWhileLeading,
    DirectoryUnfinished,
    DirectoryDamaged,
    DirectoryForeignWhileLeading,
    ClaimVoid,
    DirectoryEmptyInPause,
    SystemIdMismatch,
    SystemIdMismatchInPause,
    RunningAsReplicaWithoutInitialize,
    RecordInitialize,
    RestoreConfig,

    // Bootstrap and joining
    MayBootstrap,
    WonInitialize,
    BootstrapFailed,
    BootstrappedByAnother,
    BootstrapStillStarting,
    RecordBootstrap,
    FirstLeader,
    CloneFromLeader,
    CloneWithoutLeader,
    CloneFromReplica,
    CloneFromRemote,
    WaitingForLeader,
    RepairBackOff,

    // Stopped
    CrashRestart,
    CrashYield,
    StartAsReadOnly,
    StartFailedAsLeader,
    StartFailedBackOff,
    StartAsReplica,
    StartAsStandbyLeader,
    StartAfterSilence,
    RewindNeeded,
    RewindCheckDue,
    RewindAwaitsCheckpoint,
    DivergedDiscard,
    RewindFailedDiscard,

    // Starting
    StartingAsPrimary,
    StartingAsReplica,
    LeaderStartsAsStandby,
    StartTimedOut,
    StartTimedOutNobodyElse,
    StateNotKnown,

    // Primary
    Steady,
    SwitchoverCheckPeers,
    SwitchoverAwaitsStreams,
    HandingOver,
    NoPrimaryInStandbyCluster,
    RequestNamesOtherLeader,
    RequestNamesSelf,
    RequestNoCandidate,
    RequestLosesSlots,
    RequestCandidateChosen,
    RequestNeedsCandidateInPause,
    RequestAwaitsSchedule,

    // Standby leader
    LeadsStandbyCluster,
    StandbyHandsOver,

    // Hand-over
    HandOverConfirmed,
    HandOverAsk,
    HandOverWaiting,
    HandOverNobody,
    HandOverForShutdown,
    HandOverAwaitExit,
    HandOverEndAtOnce,
    HandOverBroken,
    HandOverCalledOff,
    SwitchoverTriedAlready,

    // Replica
    Following,
    FollowingNobody,
    LogicalSlotsMissing,
    DivergedAndLeft,
    AwaitingHandOver,
    TimelineReserved,
    RemoteMayHaveMore,
    PromotionCheckCancelsJob,
    PromoteWonTheLease,
    PromoteStillRunning,
    PromoteFailed,
    PrePromoteAsked,
    PrePromoteRefused,
    PrePromoteCalledOff,
    NotAllowed,
    UnsupportedSettings,
    PositionUnknown,
    HeldBack,
    EarlyExpiryAsk,
    PrimaryStillWrites,
    LagTooLarge,
    NotSynchronous,
    QuorumNotReached,
    PromoteAwaitsCheckpointer,
    GivenAwayAhead,
    TimelineBehind,
    RaceAskPeers,
    RacePeersAsked,
    AnotherIsAlive,
    AnotherIsAhead,
    AnotherReplays,
    AnotherHasPriority,
    AnotherHasSlots,
    AnotherIsUnheard,
    CandidateShouldLead,
    RequestedCandidate,
    Healthiest,
    NoLeaderPrimary,

    // Write gate
    GateReadsWal,
    GatePollsMembers,
    GateRecoversFirst,
    DataBehind,
    DataUnverified,
    NewerTimelineKnown,
    AnotherIsPrimary,
    AnotherHasMoreWal,
    BehindStatus,
    NotElectable,
    WalStillArrives,
    NewerHistoryKept,

    // Rollback of the DCS
    ReclaimLock,
    RepairConfig,
    RequestFromRollback,
    LockFromRollback,
    AwaitsReclaim,

    // Pause
    PauseNotRunning,
    PauseReleaseNotRunning,
    PauseReleaseNotPrimary,
    PausePrimaryWithoutLease,
    PauseReplica,
    PauseWaitingToPromote,
    PauseRestartReplica,

    // Requests
    RequestAdmitted,
    RequestRefused,
    PromiseAdmitted,
    RequestCheckPeers,

    RestartBegins,
    RestartStarts,
    ScheduledRestartDue,
    ScheduledRestartDropped,
    ReinitBegins,
    ReinitDiscards,
    ReinitAwaitsLeader,
    ReinitCancelsJob,
    RequestScheduleDue,
    RequestStale,

    // Ending
    EndPaused,
    EndStopPrimary,
    EndStopReplica,
    AwaitsSyncRelease,
    EndCancelJob,
    EndRelease,
    End,

    /// <summary>A rule threw an exception.</summary>
    RuleFailed,
}
