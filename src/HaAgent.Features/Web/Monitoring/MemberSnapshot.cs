using System.Collections.Immutable;

namespace HaAgent.Features.Web.Monitoring;

/// <summary>One member in the topology. A null value is unknown.</summary>
internal sealed record MemberSnapshot
{
    public required string Name { get; init; }

    /// <summary>
    /// <c>leader</c>, <c>standby_leader</c>, <c>sync_standby</c>, <c>quorum_standby</c> or <c>replica</c>, as in
    /// <c>GET /cluster</c>. <c>left</c> if the member key has disappeared recently.
    /// </summary>
    public required string Role { get; init; }

    public string? Site { get; init; }

    /// <summary>The state that the member reports, such as <c>streaming</c>; null if it does not respond.</summary>
    public string? State { get; init; }

    /// <summary>The member from which this one streams.</summary>
    public string? Upstream { get; init; }

    /// <summary>The host and the port of PostgreSQL.</summary>
    public string? Address { get; init; }

    /// <summary>The agent and its version, such as <c>Patroni 4.1.5</c>.</summary>
    public string? Agent { get; init; }
    public long? Timeline { get; init; }

    /// <summary>The bytes of the leader's WAL that this member has not replayed.</summary>
    public long? ReplayLagBytes { get; init; }
    public bool IsRestartPending { get; init; }

    /// <summary>The time of the scheduled restart; null if there is none.</summary>
    public DateTimeOffset? ScheduledRestart { get; init; }

    /// <summary>The published tags, each as <c>name: value</c>, or as its name if the value is true.</summary>
    public ImmutableArray<string> Tags { get; init; } = [];
}
