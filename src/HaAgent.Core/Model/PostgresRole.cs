namespace HaAgent.Core.Model;

/// <summary>The role that a member publishes. <see cref="WireFormat.RoleText"/> returns its text.</summary>
public enum PostgresRole
{
    /// <summary>The member has no usable data directory.</summary>
    Uninitialized,
    Replica,

    /// <summary>A promotion was issued, but recovery has not ended yet.</summary>
    Promoted,
    Primary,

    /// <summary>The server was a primary and is now stopped.</summary>
    Demoted,
    StandbyLeader,
}

/// <summary>
/// The state of PostgreSQL that a member publishes. The numbers are metric values and must not change.
/// </summary>
public enum PostgresState
{
    InitializingNewCluster = 0,
    InitdbFailed = 1,
    RunningCustomBootstrap = 2,
    CustomBootstrapFailed = 3,
    CreatingReplica = 4,
    Running = 5,
    Starting = 6,
    StartingAfterCustomBootstrap = 7,
    StartFailed = 8,
    Restarting = 9,
    RestartFailed = 10,
    Stopping = 11,
    Stopped = 12,
    StopFailed = 13,
    Crashed = 14,

    /// <summary>
    /// The server runs as a replica, but its timeline has diverged from the leader's. Patroni has no such state.
    /// </summary>
    Diverged = 100,
}

/// <summary>The text of roles and states in member records, the REST API and the CLI.</summary>
public static class WireFormat
{
    public static string RoleText(PostgresRole role) =>
        role switch
        {
            PostgresRole.Uninitialized => "uninitialized",
            PostgresRole.Replica => "replica",
            PostgresRole.Promoted => "promoted",
            PostgresRole.Primary => "primary",
            PostgresRole.Demoted => "demoted",
            PostgresRole.StandbyLeader => "standby_leader",
            _ => throw new System.Diagnostics.UnreachableException(),
        };

    public static string StateText(PostgresState state) =>
        state switch
        {
            PostgresState.InitializingNewCluster => "initializing new cluster",
            PostgresState.InitdbFailed => "initdb failed",
            PostgresState.RunningCustomBootstrap => "running custom bootstrap script",
            PostgresState.CustomBootstrapFailed => "custom bootstrap failed",
            PostgresState.CreatingReplica => "creating replica",
            PostgresState.Running => "running",
            PostgresState.Starting => "starting",
            PostgresState.StartingAfterCustomBootstrap => "starting after custom bootstrap",
            PostgresState.StartFailed => "start failed",
            PostgresState.Restarting => "restarting",
            PostgresState.RestartFailed => "restart failed",
            PostgresState.Stopping => "stopping",
            PostgresState.Stopped => "stopped",
            PostgresState.StopFailed => "stop failed",
            PostgresState.Crashed => "crashed",
            PostgresState.Diverged => "diverged",
            _ => throw new System.Diagnostics.UnreachableException(),
        };
}
