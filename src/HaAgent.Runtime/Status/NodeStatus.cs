using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Ports;

namespace HaAgent.Runtime.Status;

/// <summary>
/// The immutable snapshot from which the REST API responds. The HA loop publishes one after each iteration.
/// </summary>
/// <remarks>
/// <see cref="LeaderUntil"/> and <see cref="ValidUntil"/> are compared with the clock at the time of each request, so
/// an agent whose loop hangs stops reporting itself as healthy or as the leader.
/// </remarks>
public sealed record NodeStatus
{
    // The member and its settings

    public required NodeName Name { get; init; }

    public required string Scope { get; init; }

    public required HaSettings Settings { get; init; }

    public bool IsPaused => Settings.Pause;

    /// <summary>
    /// Why the configured failover profile or short timing is not in force; null if it is, or if none is configured.
    /// </summary>
    public string? TimingObstacle { get; init; }

    // The age of this status

    public required Instant PublishedAt { get; init; }

    /// <summary>When this status becomes stale. Health checks return 503 from then on.</summary>
    public required Instant ValidUntil { get; init; }

    /// <summary>When the HA loop is next due to run. <c>/liveness</c> uses this time to detect a hung loop.</summary>
    public required Instant NextRun { get; init; }

    // Leadership and the lease

    /// <summary>
    /// The time until which this node counts as the leader. The value is in the past if this node is not the leader,
    /// and is <see cref="Instant.Never"/> for the leader of a paused cluster.
    /// </summary>
    public required Instant LeaderUntil { get; init; }

    /// <summary>
    /// The time until which the leader's server counts as serving. The value is <see cref="Instant.Never"/> while the
    /// server runs in the leader's role, and is in the past after fencing or after a few seconds without that role.
    /// </summary>
    public Instant ServingUntil { get; init; } = Instant.Never;

    /// <summary>Whether this leader is cut off, so that a standby may have replaced it in an early takeover.</summary>
    public bool IsIsolated { get; init; }

    /// <summary>
    /// Whether failsafe mode is in use. Either this node is a primary that the other members have acknowledged during a
    /// DCS outage, or this node has acknowledged such a primary.
    /// </summary>
    public bool IsFailsafeActive { get; init; }

    /// <inheritdoc cref="NodeView.LeaseTerms"/>
    public LeaseTerms LeaseTerms { get; init; } = LeaseTerms.Exact;

    /// <inheritdoc cref="NodeView.LeaseTiming"/>
    public Timing LeaseTiming => LeaseTimes.FitTiming(Settings.Timing, LeaseTerms);

    /// <summary>The state of the lease guard, the watchdog that fences the primary if the lease expires.</summary>
    public GuardReading Guard { get; init; } = GuardReading.Watching;

    // Elections

    /// <summary>
    /// A message that explains why this node cannot become leader until an operator intervenes, or null.
    /// </summary>
    public string? IneligibilityReason { get; init; }

    /// <summary>
    /// Whether REST responses omit the WAL position. A node that will not become leader omits its position, so that
    /// other candidates do not yield to it in an election.
    /// </summary>
    public bool WithholdsPosition { get; init; }

    /// <summary>
    /// The timeline of the last leader that this node knows of, even if the DCS has lost that information.
    /// </summary>
    public Timeline RememberedTimeline { get; init; }

    // The DCS

    /// <summary>
    /// The current DCS snapshot, or null while the DCS is unavailable. Responses about leadership use only this
    /// snapshot, never <see cref="LastCluster"/>.
    /// </summary>
    public ClusterState? Cluster { get; init; }

    /// <summary>Whether <see cref="Cluster"/> may come from a restored DCS that no leader has repaired yet.</summary>
    public bool IsDcsRolledBack { get; init; }

    /// <summary>The last DCS snapshot regardless of its age, or null if the DCS has never responded.</summary>
    public ClusterState? LastCluster { get; init; }

    /// <summary>When <see cref="LastCluster"/> becomes older than <c>ttl</c>.</summary>
    public Instant LastClusterValidUntil { get; init; }

    /// <summary>When the DCS was last read successfully, or null if never.</summary>
    public DateTimeOffset? DcsLastSeen { get; init; }

    // The local server

    public required PostgresState State { get; init; }

    public required PostgresRole Role { get; init; }

    public required PostgresReading Postgres { get; init; }

    /// <summary>The fault that the write probe has found.</summary>
    public WriteFault WriteFault { get; init; }

    /// <summary>Whether PostgreSQL is starting but makes no progress.</summary>
    public bool IsStartupStalled { get; init; }

    /// <summary>Whether the primary has written its shutdown checkpoint for a handover, but has not exited.</summary>
    public bool IsExitingForHandover => View?.IsExitingForHandover() == true;

    public ImmutableArray<PendingParameter> PendingRestart { get; init; } = [];

