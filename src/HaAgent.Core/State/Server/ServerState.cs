using System.Collections.Immutable;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Server;

/// <summary>What this node remembers about its PostgreSQL server in addition to the latest probe.</summary>
public sealed record ServerState
{
    /// <summary>
    /// The server's last known role, from a probe, a start or a promotion. Used when the server cannot be queried.
    /// </summary>
    public LocalRole Role { get; internal init; } = LocalRole.Unknown;

    /// <summary>Whether a promotion was issued to the running postmaster.</summary>
    public bool IsPromotionIssued { get; internal init; }

    /// <summary>
    /// Whether the previous agent process may have issued a promotion. If so, the server counts as possibly writable.
    /// The flag is cleared when the server exits or a probe shows that it is primary.
    /// </summary>
    public bool MayBePromoting { get; internal init; }

    /// <summary>
    /// The postmaster that was last seen running, and the identity that the data directory had when that postmaster was
    /// first seen. If the directory is replaced while the server is down, this holds PID 0 and the new identity.
    /// </summary>
    public (int Pid, FileIdentity Directory) LastPostmaster { get; internal init; }

    /// <summary>
    /// Whether something other than this agent replaced the data directory, for example a remount or a restore. The new
    /// directory may lack acknowledged commits.
    /// </summary>
    public bool IsDirectoryReplaced { get; internal init; }

    /// <summary>Whether this agent process has created a replica since the last reinitialization request.</summary>
    public bool HasCreatedReplica { get; internal init; }

    /// <summary>Whether fencing is in progress. Nothing else may act on the server during that time.</summary>
    public bool IsBeingFenced { get; internal init; }

    /// <summary>Whether the server was fenced and has not responded to a probe since.</summary>
    public bool WasFenced { get; internal init; }

    /// <summary>
    /// Whether the server was fenced during a DCS outage. Such a server is allowed to restart read-only, without an
    /// upstream server.
    /// </summary>
    public bool WasFencedDuringDcsOutage { get; internal init; }

    /// <summary>
    /// Whether a missing postmaster is expected and so is not a crash: this agent stopped the server, or the server was
    /// already stopped when the agent started.
    /// </summary>
    public bool IsStopExpected { get; internal init; }

    /// <summary>The last failed start; null if there was none, or if its backoff has been cleared.</summary>
    public StartFailure? LastStartFailure { get; internal init; }

    /// <summary>
    /// When this agent started the server as primary; null if the agent did not start a primary, or if that primary has
    /// exited.
    /// </summary>
    public Instant? PrimaryStartedAt { get; internal init; }

    /// <summary>How many times in a row the primary has exited unexpectedly within <c>ttl</c> of its start.</summary>
    public int EarlyCrashCount { get; internal init; }

    /// <summary>When this agent started the standby; null if it did not, or after an exit or a promotion.</summary>
    public Instant? StandbyStartedAt { get; internal init; }

    /// <summary>Whether the standby's last exit was unexpected, and within <c>loop_wait</c> of its start.</summary>
    public bool HasStandbyExitedEarly { get; internal init; }

    /// <summary>When this agent last completed a promotion; null if it has completed none.</summary>
    public Instant? PromotedAt { get; internal init; }

    /// <summary>When the last attempt to send WAL to the standbys ended; null if there was none.</summary>
    public Instant? WalSentAt { get; internal init; }

    /// <summary>Whether the last attempt to send WAL failed for any standby.</summary>
    public bool HasWalTransferFailed { get; internal init; }

    /// <summary>Whether the last attempt to send WAL had no deadline.</summary>
    public bool WasWalTransferUnlimited { get; internal init; }

    /// <summary>
    /// The highest sum of the other members' replay LSNs since the last attempt to send WAL, and when it was reached.
    /// The sum grows whenever any standby advances.
    /// </summary>
    public (UInt128 Sum, Instant AdvancedAt) StandbyReplay { get; internal init; }

    /// <summary>
    /// Whether the server has crashed as a primary with much WAL to replay, and has not accepted connections since.
    /// </summary>
    public bool NeedsSlowRecovery { get; internal init; }

    /// <summary>The last conclusive comparison with the leader's timeline; null if there was none.</summary>
    public TimelineComparison? LastComparison { get; internal init; }

