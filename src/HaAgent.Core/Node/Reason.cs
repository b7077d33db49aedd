using HaAgent.Core.Model;

namespace HaAgent.Core.Node;

/// <summary>
/// The reason for a decision: a stable id for logs, metrics and tests, and the values that the rule used.
/// </summary>
/// <remarks><see cref="ReasonText"/> converts a reason to a message.</remarks>
public readonly record struct Reason(ReasonId Id, Facts Facts = default)
{
    /// <summary>Creates a reason without values.</summary>
    public static implicit operator Reason(ReasonId id) => new(id);

    public override string ToString() => Id.ToString();
}

/// <summary>The values that explain a <see cref="Reason"/>. Each reason sets only the ones that it needs.</summary>
public readonly record struct Facts
{
    /// <summary>The other member concerned, such as the leader or a better candidate.</summary>
    public NodeName Node { get; init; }

    /// <summary>The WAL position of the local server.</summary>
    public Lsn Mine { get; init; }

    /// <summary>The WAL position that the local one was compared with, or that a candidate must reach.</summary>
    public Lsn Theirs { get; init; }

    /// <summary>The timeline of the local server.</summary>
    public Timeline MyTimeline { get; init; }

    /// <summary>The timeline that the local one was compared with.</summary>
    public Timeline TheirTimeline { get; init; }

    /// <summary>The value of <c>maximum_lag_on_failover</c>.</summary>
    public ByteCount Bound { get; init; }

    /// <summary>When the lease, the promise or the wait ends, on the monotonic clock.</summary>
    public Instant At { get; init; }

    /// <summary>The time left until a timeout.</summary>
    public TimeSpan Span { get; init; }

    /// <summary>A job label, a system identifier, or an error message.</summary>
    public string? Text { get; init; }

    /// <summary>A second text, such as the other system identifier in a mismatch.</summary>
    public string? OtherText { get; init; }
}

/// <summary>
/// The ids of all reasons. Logs and metrics publish these names, so a name is never reused with another meaning.
/// </summary>
public enum ReasonId
{
    // Write authority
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

    // Preconditions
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

    // Bootstrap and replica creation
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

    // Stopped server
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

    // Starting server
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

    // Handover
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

    // Shutdown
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
