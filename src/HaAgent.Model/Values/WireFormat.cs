using System.Diagnostics;

namespace HaAgent.Model.Values;

/// <summary>Converts roles and states to and from their text in member records, the REST API and the CLI.</summary>
public static class WireFormat
{
    private static readonly Dictionary<string, PostgresRole> RolesByText = Enum.GetValues<PostgresRole>()
        .ToDictionary(RoleText);

    private static readonly Dictionary<string, PostgresState> StatesByText = Enum.GetValues<PostgresState>()
        .ToDictionary(StateText);

    public static string RoleText(PostgresRole role) =>
        role switch
        {
            PostgresRole.Uninitialized => "uninitialized",
            PostgresRole.Replica => "replica",
            PostgresRole.Promoted => "promoted",
            PostgresRole.Primary => "primary",
            PostgresRole.Demoted => "demoted",
            PostgresRole.StandbyLeader => "standby_leader",
            _ => throw new UnreachableException(),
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
            _ => throw new UnreachableException(),
        };

    /// <summary>
    /// Returns the text of a replication state; null for <see cref="ReplicationState.None"/>, which is not published.
    /// </summary>
    public static string? ReplicationStateText(ReplicationState state) =>
        state switch
        {
            ReplicationState.None => null,
            ReplicationState.Streaming => "streaming",
            ReplicationState.InArchiveRecovery => "in archive recovery",
            _ => throw new UnreachableException(),
        };

    /// <summary>Parses a published role. The <c>master</c> of older Patroni versions means <c>primary</c>.</summary>
    /// <returns>The role, or null if the text is missing or is not a known role.</returns>
    public static PostgresRole? ParseRole(string? text)
    {
        if (text == "master")
        {
            return PostgresRole.Primary;
        }

        return text is not null && RolesByText.TryGetValue(text, out var role) ? role : null;
    }

    /// <summary>Parses a published server state. Returns null if the text is missing or is not a known state.</summary>
    public static PostgresState? ParseState(string? text) =>
        text is not null && StatesByText.TryGetValue(text, out var state) ? state : null;

    /// <summary>
    /// Parses a published replication state. Returns <see cref="ReplicationState.None"/> if the text is missing or is
    /// not a known state.
    /// </summary>
    public static ReplicationState ParseReplicationState(string? text) =>
        text switch
        {
            "streaming" => ReplicationState.Streaming,
            "in archive recovery" => ReplicationState.InArchiveRecovery,
            _ => ReplicationState.None,
        };
}
