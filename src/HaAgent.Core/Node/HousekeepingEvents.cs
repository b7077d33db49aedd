using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Node;

/// <summary>A write of this node's member key has ended.</summary>
/// <param name="Json">The value that was sent.</param>
/// <param name="IsWritten">Whether the DCS confirmed the write.</param>
/// <param name="DcsTiming">
/// The DCS client's timing settings when the write was sent. If they have changed in the meantime, the key may be
/// attached to a lease that is no longer renewed.
/// </param>
/// <param name="At">When the write ended.</param>
public sealed record MemberRecordWritten(string Json, bool IsWritten, Timing? DcsTiming, Instant At) : NodeEvent;

/// <summary>An attempt to renew the lease of the member key has ended, successfully or not.</summary>
public sealed record SessionRenewed(Instant At) : NodeEvent;

/// <summary>An attempt to write <c>/status</c> has ended, successfully or not.</summary>
public sealed record StatusWritten(Instant At) : NodeEvent;

/// <summary>An attempt to create, advance or drop replication slots has ended, successfully or not.</summary>
public sealed record SlotsChanged(Instant At) : NodeEvent;

/// <summary>The set of slots that are kept for absent members has changed.</summary>
/// <param name="Slots">When the member of each slot was last seen, by slot name.</param>
public sealed record SlotsRetained(ImmutableSortedDictionary<string, Instant> Slots) : NodeEvent;

/// <summary>The leader has been queried about the logical slots that are missing locally.</summary>
/// <param name="ToCopy">The slots whose copies would be usable.</param>
public sealed record SlotsCompared(ImmutableArray<string> ToCopy) : NodeEvent;

/// <summary>The last attempt to create or copy these logical slots has failed.</summary>
public sealed record SlotCreationFailed(ImmutableArray<string> Names) : NodeEvent;

/// <summary>The local copies of the logical slots have been checked.</summary>
/// <param name="Pid">The postmaster that was checked. A restart voids the result.</param>
/// <param name="Names">The copies from which a consumer could continue after a promotion.</param>
public sealed record SlotCopiesVerified(int Pid, ImmutableArray<string> Names) : NodeEvent
{
    /// <summary>The copies whose WAL could not be fetched at the last attempt.</summary>
    public ImmutableArray<string> Failed { get; init; } = [];
}

/// <summary>The WAL that slots retain has been compared with the free disk space.</summary>
/// <param name="OversizedSlot">The name of a slot that retains more WAL than there is free space, or null.</param>
public sealed record SlotsMeasured(string? OversizedSlot) : NodeEvent;

/// <summary>The number of possible synchronous standbys has been compared with <c>synchronous_node_count</c>.</summary>
/// <param name="Shortfall">A warning for the operator, or null if there are enough.</param>
public sealed record StandbysCounted(string? Shortfall) : NodeEvent;

/// <summary>
/// The checkpoint after a promotion has started. Other members cannot run pg_rewind until the checkpoint completes.
/// </summary>
public sealed record CheckpointStarted : NodeEvent;

/// <summary>The checkpoint after a promotion has ended.</summary>
/// <param name="IsDone">False if it failed and must be repeated.</param>
public sealed record CheckpointEnded(bool IsDone) : NodeEvent;

/// <summary>Connections to the other members have been opened in preparation for an election.</summary>
/// <param name="Request">The version of the <c>/failover</c> key that announced the leader change.</param>
public sealed record ConnectionsOpened(DcsVersion Request) : NodeEvent;

/// <summary>The state of the server has been reported to the callback scripts.</summary>
public sealed record CallbackStateChanged(CallbackState? State) : NodeEvent;