    /// <summary>When creating or repairing the data directory last failed.</summary>
    public Instant? RepairFailedAt { get; internal init; }

    /// <summary>When a rewind last ended before pg_rewind had changed anything, for a cause that may pass.</summary>
    public Instant? RewindPostponedAt { get; internal init; }

    public ReplicaCreationBackoff CreationBackoff { get; internal init; }

    /// <summary>
    /// Whether the server has responded to a probe since this agent started. Until it has, a missing postmaster is not
    /// reported as a crash.
    /// </summary>
    public bool HasResponded { get; internal init; }

    /// <summary>
    /// Whether the last probe found <c>synchronous_commit</c> set to <c>local</c> or <c>off</c>, so that commits do not
    /// wait for a standby unless the session asks for it.
    /// </summary>
    public bool CommitsLocallyByDefault { get; internal init; }

    /// <summary>Whether the last probe found a primary with a failover slot that waits for its standbys.</summary>
    public bool HasWaitingFailoverSlot { get; internal init; }

    /// <summary>
    /// When the running server was first seen rejecting connections (SQLSTATE 57P03); null once it answers a probe or
    /// exits.
    /// </summary>
    public Instant? RejectingSince { get; internal init; }

    /// <summary>The changed parameters that require a restart of PostgreSQL.</summary>
    public ImmutableArray<PendingParameter> PendingRestart { get; internal init; } = [];

    /// <summary>
    /// The configuration last applied to the running server; null if none was applied since the server started.
    /// </summary>
    public AppliedConfiguration? AppliedConfiguration { get; internal init; }

    /// <summary>When the upstream server was last changed.</summary>
    public Instant? UpstreamChangedAt { get; internal init; }

    /// <summary>
    /// The value of <see cref="HaSettings.ReloadCount"/> when the running server was last started or reloaded.
    /// Null if the agent found the server already running and has not reloaded it yet.
    /// </summary>
    public long? AppliedReloadCount { get; internal init; }

    /// <summary>Records that the agent found no server at startup, which does not count as a crash.</summary>
    internal ServerState WithStoppedServerFound() => this with { IsStopExpected = true };

    /// <summary>Records that the agent found a running server at startup.</summary>
    /// <param name="mayBePromoting">
    /// Whether a promotion may be in progress: the server is not known to be primary, but the previous agent process
    /// had armed the lease guard (the watchdog that fences a primary whose lease expires).
    /// </param>
    internal ServerState WithRunningServerFound(bool mayBePromoting) => this with { MayBePromoting = mayBePromoting };

    /// <summary>Records that the given postmaster is running from the given directory.</summary>
    internal ServerState WithPostmaster(int pid, FileIdentity directory)
    {
        if (LastPostmaster.Pid == pid && LastPostmaster.Directory.IsKnown)
        {
            return this;
        }

        return this with
        {
            LastPostmaster = (pid, directory),
            IsDirectoryReplaced = false,
            // A new postmaster has read all parameters, so no restart is pending.
            PendingRestart = LastPostmaster.Pid == pid ? PendingRestart : [],
        };
    }

    /// <summary>
    /// Records that the server is down and that its data directory was replaced. The new identity is stored, so that
    /// the same replacement is not handled twice.
    /// </summary>
    internal ServerState WithReplacedDirectory(FileIdentity newDirectory, bool isReplacedByAgent) =>
        this with
        {
            LastPostmaster = (0, newDirectory),
            IsDirectoryReplaced = !isReplacedByAgent,
        };

    /// <summary>Records that no server is running.</summary>
    internal ServerState WithoutPostmaster(long reloadCount) =>
        this with
        {
            Role = LocalRole.Unknown,
            IsPromotionIssued = false,
            MayBePromoting = false,
            AppliedConfiguration = null,
            AppliedReloadCount = reloadCount,
            RejectingSince = null,
        };

    /// <summary>
    /// Records the exit of a primary that this agent started. Crashes within <paramref name="minUptime"/> of the start
    /// are counted, because a primary in a crash loop must not keep the leader lock forever.
    /// </summary>
    internal ServerState WithPrimaryExited(Instant at, TimeSpan minUptime)
    {
        if (PrimaryStartedAt is not { } started)
        {
            return this;
        }

        var isEarlyCrash = !IsStopExpected && at < started + minUptime;
        return this with { PrimaryStartedAt = null, EarlyCrashCount = isEarlyCrash ? EarlyCrashCount + 1 : 0 };
    }

