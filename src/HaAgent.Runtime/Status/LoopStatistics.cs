using System.Collections.Immutable;
using HaAgent.Core.Reasons;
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

    /// <summary>
    /// The durations of the phases that this node performed in its last successful leader change, in order. Empty if
    /// this node has not taken part in a leader change.
    /// </summary>
    public ImmutableArray<HandoverPhaseTiming> LastHandover { get; init; } = [];
}

/// <summary>The duration of one phase of a leader change.</summary>
public readonly record struct HandoverPhaseTiming(HandoverPhase Phase, TimeSpan Duration);

/// <summary>
/// A phase of a leader change. The old leader performs the first three phases, and the new leader performs the rest.
/// </summary>
/// <remarks>The names of these values are published in lowercase as metric labels.</remarks>
public enum HandoverPhase
{
    /// <summary>From the decision to switch over until PostgreSQL has shut down cleanly.</summary>
    Stop,

    /// <summary>From the shutdown until a candidate has confirmed the old leader's final LSN.</summary>
    Confirm,

    /// <summary>From the confirmation until the leader lock is released.</summary>
    Release,

    /// <summary>From when the new leader notices that the lock is free until it requests the lock.</summary>
    Elect,

    /// <summary>From the request until the new leader holds the lock.</summary>
    Acquire,

    /// <summary>From acquiring the lock until PostgreSQL accepts writes.</summary>
    Promote,
}
