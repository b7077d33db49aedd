using System.Collections.Immutable;
using HaAgent.Core.State.Dcs;
using HaAgent.Core.State.EarlyTakeover;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Failsafe;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Promotion;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Core.State.Sync;
using HaAgent.Core.State.WriteFaults;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Node;

/// <summary>
/// What a node remembers between iterations of the HA loop. The state is immutable; <see cref="Apply"/> returns a new
/// state for each event.
/// </summary>
public sealed partial record NodeState
{
    public DcsState Dcs { get; internal init; } = new();
    public ServerState Server { get; internal init; } = new();
    public WriteHealth WriteHealth { get; internal init; } = new();

    /// <summary>The last voluntary failover that the DCS records; null if it records none.</summary>
    public VoluntaryFailover? LastVoluntaryFailover { get; internal init; }

    public DivergenceState Divergence { get; internal init; } = new();

    /// <summary>Set while this replica needs WAL that no leader can supply; otherwise null.</summary>
    public WalCatchUp? CatchUp { get; private init; }

    /// <summary>The evidence for detecting a data directory that was restored to an older state.</summary>
    public DataEvidence Data { get; internal init; } = new();

    public LeadershipState Leadership { get; internal init; } = new();
    public FailsafeState Failsafe { get; internal init; } = new();
    public PromotionState Promotion { get; internal init; } = new();

    public PromotionProgress PromotionProgress { get; internal init; } = PromotionProgress.None;

    /// <summary>
    /// Tracks whether WAL is arriving. Null unless the local server is a replica that has reported its position.
    /// </summary>
    public WalProgressSample? WalProgress { get; internal init; }

    /// <summary>
    /// The replica's WAL position, and when that position was first seen. Null unless the local server is a replica
    /// that has responded to a probe.
    /// </summary>
    public LastWalChange? LastWalChange { get; internal init; }

    /// <summary>
    /// Tracks how long replication has made no progress. Null unless the local server is a replica that should be
    /// streaming and is behind the leader.
    /// </summary>
    public ReplicationStall? ReplicationStall { get; internal init; }

    /// <summary>Null while the hosts that are probed for an early takeover respond, or if none is probed.</summary>
    public HostSuspicion? Suspicion { get; private init; }

    public PeerPollState Peers { get; internal init; } = new();
    public StandbyProgress Replication { get; internal init; } = StandbyProgress.None;
    public WalSenderProgress WalSenders { get; internal init; } = WalSenderProgress.None;
    public HousekeepingState Housekeeping { get; internal init; } = new();

    /// <summary>The multi-step procedure in progress, or null.</summary>
    public Procedure? Procedure { get; internal init; }

    /// <summary>The last procedure that finished with a result.</summary>
    public Procedure? LastProcedure { get; internal init; }

    /// <summary>
    /// The version of the <c>/failover</c> key for which a switchover was last attempted. The same request is not
    /// attempted twice.
    /// </summary>
    public DcsVersion AttemptedRequestVersion { get; internal init; }

    /// <summary>The candidates of a switchover request whose replay was behind while another one was ready.</summary>
    public (DcsVersion Request, ImmutableArray<NodeName> Names)? PassedOver { get; internal init; }

    /// <summary>Whether a node record of this scope existed at this agent's start, even an unreadable one.</summary>
    public bool HadNodeRecord { get; internal init; }

    /// <summary>Whether an earlier agent had left the lease guard armed.</summary>
    public bool HasInheritedDeadline { get; internal init; }

    /// <summary>The files of a later version that this agent has found at its start.</summary>
    public ImmutableArray<NewerRecord> NewerFiles { get; internal init; } = [];

    /// <summary>The version of the initialize key in this agent's first reading of the DCS; null before that.</summary>
    public DcsVersion? InitializeVersionAtStart { get; internal init; }

    /// <summary>The scheduled restart, or null.</summary>
    public ScheduledRestart? ScheduledRestart { get; internal init; }

    /// <summary>Whether the cluster was paused at the last reading.</summary>
    public bool WasPaused { get; internal init; }

    /// <summary>When a pause ended, until the local server has been read again; otherwise null.</summary>
    public Instant? ResumedAt { get; internal init; }

    /// <summary>The time of the last <see cref="ServerReadAfterPause"/>; null if there was none.</summary>
    private Instant? ServerReadAt { get; init; }

    /// <summary>
    /// The server outside this cluster that a standby cluster follows; null if this is not a standby cluster.
    /// </summary>
    public Upstream? RemotePrimary { get; internal init; }

    /// <summary>
    /// The former remote primary, if this cluster has just stopped being a standby cluster. That server may have
    /// commits that have not arrived yet. Null if there is nothing left to receive.
    /// </summary>
    public Upstream? FormerRemotePrimary { get; internal init; }

    /// <summary>Whether SIGTERM or SIGINT has been received, or the agent has decided to exit.</summary>
    public bool IsShutdownRequested { get; internal init; }

    /// <summary>Since when a stop of the running server has been planned; null if no stop is planned.</summary>
    public Instant? StopPlannedSince { get; internal init; }

    /// <summary>Since when this replica has been able to copy a missing logical slot; null if it cannot.</summary>
    public Instant? SlotsCopyableSince { get; internal init; }

    /// <summary>Whether another running agent uses this node's name.</summary>
    public bool IsNameTaken { get; internal init; }

    /// <summary>Returns what this node knows about the timelines that its cluster has created.</summary>
    public OwnTimelines GetOwnTimelines() => new(Dcs.Last, Data.Record.RememberedTimeline);
}
