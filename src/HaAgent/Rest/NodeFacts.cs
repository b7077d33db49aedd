using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Rest;

/// <summary>
/// A published status in the terms of the answers. It has no clock: the caller says what is still valid.
/// </summary>
internal sealed class NodeFacts
{
    private const string UnknownState = "unknown";

    private readonly bool _isStale;

    /// <param name="cluster">What the store said, while it is not too old for readers; null: nothing is known of the cluster.</param>
    /// <param name="fresh">A reading taken for this answer; null: the published one.</param>
    /// <param name="isStale">
    /// The loop has not published anything for too long, so nothing that it published is still valid.
    /// </param>
    public NodeFacts(NodeStatus status, ClusterState? cluster, PostgresReading? fresh = null, bool isStale = false)
    {
        Status = status;
        Cluster = cluster;
        _isStale = isStale;
        Reading = fresh ?? status.Postgres;
        Modes = ClusterModes.From(cluster?.Config, status.Settings);

        // Patroni asks PostgreSQL only in these states. In all others only the state itself is known.
        var mayBeAsked = status.State is PostgresState.Running or PostgresState.Restarting or PostgresState.Starting;
        Sql = mayBeAsked && !isStale ? Reading.Sql as SqlReading.Answered : null;
        State =
            isStale || (status.State == PostgresState.Running && Sql is null)
                ? UnknownState
                : Wire.StateText(status.State);
        Role = Sql switch
        {
            null => Wire.RoleText(status.Role),
            { InRecovery: false } => "primary",
            _ when status.Role == PostgresRole.StandbyLeader => "standby_leader",
            _ => "replica",
        };
        var isVoter =
            Role == "replica" && cluster is not null && Modes.CountsAsSynchronous(cluster.Sync, status.Name.Value);
        IsSyncStandby = isVoter && !Modes.Quorum;
        IsQuorumStandby = isVoter && Modes.Quorum;
        LeaderLsn = Lsn.Max(cluster?.Status.Optime ?? Lsn.Unknown, Sql?.LatestEnd ?? Lsn.Unknown);
    }

    public NodeStatus Status { get; }

    /// <summary>As the store last described it, if that is recent enough for readers.</summary>
    public ClusterState? Cluster { get; }
    public PostgresReading Reading { get; }
    public ClusterModes Modes { get; }

    /// <summary>The probe's answer; null when there is none.</summary>
    public SqlReading.Answered? Sql { get; }

    /// <summary>As published; <c>unknown</c> while a running server cannot be asked.</summary>
    public string State { get; }

    /// <summary>By what the server says of recovery; else the role the agent gave it.</summary>
    public string Role { get; }

    public bool IsSyncStandby { get; }
    public bool IsQuorumStandby { get; }
    public string? ReplicationState => Sql is { InRecovery: true } ? Sql.ReplicationState : null;

    /// <summary>For people who look at a server that hangs. No client is sent to it because of old data.</summary>
    public string? ShownReplicationState =>
        ReplicationState
        ?? (Status.State == PostgresState.Running && Sql is null && !_isStale ? Status.LastReplicationState : null);

    /// <summary>The highest known position of the leader.</summary>
    public Lsn LeaderLsn { get; }

    public Lsn Replayed => Sql is { InRecovery: true } ? Sql.Replayed : Lsn.Unknown;

    /// <summary>Received by the WAL receiver; before there was one, what was replayed.</summary>
    public Lsn Received =>
        Sql is { InRecovery: true } ? (Sql.Received.IsKnown ? Sql.Received : Sql.Replayed) : Lsn.Unknown;

    /// <summary>The role alone tells it while there is no view of the configuration.</summary>
    public bool IsStandbyCluster => Modes.StandbyCluster || Status.Role == PostgresRole.StandbyLeader;

    public bool IsUnlocked => Cluster is null or { IsUnlocked: true };
}
