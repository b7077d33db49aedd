using System.Collections.Immutable;
using HaAgent.Core.Reasons;
using HaAgent.Model.Findings;
using static HaAgent.Core.Reasons.ReasonId;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>Declares how each wait ends. A rule may wait only for a reason that is listed here.</summary>
/// <remarks>
/// A wait ends by a deadline, by an action of the agents, or by a command of the operator. A deadline for every wait
/// would lose commits or create a second primary.
/// </remarks>
internal static class Waits
{
    public static readonly WaitEnd.Operator Pause = new(
        "The cluster is paused",
        "A pause gives the operator control of PostgreSQL, and the agents do not know what is being done",
        "Resume the cluster when the maintenance is finished.",
        commands => commands.Resume()
    );

    public static readonly WaitEnd.Operator MissingCommits = new(
        "No remaining member is known to have enough WAL",
        "A promotion could lose more acknowledged commits than the settings allow, and a member that is down may still have them",
        "Start a member that has the missing WAL, or accept the loss and fail over to the member with the most WAL. If it has the tag nofailover, remove that first.",
        commands => commands.Failover()
    );

    public static readonly WaitEnd.Operator FaultyPrimary = new(
        "The primary has a fault, and no failover is allowed",
        "A restart does not repair a disk, and each other member has a fault too or may lack too many commits; or unwritable_timeout is off",
        "Remove the fault, or accept the possible loss of commits and fail over.",
        commands => commands.Failover()
    );

    public static readonly WaitEnd.Operator UnfencedPrimary = new(
        "The previous primary runs without its agent and lease guard",
        "Nothing is left on that host to stop the server, and it is a primary or does not report its role, so a promotion could create a second primary",
        "On the previous primary's host, stop PostgreSQL or start the agent.",
        _ => AdviceCommands.StartAgent()
    );

    public static readonly WaitEnd.Operator MissedResume = new(
        "The previous primary has not responded since a pause ended",
        "A primary is not fenced in a pause, so it may still accept writes although its lease has expired",
        "Reconnect its host. Or make sure that its PostgreSQL is stopped, and then fail over.",
        commands => commands.Failover()
    );

    public static readonly WaitEnd.Operator PeerAfterBoot = new(
        "The other of two hosts has not responded since this host's boot",
        "The only voter of etcd has a quorum by itself, so it cannot tell whether the other host was recovered with a new etcd and accepts writes",
        "Start or reconnect the other host. Fail over only if that host is switched off and has not been recovered.",
        commands => commands.Failover()
    );

    public static readonly WaitEnd.Operator UnlistedInFailsafe = new(
        "The remaining members are not listed in /failsafe",
        "The previous leader may still accept writes in failsafe mode, which depends only on the listed members",
        "If PostgreSQL is certainly stopped on the absent members that the key lists, forget each of them.",
        commands => commands.Forget()
    );

    public static readonly WaitEnd.Operator FormerStandbyCluster = new(
        "A rollback of the DCS has removed standby_cluster",
        "The source cluster may still accept writes, so a promotion could create a second writable cluster",
        "Set standby_cluster again. Only if the source is certainly stopped, promote this cluster with a manual failover instead.",
        commands => commands.EditConfig()
    );

    public static readonly WaitEnd.Operator NewerFormat = new(
        "A record has a format that this version does not know",
        "The record may forbid a promotion or a deletion",
        "Install the version of HaAgent that wrote it. If no member will run that version again, delete the record instead, and restart the agent if it is a file. Until then, only a switchover or a manual failover that names a member promotes it.",
        commands => commands.ShowVersions()
    );

    public static readonly WaitEnd.Operator ExcludedBySettings = new(
        "The settings forbid the remaining members to lead",
        "The agent must not override nofailover, a required watchdog, or a safety setting that it cannot apply",
        "To let this member lead, change its settings and reload it.",
        commands => commands.Reload()
    );

