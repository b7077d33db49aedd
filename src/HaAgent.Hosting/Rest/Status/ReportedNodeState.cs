using HaAgent.Diagnostics.Members;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;

namespace HaAgent.Hosting.Rest.Status;

/// <summary>
/// The state of this node as the REST API reports it, derived from a status that the HA loop published. The class has
/// no clock, so the caller decides which inputs are still valid.
/// </summary>
internal sealed class ReportedNodeState
{
    private readonly bool _isStale;

    /// <param name="cluster">The cluster state if it is recent enough for health checks; otherwise null.</param>
    /// <param name="freshReading">
    /// A PostgreSQL reading taken for the current REST request; null uses the reading in <paramref name="status"/>.
    /// </param>
    /// <param name="isStale">
    /// Whether <paramref name="status"/> is too old to be valid, because the HA loop has stopped publishing.
    /// </param>
    public ReportedNodeState(
        NodeStatus status,
        ClusterState? cluster,
        PostgresReading? freshReading = null,
        bool isStale = false
    )
    {
        Status = status;
        Cluster = cluster;
        _isStale = isStale;
        Reading = freshReading ?? status.Postgres;
        Modes = ClusterModes.FromConfig(cluster?.Config, status.Settings);

        // Patroni queries PostgreSQL only in these states, and reports no query results in the others. Do the same.
        var canBeQueried = status.State is PostgresState.Running or PostgresState.Restarting or PostgresState.Starting;
        Sql = canBeQueried && !isStale ? Reading.Sql as SqlReading.Answered : null;
        State = isStale || (status.State == PostgresState.Running && Sql is null) ? null : status.State;
        Role = Sql switch
        {
            null => status.Role,
            { InRecovery: false } => PostgresRole.Primary,
            _ when status.Role == PostgresRole.StandbyLeader => PostgresRole.StandbyLeader,
            _ => PostgresRole.Replica,
        };
        var isVoter =
            Role == PostgresRole.Replica
            && cluster is not null
            && Modes.CountsAsSynchronous(cluster.Sync, status.Name.Value);
        IsSyncStandby = isVoter && !Modes.IsQuorum;
        IsQuorumStandby = isVoter && Modes.IsQuorum;
        LeaderLsn = Lsn.Max(cluster?.Status.Optime ?? Lsn.Unknown, Sql?.LatestEnd ?? Lsn.Unknown);
    }

    public NodeStatus Status { get; }

    /// <summary>The last cluster state if it is recent enough for health checks; otherwise null.</summary>
    public ClusterState? Cluster { get; }
    public PostgresReading Reading { get; }
    public ClusterModes Modes { get; }

    /// <summary>
    /// The result of the SQL probe. Null if the probe failed, the status is stale, or the server's state does not allow
    /// queries.
    /// </summary>
    public SqlReading.Answered? Sql { get; }

    /// <summary>
    /// The published state of PostgreSQL; null if the status is stale or a running server cannot be queried.
    /// </summary>
    public PostgresState? State { get; }

    /// <summary>
    /// The role, derived from the recovery state of the server if that state is known; otherwise the role that the
    /// agent assigned.
    /// </summary>
    public PostgresRole Role { get; }

    public bool IsSyncStandby { get; }
    public bool IsQuorumStandby { get; }
    public ReplicationState ReplicationState =>
        Sql is { InRecovery: true } ? Sql.ReplicationState : ReplicationState.None;

    /// <summary>
    /// The replication state, or the last known one while the server is unresponsive. For display only: health checks
    /// must not route clients based on old data.
    /// </summary>
    public ReplicationState DisplayedReplicationState =>
        Status.State == PostgresState.Running && Sql is null && !_isStale
            ? Status.LastReplicationState
            : ReplicationState;

    /// <summary>The highest known LSN of the leader.</summary>
    public Lsn LeaderLsn { get; }

    public Lsn ReplayedLsn => Sql is { InRecovery: true } ? Sql.Replayed : Lsn.Unknown;

    /// <summary>The LSN that the WAL receiver has reached, or the replay LSN if no receiver has run yet.</summary>
    public Lsn ReceivedLsn => Sql is { InRecovery: true, Received.IsKnown: true } ? Sql.Received : ReplayedLsn;

    /// <summary>
    /// Whether this is a standby cluster. The node's role counts as evidence too, because the dynamic configuration may
    /// be unknown.
    /// </summary>
    public bool IsStandbyCluster => Modes.IsStandbyCluster || Status.Role == PostgresRole.StandbyLeader;

    /// <summary>Whether no member holds the leader lock, or the cluster state is unknown.</summary>
    public bool IsUnlocked => Cluster is null or { IsUnlocked: true };
}