    /// <summary>
    /// Records the exit of a standby that this agent started. A standby accepts connections before it reaches WAL that
    /// it cannot replay, so the second exit in a row within <paramref name="minUptime"/> counts as a failed start.
    /// </summary>
    internal ServerState WithStandbyExited(Instant at, TimeSpan minUptime)
    {
        if (StandbyStartedAt is not { } started)
        {
            return this;
        }

        var isEarly = !IsStopExpected && at < started + minUptime;
        var next = this with { StandbyStartedAt = null, HasStandbyExitedEarly = isEarly };
        return isEarly && HasStandbyExitedEarly
            ? next.WithStartFailed("the server keeps exiting shortly after its start", at)
            : next;
    }

    /// <summary>Records that the server is running but rejects connections.</summary>
    internal ServerState WithConnectionsRejected(Instant at) => this with { RejectingSince = RejectingSince ?? at };

    /// <summary>Records that the server answered the probe query.</summary>
    internal ServerState WithQuerySucceeded(SqlReading.Answered sql)
    {
        var next = this with
        {
            HasResponded = true,
            CommitsLocallyByDefault = sql.SynchronousCommit is "local" or "off" or "false" or "no" or "0",
            HasWaitingFailoverSlot =
                !sql.InRecovery && sql.SynchronizedStandbySlots.Any() && sql.Slots.Any(slot => slot.IsFailover),
            NeedsSlowRecovery = false,
            WasFenced = IsBeingFenced,
            IsStopExpected = false,
            LastStartFailure = null,
            RejectingSince = null,
            CreationBackoff = default,
        };
        if (!sql.InRecovery)
        {
            // A failed repair concerned an earlier leader, and must not be reported after the next demotion.
            return next.WithoutRepairBackoff() with
            {
                Role = LocalRole.Primary,
                IsPromotionIssued = false,
                MayBePromoting = false,
            };
        }

        // An issued promotion can take effect at any moment, so the server still counts as writable.
        return IsPromotionIssued ? next : next with { Role = LocalRole.Replica };
    }

    /// <summary>Records that the server is about to be promoted or started as primary.</summary>
    internal ServerState WithPrimaryRole(bool byPromotion) =>
        this with
        {
            Role = LocalRole.Primary,
            IsPromotionIssued = byPromotion,
            StandbyStartedAt = null,
            HasStandbyExitedEarly = false,
        };

    internal ServerState WithPromotionCompleted(Instant at) => this with { PromotedAt = at };

    internal ServerState WithWalSent(JobSpec.SendWal job, bool succeeded, Instant at) =>
        this with
        {
            WalSentAt = at,
            HasWalTransferFailed = !succeeded,
            WasWalTransferUnlimited = job.Deadline == Instant.Never,
            StandbyReplay = (0, at),
        };

    internal ServerState WithStandbysReplayed(IEnumerable<Lsn> positions, Instant at)
    {
        var sum = positions.Aggregate(UInt128.Zero, (total, position) => total + position.Value);
        return WalSentAt is not null && sum > StandbyReplay.Sum ? this with { StandbyReplay = (sum, at) } : this;
    }

    /// <summary>Records what the stopped server's WAL shows about the next crash recovery.</summary>
    internal ServerState WithCrashedWal(CrashedWal? wal) =>
        wal is null ? this : this with { NeedsSlowRecovery = wal.IsRecoverySlow };

    internal ServerState WithPromotionFailed() => this with { IsPromotionIssued = false };

    /// <summary>Records that the server has started or is still starting.</summary>
    internal ServerState WithServerStarted(bool asPrimary, Instant at) =>
        this with
        {
            LastStartFailure = null,
            WasFencedDuringDcsOutage = false,
            IsStopExpected = false,
            Role = asPrimary ? LocalRole.Primary : LocalRole.Replica,
            PrimaryStartedAt = asPrimary ? at : null,
            StandbyStartedAt = asPrimary ? null : at,
            EarlyCrashCount = asPrimary ? EarlyCrashCount : 0,
        };