    public static readonly WaitEnd.Operator UnusableData = new(
        "A member's data cannot be used or repaired",
        "The directory may hold the only copy of some commits, or the settings forbid its removal",
        "If this member's data is not needed, discard it.",
        commands => commands.Reinit(fromLeader: false)
    );

    public static readonly WaitEnd.Operator ReplacedDcs = new(
        "A host has returned after a recovery from a lost quorum",
        "The cluster continues with another etcd, so a leader of the old one would be a second primary",
        "Run the playbook deploy, or haagent join with --set-data-aside. By hand, stop the old etcd, configure the new one, and restart the agent. If this etcd was rebuilt with its original token, rebuild it with another.",
        _ => AdviceCommands.RestartAgentAndServer()
    );

    public static readonly WaitEnd.Operator UnsavedWal = new(
        "A repair would destroy WAL that cannot be saved",
        "The member may hold the only copy of acknowledged commits, or of WAL that the archive lacks",
        "Free space in haagent.diverged_wal.dir, raise its max_size and reload, or fix archiving. Or accept the loss of that WAL.",
        commands => commands.AllowWalLoss()
    );

    public static readonly WaitEnd.Operator StrictMode = new(
        "Strict synchronous mode has no standby",
        "A commit would exist on one server only, which synchronous_mode_strict forbids. If only the primary is cut off from the standbys, stopping its agent lets them take over",
        "Start a standby, or allow unreplicated commits.",
        commands => commands.SetSetting("synchronous_mode_strict", "false")
    );

    /// <summary>All waits that need an operator. In the last two, a job or the commits wait, not a rule.</summary>
    public static readonly ImmutableArray<WaitEnd.Operator> ForOperator =
    [
        Pause,
        MissingCommits,
        FaultyPrimary,
        UnfencedPrimary,
        MissedResume,
        PeerAfterBoot,
        UnlistedInFailsafe,
        FormerStandbyCluster,
        NewerFormat,
        ExcludedBySettings,
        UnusableData,
        ReplacedDcs,
        UnsavedWal,
        StrictMode,
    ];

