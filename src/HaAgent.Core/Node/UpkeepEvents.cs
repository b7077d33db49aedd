using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Node;

/// <param name="IsWritten">The store confirmed it.</param>
/// <param name="StoreTiming">Of the store's client when it was written: with another since, the record may hang on a lease that ends.</param>
public sealed record MemberRecordWritten(string Json, bool IsWritten, Timing? StoreTiming, Instant At) : NodeEvent;

/// <summary>The member's session was kept alive, or it was tried.</summary>
public sealed record SessionKept(Instant At) : NodeEvent;

/// <summary><c>/status</c> was written, or it was tried.</summary>
public sealed record StatusWritten(Instant At) : NodeEvent;

/// <summary>Slots were brought in line, or it was tried.</summary>
public sealed record SlotsChanged(Instant At) : NodeEvent;

/// <summary>Which slots are kept although their member may be gone, and when it was last seen.</summary>
public sealed record SlotsRetained(ImmutableSortedDictionary<string, Instant> Slots) : NodeEvent;

/// <summary>The leader was asked about logical slots that are missing here.</summary>
/// <param name="ToCopy">Those of which a copy would be of use.</param>
public sealed record SlotsCompared(ImmutableArray<string> ToCopy) : NodeEvent;

/// <summary>The logical slots that could not be made or copied here at the last try.</summary>
public sealed record SlotsRefused(ImmutableArray<string> Names) : NodeEvent;

/// <summary>The local copies of logical slots that a consumer could continue from after a promotion.</summary>
/// <param name="Pid">The postmaster that was checked. A restart voids the result.</param>
public sealed record SlotCopiesVerified(int Pid, ImmutableArray<string> Names) : NodeEvent
{
    /// <summary>The copies whose WAL could not be fetched at the last attempt.</summary>
    public ImmutableArray<string> Failed { get; init; } = [];
}

/// <summary>The WAL that slots keep was compared with the room that is left on the disk.</summary>
/// <param name="TooLarge">The slot that keeps more than that; null: none does.</param>
public sealed record SlotsMeasured(string? TooLarge) : NodeEvent;

/// <summary>The members that can be synchronous were compared with <c>synchronous_node_count</c>.</summary>
/// <param name="Shortfall">A sentence for the operator; null: there are enough.</param>
public sealed record StandbysCounted(string? Shortfall) : NodeEvent;

/// <summary>The checkpoint that lets others rewind from this new primary.</summary>
public sealed record CheckpointBegun : NodeEvent;

/// <param name="IsDone">False: it is due again.</param>
public sealed record CheckpointEnded(bool IsDone) : NodeEvent;

/// <summary>Connections to the members were opened ahead of an election.</summary>
/// <param name="Request">The request for which it was done.</param>
public sealed record ConnectionsOpened(DcsVersion Request) : NodeEvent;

/// <summary>The operator's scripts were told of the server.</summary>
public sealed record Announced(AnnouncedRole? Role) : NodeEvent;
