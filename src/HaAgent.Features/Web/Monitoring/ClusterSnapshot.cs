using System.Collections.Immutable;
using System.Text.Json;
using HaAgent.Diagnostics.Explanations;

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

    /// <summary>The kind of the DCS, such as <c>etcd</c>.</summary>
    public required string DcsName { get; init; }

    /// <summary>If false, everything that comes from the DCS is as it was at <see cref="DcsLastSeen"/>.</summary>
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

/// <summary>The timing of the member that serves the page, in seconds. The failover profile may have set it.</summary>
internal sealed record TimingInForce(string FailoverProfile, double Ttl, double LoopWait, double RetryTimeout);