    /// <summary>The scheduled restart, or null.</summary>
    public ScheduledRestart? ScheduledRestart { get; init; }

    // Replication

    /// <summary>The server from which this member should stream; null if there is none.</summary>
    public Upstream? Upstream => View?.GetUpstream();

    /// <inheritdoc cref="NodeRecord.KnownMembers"/>
    public ImmutableList<KnownMember> KnownMembers => View?.State.Data.Record.KnownMembers ?? [];

    /// <summary>
    /// The last replication state that the running server reported. The value is kept while the server does not
    /// respond.
    /// </summary>
    public ReplicationState LastReplicationState { get; init; }

    /// <summary>
    /// For how long this standby has known of WAL that it has not replayed; null unless the server is a standby that
    /// responds.
    /// </summary>
    public TimeSpan? ReplicationLag { get; init; }

    /// <summary>
    /// Whether this former primary might have rows that the new leader lacks. If so, replica health checks return 503.
    /// </summary>
    public bool IsUnsafeForReads { get; init; }

    /// <summary>
    /// Whether commits are blocked because <c>synchronous_mode_strict</c> is on and no standby is available.
    /// </summary>
    public bool AreCommitsBlocked { get; init; }

    /// <summary>Whether the running server is that of another cluster, whose files must not be changed.</summary>
    public bool IsServerUnrelated { get; init; }

    // Client routing

    /// <summary>Whether this host may have the floating IP addresses, and until when.</summary>
    public FloatingIpClaim FloatingIpClaim { get; init; }

    /// <inheritdoc cref="HaAgent.Core.Node.NodeView.FloatingIp"/>
    public FloatingIpReading? FloatingIp { get; init; }

    /// <summary>The state of the connection pooler on this host; null if there is none or it is unknown.</summary>
    public PoolerReading? Pooler { get; init; }

    // The last decision and the work in progress

    /// <summary>
    /// The view on which the last decision was based. The HA loop always sets it, so it is null only in a status that a
    /// test has built.
    /// </summary>
    /// <remarks>
    /// <see cref="Name"/>, <see cref="PublishedAt"/>, <see cref="Settings"/>, <see cref="LeaseTerms"/>,
    /// <see cref="Guard"/>, <see cref="Cluster"/>, <see cref="Postgres"/>, <see cref="WriteFault"/>,
    /// <see cref="PendingRestart"/>, <see cref="ScheduledRestart"/>, <see cref="RememberedTimeline"/>,
    /// <see cref="FloatingIp"/>, <see cref="Pooler"/> and <see cref="Job"/> are plain copies of values in this view.
    /// </remarks>
    public NodeView? View { get; init; }

    /// <summary>The HA loop's last decision, with its reason.</summary>
    public required Decision Decision { get; init; }

    /// <summary>The ID of the rule that made the last decision.</summary>
    public string RuleId { get; init; } = "";

    /// <summary>The reason for the last decision, as it appears in the log.</summary>
    public string ReasonText { get; init; } = "";

    /// <summary>The label of the running job, or null.</summary>
    public string? Job { get; init; }

    /// <summary>Whether a multi-step procedure, such as a switchover, is in progress on this node.</summary>
    public bool HasProcedure { get; init; }

    // Problems

    /// <summary>A message about a problem that the agent cannot fix or has not fixed yet, or null.</summary>
    public string? Problem { get; init; }

    /// <summary>The findings that follow from the view of the HA loop, including silenced ones.</summary>
    public ImmutableArray<Finding> Findings { get; init; } = [];

    /// <summary>
    /// The findings for the metrics and events: <see cref="Findings"/> and <see cref="NodeView.CheckFindings"/>,
    /// without those that the settings silence. Each cause precedes its symptoms, and the details are omitted.
    /// </summary>
    public ImmutableArray<Finding> UnsilencedFindings { get; init; } = [];

    // Statistics

    /// <summary>
    /// How late each lease renewal was sent, relative to its due time. Covers all renewals since the agent started.
    /// </summary>
    public DelayHistogram RenewalDelays { get; init; } = DelayHistogram.Empty;

    /// <summary>The time from sending each lease renewal until the HA loop received the result.</summary>
    public DelayHistogram RenewalLatencies { get; init; } = DelayHistogram.Empty;

    public LoopStatistics Statistics { get; init; } = LoopStatistics.None;

    // Queries that depend on the time of the request

    public bool IsStale(Instant at) => at >= ValidUntil;

    public bool IsLeader(Instant at) => at < LeaderUntil;

    /// <summary>
    /// Returns a DCS snapshot that is at most <c>ttl</c> old, which is recent enough to route read-only clients.
    /// Returns null if there is none.
    /// </summary>
    public ClusterState? GetRecentCluster(Instant at) => Cluster ?? (at < LastClusterValidUntil ? LastCluster : null);
}
