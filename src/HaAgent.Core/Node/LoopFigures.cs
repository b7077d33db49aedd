using System.Collections.Immutable;
using HaAgent.Core.Model;

namespace HaAgent.Core.Node;

/// <summary>What the loop has counted and measured since the agent started. Immutable, so any thread may read it.</summary>
public sealed record LoopFigures
{
    public static readonly LoopFigures None = new();

    /// <summary>How long it was awake each time: from the first look to the decision to wait.</summary>
    public DelayHistogram Cycles { get; init; } = DelayHistogram.Empty;

    /// <summary>How often it decided for which reason: one for each turn.</summary>
    public ImmutableSortedDictionary<ReasonId, long> Decisions { get; init; } =
        ImmutableSortedDictionary<ReasonId, long>.Empty;

    /// <summary>Unexpected exceptions that were logged and did not end the agent.</summary>
    public long InternalErrors { get; init; }

    /// <summary>The last change of leader that came off with this node's part in it: what it did, in order. Empty: there was none.</summary>
    public ImmutableArray<PhaseOfHandOver> LastHandOver { get; init; } = [];
}

public readonly record struct PhaseOfHandOver(HandOverPhase Phase, TimeSpan Took);

/// <summary>The first three are the old leader's, the others the new one's.</summary>
public enum HandOverPhase
{
    /// <summary>From the decision until PostgreSQL is down cleanly.</summary>
    Stop,

    /// <summary>Until a candidate is known to have everything.</summary>
    Confirm,

    /// <summary>Until the leader key is given away.</summary>
    Release,

    /// <summary>From the sight of the key's end until this node asks for it.</summary>
    Elect,

    /// <summary>Until it holds it.</summary>
    Acquire,

    /// <summary>Until PostgreSQL takes writes.</summary>
    Promote,
}