    /// <summary>Returns how a wait for this reason ends; null if no rule may wait for it.</summary>
    public static WaitEnd? FindEnd(ReasonId reason) =>
        reason switch
        {
            Leading or LeadingStandbyCluster or Following or NotStreaming or FailsafeActive or RequestAwaitsSchedule =>
                new WaitEnd.SteadyState(),

            FencingInProgress => new WaitEnd.Deadline("SIGKILL follows"),
            DcsRequestPending => new WaitEnd.Deadline("retry_timeout"),
            ConfirmingLock or ReclaimingLock or EarlyTakeoverObserved or LeaseTooShortToStart => new WaitEnd.Deadline(
                "the lease is renewed or expires"
            ),
            Abstaining
            or PromotionKeepsFailing
            or FailsafePromiseActive
            or WaitingForReclaim
            or LeaseExpiredEarly
            or BehindReleasedLeader
            or PeerTlsFailed
            or PeerIsHealthier
            or PeerIsInPreferredSite
            or PeerHasHigherPriority
            or PeerHasMoreSlots
            or PeerHasLessToReplay
            or ReplayPaused => new WaitEnd.Deadline("ttl"),
            CrashHandoverPolling => new WaitEnd.Deadline("5 s"),
            WaitingForPeers
            or PollingPeers
            or WriteGatePollingMembers
            or WriteFaultPollingCandidates
            or SwitchoverPollingCandidates
            or HandoverPollingCandidates
            or FailoverAfterCrash
            or StartTimedOut => new WaitEnd.Deadline("the poll times out after 2 s"),
            SwitchoverAwaitsStreaming or HandoverAwaitsCandidate or ReadyToTakeOver => new WaitEnd.Deadline(
                "the leader gives up the request"
            ),
            PrimaryRaceBackoff => new WaitEnd.Deadline("primary_race_backoff"),
            StartFailedBackoff or RepairBackoff => new WaitEnd.Deadline("the end of the backoff"),
            WaitingForSyncRelease => new WaitEnd.Deadline("twice loop_wait"),
            StartingAsPrimary => new WaitEnd.Deadline("primary_start_timeout"),
            SteppingDown => new WaitEnd.Deadline("3 s without progress"),
            WriteFaultAwaitsTimeout
            or WriteFaultAwaitsRestart
            or PromotionInProgress
            or PromotionAwaitsCheckpointer
            or PromotionAwaitsSyncKey => new WaitEnd.Deadline(
                "unwritable_timeout, with a backoff after repeated failures"
            ),

            DcsUnavailable or AcquiringInitializeKey => new WaitEnd.Action("the DCS is read again"),
            PeerIsAhead or YieldingToRequestedCandidate => new WaitEnd.Action(
                "the other member is polled until it leads or drops out"
            ),
            WaitingForLeader or ReinitAwaitsLeader or RewindNeeded or RewindAwaitsCheckpoint or CheckingDivergence =>
                new WaitEnd.Action("the members with intact data elect and prepare a primary"),
            StartingAsReplica
            or BootstrapStillStarting
            or StartTimedOutWithoutCandidate
            or ServerNotResponding
            or PositionUnknown
            or WriteProbeFailed => new WaitEnd.Action(
                "the server is probed, and restarted if it hangs; other members do not wait for a standby"
            ),
            PrimaryStillAlive or PeerIsPrimary => new WaitEnd.Action(
                "that primary's agent acquires the lock or fences it"
            ),
            ReadingWalEnd or DirectoryUnreadable => new WaitEnd.Action(
                "the data directory is read again, and the lock is released if that fails"
            ),
            GuardStarting => new WaitEnd.Deadline("20 s; the node then continues without the lease guard"),
            GuardFired or KilledProcessesRemain or WaitingForServerExit => new WaitEnd.Action(
                "the processes are killed, and the lock is released even if they cannot exit"
            ),
            ReadingServerAfterPause => new WaitEnd.Action("the server responds, or the probe times out"),
            CatchingUpFromReplica => new WaitEnd.Action("the other members are tried in turn"),
            Held => new WaitEnd.Action("the operation finishes or is rolled back"),
            JobRunning => new WaitEnd.Action("the job finishes, times out or is canceled"),
            RuleFailed => new WaitEnd.Action("the rules are evaluated again"),

            PauseNotRunning
            or ReplacedByEarlyTakeover
            or PauseReplica
            or PausePrimaryWithoutLock
            or PauseWaitingToPromote
            or DirectoryEmptyInPause
            or SystemIdMismatchInPause
            or WriteFaultInPause => Pause,
            NotSynchronous
            or QuorumNotReached
            or BehindStoppedLeader
            or LagTooLarge
            or TimelineBehind
            or DataBehind
            or WalDamaged
            or DataDiverged
            or DataUnverified
            or NewerTimelineKnown
            or PeerHasMoreWal => MissingCommits,
            WriteFaultWithoutCandidate or WriteFaultFailoverDisabled => FaultyPrimary,
            StillReceivingWal or PrimaryMayBeRunning => UnfencedPrimary,
            PrimaryMissedResume => MissedResume,
            WaitingForPeerAfterBoot => PeerAfterBoot,
            StandbyConfigLost => FormerStandbyCluster,
            RecordTooNew => NewerFormat,
            DcsAbandoned => ReplacedDcs,
            NotListedInFailsafe => UnlistedInFailsafe,
            NoFailoverTag or WatchdogUnusable or UnsupportedSettings => ExcludedBySettings,
            DirectoryInvalid
            or DirectoryDamaged
            or DirectoryIncomplete
            or DivergedNeedsReinit
            or RewindFailed
            or NewerHistoryKept
            or GenerationMissed => UnusableData,
            _ => null,
        };
}
