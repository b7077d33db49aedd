namespace HaAgent.Model.Values;

/// <summary>The role that a member publishes. <see cref="WireFormat.RoleText"/> converts a role to text.</summary>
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

/// <summary>How a standby currently obtains WAL.</summary>
public enum ReplicationState
{
    /// <summary>The server is a primary, has no source of WAL, or has not reported a known state.</summary>
    None,
    Streaming,

    /// <summary>The standby is not streaming and has a <c>restore_command</c>.</summary>
    InArchiveRecovery,
}
