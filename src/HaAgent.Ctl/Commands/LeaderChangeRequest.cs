using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Commands;

/// <summary>A switchover or a failover that the operator has confirmed.</summary>
/// <param name="Action"><c>switchover</c> or <c>failover</c>, which is also the path of the REST endpoint.</param>
/// <param name="Leader">The current leader for a switchover; null for a failover.</param>
/// <param name="Candidate">Null if the leader chooses the candidate.</param>
/// <param name="Successors">The members that may become the leader.</param>
internal sealed record LeaderChangeRequest(string Action, Member? Leader, string? Candidate, NodeName[] Successors)
{
    /// <summary>The site from which the leader chooses the candidate; null for any.</summary>
    public string? Site { get; init; }

    /// <summary>Null for an immediate change.</summary>
    public DateTimeOffset? ScheduledAt { get; init; }

    /// <inheritdoc cref="LeaderChange.AllowSlotLoss"/>
    public bool AllowSlotLoss { get; init; }

    /// <inheritdoc cref="LeaderChange.AllowDataLoss"/>
    public bool AllowDataLoss { get; init; }
}