    internal ServerState WithStartFailed(string detail, Instant at) =>
        this with
        {
            LastStartFailure = new StartFailure(at, detail),
        };

    /// <summary>Records the start of a requested restart or reinitialization, which clears all backoffs.</summary>
    internal ServerState WithOperatorProcedure(bool replacesData) =>
        WithoutStartAndCreationBackoff().WithoutRepairBackoff() with
        {
            HasCreatedReplica = HasCreatedReplica && !replacesData,
        };

    /// <summary>Clears the backoffs for starts and replica creation, for example after a change of leader.</summary>
    internal ServerState WithoutStartAndCreationBackoff() =>
        this with
        {
            LastStartFailure = null,
            HasStandbyExitedEarly = false,
            CreationBackoff = default,
        };

    internal ServerState WithServerStopped() => this with { IsStopExpected = true };

    /// <summary>Records that a newly created replica was started.</summary>
    internal ServerState WithReplicaCreated() =>
        this with
        {
            IsStopExpected = false,
            Role = LocalRole.Replica,
            CreationBackoff = default,
            HasCreatedReplica = true,
        };

    /// <summary>Records that a replica was created, but did not start.</summary>
    internal ServerState WithNewReplicaFailed(string detail, Instant at) =>
        WithStartFailed(detail, at) with
        {
            RepairFailedAt = at,
            HasCreatedReplica = true,
        };

    internal ServerState WithFenceStarted() => this with { IsBeingFenced = true, WasFenced = true };

    internal ServerState WithFenceEnded(bool duringDcsOutage) =>
        this with
        {
            IsBeingFenced = false,
            WasFencedDuringDcsOutage = duringDcsOutage,
            IsStopExpected = true,
        };

    /// <summary>
    /// Records that this node holds the leader lock. An earlier fencing during a DCS outage then no longer matters.
    /// </summary>
    internal ServerState WithLockHeld() => this with { WasFencedDuringDcsOutage = false };

    internal ServerState WithComparison(JobSpec.CheckDivergence job, DivergenceFacts facts, Instant at) =>
        this with
        {
            LastComparison = new(at, job.IsForIncompleteRecord, facts.IsTimelineSwitchPrepared)
            {
                AbandonedTimelineFoundAt = facts.KnowsAbandonedTimeline
                    ? LastComparison?.AbandonedTimelineFoundAt ?? at
                    : null,
            },
        };

    internal ServerState WithRepairFailed(Instant at) => this with { RepairFailedAt = at };

    internal ServerState WithReplicaCreationFailed(Instant at, NodeName leader, TimeSpan duration, TimeSpan loopWait) =>
        WithRepairFailed(at) with
        {
            CreationBackoff = CreationBackoff.WithFailure(leader, duration, loopWait),
        };

    internal ServerState WithRewindPostponed(Instant at) => WithRepairFailed(at) with { RewindPostponedAt = at };

    /// <summary>Allows the next repair or replica creation to begin immediately.</summary>
    internal ServerState WithoutRepairBackoff() => this with { RepairFailedAt = null, RewindPostponedAt = null };

    /// <summary>
    /// Marks the applied configuration as possibly stale. Called when the configuration files may change, even if the
    /// change then fails.
    /// </summary>
    internal ServerState WithConfigurationPossiblyStale() =>
        this with
        {
            AppliedConfiguration = AppliedConfiguration is { } applied ? applied with { MayBeStale = true } : null,
        };

    internal ServerState WithConfigurationResult(ConfigurationApplied applied)
    {
        var configuration = applied.Configuration;
        var result = applied.Result;
        return this with
        {
            AppliedConfiguration = result.Succeeded ? configuration : AppliedConfiguration,
            UpstreamChangedAt =
                result.Succeeded && configuration.Follow is { } source && source != AppliedConfiguration?.Follow
                    ? applied.At
                    : UpstreamChangedAt,
            AppliedReloadCount = result.Reloaded ? applied.ReloadCount : AppliedReloadCount,
            PendingRestart = result.Succeeded && !configuration.WasWithoutSql ? result.PendingRestart : PendingRestart,
        };
    }
}
