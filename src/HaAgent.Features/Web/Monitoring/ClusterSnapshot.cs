using System.Collections.Immutable;
using System.Text.Json;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Events;

namespace HaAgent.Features.Web.Monitoring;

/// <summary>What the page shows of the cluster at one moment. Every text must be escaped for display.</summary>
internal sealed record ClusterSnapshot
{
    /// <summary>Differs in each snapshot.</summary>
    public long Version { get; init; }

    /// <summary>Changes when the result of <c>GET /api/events</c> changes.</summary>
    public long EventsVersion { get; init; }

    public required DateTimeOffset Time { get; init; }
    public required string Scope { get; init; }

    /// <summary>The member whose agent serves the page.</summary>
    public required string ServedBy { get; init; }
    public required string AgentVersion { get; init; }

    /// <summary>If false, the roles and the configuration are those of <see cref="DcsLastSeen"/>.</summary>
    public required bool IsDcsAvailable { get; init; }
    public DateTimeOffset? DcsLastSeen { get; init; }
    public required bool IsPaused { get; init; }
    public DateTimeOffset? ScheduledSwitchover { get; init; }
    public required ClusterExplanation Why { get; init; }
    public required ImmutableArray<MemberSnapshot> Members { get; init; }
    public required TimingInForce Timing { get; init; }

    /// <summary>The dynamic configuration, with secrets masked.</summary>
    public required JsonElement Config { get; init; }
}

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
}

/// <summary>The timing of the member that serves the page, in seconds. The failover profile may have set it.</summary>
internal sealed record TimingInForce(string FailoverProfile, double Ttl, double LoopWait, double RetryTimeout);

/// <summary>The merged journals of the members.</summary>
/// <param name="Events">The newest events, oldest first.</param>
/// <param name="Problems">Why journals are incomplete, one line each.</param>
internal sealed record MergedJournal(ImmutableArray<ClusterEvent> Events, ImmutableArray<string> Problems);

/// <summary>The replay lag in bytes of each standby whose lag was known.</summary>
/// <param name="Time">Milliseconds since 1970.</param>
internal sealed record LagSample(long Time, Dictionary<string, long> Bytes);
