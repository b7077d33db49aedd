using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.Node;

/// <summary>A write of this node's member key has ended.</summary>
/// <param name="Json">The value that was sent.</param>
/// <param name="IsWritten">Whether the DCS confirmed the write.</param>
/// <param name="DcsTiming">
/// The DCS client's timing settings when the write was sent. If they have changed since then, the member key may be
/// attached to a lease that is no longer renewed.
/// </param>
/// <param name="At">When the write was planned.</param>
public sealed record MemberRecordWritten(string Json, bool IsWritten, Timing? DcsTiming, Instant At) : NodeEvent;

/// <summary>An attempt to renew the lease of the member key has ended, successfully or not.</summary>
/// <param name="At">When the attempt was planned.</param>
/// <param name="SentAt">When the attempt was passed to the DCS client.</param>
public sealed record SessionRenewalAttempted(Instant At, Instant SentAt, bool IsRenewed) : NodeEvent;

/// <summary>The recent delays have been compared with the renewal margin.</summary>
/// <param name="Problem">A warning for the operator, or null if no recent delay came close to the margin.</param>
public sealed record TimingMarginChecked(string? Problem) : NodeEvent;

/// <summary>An attempt to write <c>/status</c> has ended, successfully or not.</summary>
public sealed record StatusWriteAttempted(Instant At) : NodeEvent;

/// <summary>An attempt to create, advance or drop replication slots has ended, successfully or not.</summary>
public sealed record SlotChangeAttempted(Instant At) : NodeEvent;

/// <summary>The agent has dropped slots that it managed, or leftover copies.</summary>
public sealed record SlotsDropped(ImmutableArray<string> Names) : NodeEvent;

/// <summary>The agent has dropped another program's slot, because the slot would have stopped the server.</summary>
/// <param name="Cause">What the slot did, as a clause whose subject is "it".</param>
public sealed record ForeignSlotDropped(string Name, string Cause, Instant At) : NodeEvent;

/// <summary>The leader has recomputed which member slots it keeps even if their members are absent.</summary>
/// <param name="Slots">For each slot name, when the slot's member was last seen.</param>
public sealed record SlotsRetained(ImmutableSortedDictionary<string, Instant> Slots) : NodeEvent;

/// <summary>The leader has been queried about its logical slots.</summary>
/// <param name="ToCopy">The leader's slots that can be copied to this replica.</param>
public sealed record SlotsCompared(ImmutableArray<string> ToCopy) : NodeEvent;

/// <summary>The set of logical slots that could not be created or copied has changed.</summary>
/// <param name="Names">The affected slots; empty if the last attempt had no failure.</param>
public sealed record SlotCreationFailed(ImmutableArray<string> Names) : NodeEvent;

/// <summary>The local copies of the logical slots have been checked.</summary>
/// <param name="Pid">The PID of the postmaster at the time of the check. A restart invalidates the result.</param>
/// <param name="Names">The copies from which a consumer could continue after a promotion.</param>
public sealed record SlotCopiesVerified(int Pid, ImmutableArray<string> Names) : NodeEvent
{
    /// <summary>The copies whose WAL could not be fetched at the last attempt.</summary>
    public ImmutableArray<string> Failed { get; init; } = [];
}

/// <summary>The WAL that slots retain has been compared with the free disk space.</summary>
/// <param name="OversizedSlot">The name of a slot that retains more WAL than there is free space, or null.</param>
public sealed record SlotsMeasured(string? OversizedSlot) : NodeEvent;

/// <summary>The use of the unmanaged slots has been compared with the previous probe.</summary>
internal sealed record SlotUseObserved(UnmanagedSlots Slots) : NodeEvent;

/// <summary>The number of possible synchronous standbys has been compared with <c>synchronous_node_count</c>.</summary>
/// <param name="Shortfall">A warning for the operator, or null if there are enough standbys.</param>
public sealed record StandbysCounted(string? Shortfall) : NodeEvent;

/// <summary>
/// The post-promotion checkpoint has started. Other members cannot run pg_rewind until the checkpoint completes.
/// </summary>
public sealed record CheckpointStarted : NodeEvent;

/// <summary>The post-promotion checkpoint has ended.</summary>
/// <param name="Succeeded">False if the checkpoint failed and must be repeated.</param>
public sealed record CheckpointEnded(bool Succeeded) : NodeEvent;

/// <summary>Connections to the other members have been opened in preparation for an election.</summary>
/// <param name="Request">The version of the <c>/failover</c> key that announced the leader change.</param>
public sealed record ConnectionsOpened(DcsVersion Request) : NodeEvent;

/// <summary>The startup process of the local standby has been woken, so that it reconnects to its upstream.</summary>
public sealed record RecoveryWoken : NodeEvent;

/// <summary>The server state that was last reported to the callback scripts has been updated.</summary>
public sealed record CallbackStateChanged(CallbackState? State) : NodeEvent;
