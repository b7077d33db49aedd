using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;

namespace HaAgent.Shared.Agents;

/// <summary>
/// Builds the published status of a healthy node. Each test then changes only the fields that matter to it.
/// </summary>
internal static class NodeStatusBuilder
{
    public static readonly NodeName Self = new("n1");
    public static readonly NodeName Other = new("n2");

    /// <summary>Returns the status of a running primary that holds the leader lock.</summary>
    public static NodeStatus Primary(TimeProvider clock) =>
        Healthy(clock) with
        {
            LeaderUntil = Instant.Now(clock) + TimeSpan.FromMinutes(5),
            Role = PostgresRole.Primary,
            Postgres = Reading(PrimarySql(clock)),
            Cluster = Cluster(Self),
        };

    /// <summary>Returns the status of a running replica that streams from the leader.</summary>
    public static NodeStatus Replica(TimeProvider clock) =>
        Healthy(clock) with
        {
            Role = PostgresRole.Replica,
            Postgres = Reading(ReplicaSql(clock)),
            Cluster = Cluster(Other),
        };

    public static SqlReading.Answered PrimarySql(TimeProvider clock) =>
        new()
        {
            QueriedAt = Instant.Now(clock),
            InRecovery = false,
            Timeline = new(3),
            Flushed = new(0x4000060),
            PostmasterStartTime = new DateTimeOffset(2026, 1, 31, 12, 0, 0, TimeSpan.Zero).AddTicks(3757700),
            WalSenders =
            [
                new(
                    4711,
                    "replicator",
                    "n2",
                    "10.0.0.2",
                    WalSenderState.Streaming,
                    WalSenderSyncState.Async,
                    0,
                    new(0x4000060)
                )
                {
                    StateText = "streaming",
                    SyncStateText = "async",
                },
            ],
        };

    public static SqlReading.Answered ReplicaSql(TimeProvider clock) =>
        new()
        {
            QueriedAt = Instant.Now(clock),
            InRecovery = true,
            Timeline = new(3),
            Received = new(0x4000060),
            Replayed = new(0x4000000),
            LatestEnd = new(0x4000060),
            ReplayedAt = new DateTimeOffset(2026, 1, 31, 12, 0, 1, TimeSpan.Zero),
            ReplicationState = ReplicationState.Streaming,
            PostmasterStartTime = new DateTimeOffset(2026, 1, 31, 12, 0, 0, TimeSpan.Zero),
        };

    public static PostgresReading Reading(SqlReading sql) =>
        new(
            new DataDirectory.Initialized(
                "7710413840860529352",
                ControlState.InProduction,
                default,
                false,
                false,
                false
            ),
            new ServerProcess.Running(4242, Instant.Zero),
            sql,
            150018
        );

    public static NodeStatus WithUnresponsiveServer(this NodeStatus node) =>
        node with
        {
            Postgres = node.Postgres with { Sql = new SqlReading.Unknown("no answer") },
        };

    /// <summary>Returns the status of the same node shortly after the DCS became unreachable.</summary>
    public static NodeStatus WithDcsUnreachable(this NodeStatus node, TimeProvider clock) =>
        node with
        {
            Cluster = null,
            LastCluster = node.Cluster,
            LastClusterValidUntil = Instant.Now(clock) + TimeSpan.FromMinutes(5),
        };

    public static NodeStatus WithSql(this NodeStatus node, Func<SqlReading.Answered, SqlReading.Answered> change) =>
        node with
        {
            Postgres = node.Postgres with { Sql = change((SqlReading.Answered)node.Postgres.Sql) },
        };

    public static NodeStatus WithSettings(this NodeStatus node, Func<HaSettings, HaSettings> change) =>
        node with
        {
            Settings = change(node.Settings),
        };

    public static NodeStatus WithCluster(this NodeStatus node, Func<ClusterState, ClusterState> change) =>
        node with
        {
            Cluster = change(node.Cluster ?? ClusterState.Empty),
        };

    public static NodeStatus WithConfig(this NodeStatus node, string json) =>
        node.WithCluster(cluster => cluster with { Config = new(json, new(7)) });

    /// <summary>Makes this node a synchronous standby under the given <c>synchronous_mode</c>.</summary>
    public static NodeStatus WithSyncMode(this NodeStatus node, string mode) =>
        node.WithConfig($"{{\"synchronous_mode\":\"{mode}\"}}")
            .WithCluster(cluster => cluster with { Sync = new(Other, 1, ["N1"], new(3)) });

    /// <summary>Sets the tag <c>dc</c> to the given JSON value.</summary>
    public static NodeStatus WithDatacenterTag(this NodeStatus node, string json) =>
        node.WithSettings(settings => settings with { Tags = new() { Json = $"{{\"dc\":{json}}}" } });

    public static ClusterState Cluster(NodeName leader) =>
        ClusterState.Empty with
        {
            Initialize = "7710413840860529352",
            Config = new("{\"ttl\":30}", new(7)),
            Leader = leader.IsNone ? null : new(leader, new(9), LeaseId.FromNumber(77), new(5)),
            Status = ClusterStatus.Empty with { Optime = new(0x4000060) },
        };

    private static NodeStatus Healthy(TimeProvider clock) =>
        new()
        {
            Name = Self,
            Scope = "demo",
            PublishedAt = Instant.Now(clock),
            ValidUntil = Instant.Now(clock) + TimeSpan.FromMinutes(5),
            LeaderUntil = Instant.Zero,
            NextRun = Instant.Now(clock) + TimeSpan.FromSeconds(10),
            State = PostgresState.Running,
            Role = PostgresRole.Replica,
            Postgres = PostgresReading.NotProbed,
            Settings = HaSettings.Default,
            DcsLastSeen = new DateTimeOffset(2026, 1, 31, 12, 0, 2, TimeSpan.Zero),
            Decision = new Decision.Wait(new(ReasonId.Leading)),
            RuleId = "P90",
            ReasonText = "no action. I am (n1), the leader with the lock",
        };
}
