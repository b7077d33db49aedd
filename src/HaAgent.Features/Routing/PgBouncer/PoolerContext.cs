using HaAgent.Hosting.Events;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Routing.PgBouncer;

/// <summary>A leader to which the poolers can send clients.</summary>
internal sealed record PoolerTarget(NodeName Name, SqlAddress Server);

/// <summary>What the classes that handle PgBouncer know about the cluster. Thread-safe.</summary>
/// <param name="Statuses">The status of the local agent. It stays empty in a process that only follows.</param>
internal sealed record PoolerContext(IDcs Dcs, StatusCache Statuses, TimeProvider Clock, ILogger Logger)
{
    /// <summary>Whether this process runs no HA loop.</summary>
    public bool IsFollower { get; init; }

    /// <summary>Whether this process knows which member it is, which an agent does from its first status.</summary>
    public bool IsReady => IsFollower || Statuses.Latest is not null;

    /// <summary>Receives the steps of the phase "routing" of a leader change; null in a follower.</summary>
    public RoutingProgress? Progress { get; init; }

    /// <summary>Reads and writes this cluster's mark in a pooler.</summary>
    public required OutageMark OutageMark { get; init; }

    public Instant Now => Instant.Now(Clock);

    /// <summary>The cached state of the cluster, or null while the DCS is unavailable.</summary>
    public ClusterState? Cluster => (Dcs.Latest as DcsReading.Available)?.Cluster;

    /// <summary>Returns whether the local server runs as the leader's primary, or as a standby leader.</summary>
    public static bool IsServing(NodeStatus status) =>
        status.IsLeader(status.PublishedAt)
        && !status.IsIsolated
        && status is { State: PostgresState.Running, Role: PostgresRole.Primary or PostgresRole.StandbyLeader }
        && status.Postgres.InRecovery == (status.Role == PostgresRole.StandbyLeader);

    /// <summary>Returns the leader if its server is known to run in the leader's role; otherwise null.</summary>
    public PoolerTarget? FindTarget()
    {
        var status = Statuses.Latest;
        if (status is not null && status.IsLeader(Now))
        {
            // The local status is newer than this member's key, and is available during a DCS outage.
            return IsServing(status) ? ToTarget(status.LastCluster?.FindMember(status.Name)) : null;
        }

        // A member publishes its WAL position only if its server has answered the query that also shows its role.
        return Cluster?.LeaderMember is { Position.IsKnown: true, IsRunningAsLeader: true } leader
            ? ToTarget(leader)
            : null;
    }

    /// <summary>Returns the address by which the leader knows the local pooler, so that their findings match.</summary>
    public SqlAddress GetListedAddress(SqlAddress local, PgBouncerOptions options)
    {
        var self = Statuses.Latest is { } status ? ToTarget(status.LastCluster?.FindMember(status.Name)) : null;
        var onOwnHost = local with { Host = self?.Server.Host ?? local.Host };
        var isListed = options.Poolers?.Contains(onOwnHost) ?? options.PausesPoolers;
        return isListed ? onOwnHost : local;
    }

    public PgBouncerConsole CreateConsole(SqlAddress address, PgBouncerOptions options) =>
        new(address, options.User, Clock);

    private static PoolerTarget? ToTarget(Member? member) =>
        member is not null && SqlAddress.FromConnUrl(member.ConnUrl) is { } server ? new(member.Name, server) : null;
}
