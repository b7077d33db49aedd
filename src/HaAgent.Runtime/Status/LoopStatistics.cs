using System.Collections.Immutable;
using HaAgent.Core.Reasons;
using HaAgent.Diagnostics.Events;
using HaAgent.Model.Events;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Status;

/// <summary>
/// Statistics of the HA loop since the agent started. The record is immutable, so any thread may read it.
/// </summary>
public sealed record LoopStatistics
{
    public static readonly LoopStatistics None = new();

    /// <summary>The duration of each cycle of the loop, from when it wakes up until it decides to wait again.</summary>
    public DelayHistogram CycleDurations { get; init; } = DelayHistogram.Empty;

    /// <summary>The number of decisions for each reason.</summary>
    public ImmutableSortedDictionary<ReasonId, long> DecisionCounts { get; init; } =
        ImmutableSortedDictionary<ReasonId, long>.Empty;

    /// <summary>The number of renewals that took more than a quarter of the renewal margin.</summary>
    public long DcsMarginWarnings { get; init; }

    /// <summary>The number of stalls of the loop that lasted more than a quarter of the renewal margin.</summary>
    public long SchedulingMarginWarnings { get; init; }

    /// <summary>The number of unexpected exceptions that were logged without stopping the agent.</summary>
    public long InternalErrors { get; init; }

    /// <inheritdoc cref="IEventSink.LastPromotion"/>
    public ImmutableArray<EventPhase> LastHandover { get; init; } = [];
}
