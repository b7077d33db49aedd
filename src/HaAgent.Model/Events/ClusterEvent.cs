using System.Collections.Immutable;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Model.Events;

/// <summary>One entry of the event journal. docs/diagnose/events.md describes its JSON form.</summary>
/// <remarks>The REST API serves events without authentication, so no field may contain a secret.</remarks>
public sealed record ClusterEvent
{
    private const int MaxMessageLength = 1000;
    private const int MaxPhases = 16;

    /// <summary>Identifies the event. All members use the same ID for an event of the whole cluster.</summary>
    public required string Id { get; init; }

    /// <summary>When the event happened, by the wall clock of the member that first recorded it.</summary>
    public required DateTimeOffset Time { get; init; }

    /// <summary>The member concerned. For a leader change, this is the new leader.</summary>
    public required string Member { get; init; }

    /// <summary>One of <see cref="EventKinds"/>. A newer member may report other kinds.</summary>
    public required string Kind { get; init; }

    /// <summary>One line that states what happened and its cause, without a final period.</summary>
    public required string Message { get; init; }

    public required EventInitiator Initiator { get; init; }

    /// <summary>The operator's <c>--reason</c>; null if none was given.</summary>
    public string? Reason { get; init; }

    /// <summary>Whether the event is a failure or the result of one.</summary>
    public bool Warning { get; init; }

    /// <summary>The finding whose beginning or end this event reports; else null.</summary>
    public Finding? Finding { get; init; }

    /// <summary>The leader before a leader change; null for other events, or if it is unknown.</summary>
    public string? PreviousLeader { get; init; }

    /// <summary>What the winner of an automatic election knew about the members; else null.</summary>
    public string? Election { get; init; }

    /// <summary>For how many milliseconds the cluster accepted no writes; null if unknown or not applicable.</summary>
    public long? GapMs { get; init; }

    /// <summary>True if the gap was inferred, for example from the last WAL or from the lease; else null.</summary>
    public bool? GapEstimated { get; init; }

    /// <summary>True if the estimate begins at the last sign that writes worked, so it is not too short.</summary>
    public bool? GapIsUpperBound { get; init; }

    /// <summary>The consecutive phases of a leader change, which add up to <see cref="GapMs"/>; else null.</summary>
    public ImmutableArray<EventPhase>? Phases { get; init; }

    /// <summary>Returns a text such as <c>no writes for at most 900 ms</c>; null if no gap is known.</summary>
    public string? DescribeGap() =>
        this switch
        {
            { GapMs: null } => null,
            { GapIsUpperBound: true } => $"no writes for at most {GapMs} ms",
            { GapEstimated: true } => $"no writes for about {GapMs} ms",
            _ => $"no writes for {GapMs} ms",
        };

    /// <summary>Returns a copy that names the operator as the initiator.</summary>
    public ClusterEvent WithOrigin(RequestOrigin origin) =>
        this with
        {
            Initiator = EventInitiator.ForOperator(origin.Operator, origin.Address),
            Reason = origin.Reason,
        };

    /// <summary>Returns a copy whose texts have a limited length and no control characters.</summary>
    public ClusterEvent ToPrintable() =>
        this with
        {
            Id = Limit(Id),
            Member = Limit(Member),
            Kind = Limit(Kind),
            Message = Limit(Message, MaxMessageLength),
            Initiator = Initiator.ToPrintable(),
            Finding = Finding?.ToPrintable(),
            Reason = Limit(Reason, MaxMessageLength),
            PreviousLeader = Limit(PreviousLeader),
            Election = Limit(Election, MaxMessageLength),
            Phases = Phases
                ?.Take(MaxPhases)
                .Select(phase => phase with { Name = Limit(phase.Name) })
                .ToImmutableArray(),
        };

    [return: System.Diagnostics.CodeAnalysis.NotNullIfNotNull(nameof(text))]
    internal static string? Limit(string? text, int maxLength = PrintableText.MaxNameLength) =>
        text is null ? null : PrintableText.Excerpt(PrintableText.Escape(text), maxLength);
}

/// <summary>One phase of a leader change.</summary>
/// <param name="Name">
/// <c>detection</c>, <c>fence</c>, <c>lock</c>, <c>promotion</c>, <c>sync</c> (only if commits had to wait for a
/// synchronous standby) or <c>routing</c>. In an early takeover, <c>challenge</c> replaces the second and third.
/// </param>
/// <param name="Ms">The duration in milliseconds.</param>
public sealed record EventPhase(string Name, long Ms);
