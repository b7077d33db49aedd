using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;

namespace HaAgent.Core.Node;

/// <summary>
/// The results and times of the housekeeping tasks, from which the loop determines when each is due again.
/// </summary>
public sealed record HousekeepingState
{
    /// <summary>
    /// What was last reported to the callback scripts, or null if this agent process has reported nothing.
    /// </summary>
    public CallbackState? Callbacks { get; private init; }

    /// <summary>
    /// The progress of the checkpoint after a promotion, which other members need before they can run pg_rewind.
    /// </summary>
    public CheckpointState Checkpoint { get; private init; }

    /// <summary>The slots that are kept for absent members, with the time at which each member was last seen.</summary>
    public ImmutableSortedDictionary<string, Instant> RetainedSlots { get; private init; } =
        ImmutableSortedDictionary<string, Instant>.Empty;

    /// <summary>The leader's logical slots that are missing locally and whose copies would be usable.</summary>
    public ImmutableArray<string> SlotsToCopy { get; private init; } = [];

    /// <summary>
    /// The logical slots of the last failed attempt to create or copy slots. If there are several, some of them may
    /// exist.
    /// </summary>
    public ImmutableArray<string> FailedSlots { get; private init; } = [];

    /// <summary>The result of the last check of the local copies of logical slots.</summary>
    public SlotCopiesVerified VerifiedSlots { get; private init; } = new(0, []);

    /// <summary>The name of a slot that retains more WAL than there is free disk space, or null.</summary>
    public string? OversizedSlot { get; private init; }

    /// <summary>A warning that too few members can be synchronous standbys, or null.</summary>
    public string? StandbyShortfall { get; private init; }

    /// <summary>When replication slots were last created, advanced or dropped.</summary>
    public Instant? SlotsChangedAt { get; private init; }

    /// <summary>The value this node last wrote to its own member key.</summary>
    public string? MemberWritten { get; private init; }

    public Instant? MemberWrittenAt { get; private init; }

    /// <summary>When <c>/status</c> was last written.</summary>
    public Instant? StatusWrittenAt { get; private init; }

    /// <summary>When the member's session was last renewed.</summary>
    public Instant? SessionRenewedAt { get; private init; }

    /// <summary>The request for which connections to the peers were opened ahead of an election.</summary>
    public DcsVersion ConnectionsOpenedFor { get; private init; }

    internal HousekeepingState WithCallbackState(CallbackState? role) => this with { Callbacks = role };

    internal HousekeepingState WithCheckpoint(CheckpointState state) => this with { Checkpoint = state };

    internal HousekeepingState WithRetainedSlots(ImmutableSortedDictionary<string, Instant> slots) =>
        this with
        {
            RetainedSlots = slots,
        };

    internal HousekeepingState WithSlotsToCopy(ImmutableArray<string> toCopy) => this with { SlotsToCopy = toCopy };

    internal HousekeepingState WithFailedSlots(ImmutableArray<string> slots) => this with { FailedSlots = slots };

    internal HousekeepingState WithVerifiedSlots(SlotCopiesVerified slots) => this with { VerifiedSlots = slots };

    internal HousekeepingState WithOversizedSlot(string? slotName) => this with { OversizedSlot = slotName };

    internal HousekeepingState WithStandbyShortfall(string? shortfall) => this with { StandbyShortfall = shortfall };

    internal HousekeepingState WithSlotsChanged(Instant at) => this with { SlotsChangedAt = at };

    /// <summary>Records a write of the member key. A null value means that the content of the key is unknown.</summary>
    internal HousekeepingState WithMemberWritten(string? json, Instant at) =>
        this with
        {
            MemberWritten = json,
            MemberWrittenAt = at,
        };

    internal HousekeepingState WithStatusWritten(Instant at) => this with { StatusWrittenAt = at };

    internal HousekeepingState WithSessionRenewed(Instant at) => this with { SessionRenewedAt = at };

    internal HousekeepingState WithConnectionsOpened(DcsVersion request) =>
        this with
        {
            ConnectionsOpenedFor = request,
        };

    /// <summary>Forces a rewrite of the member key, which would otherwise expire with the old lease.</summary>
    internal HousekeepingState WithMemberKeyOutdated() => this with { MemberWritten = null };

    /// <summary>
    /// Forces a new session and a rewrite of the member key, because the current lease is no longer renewed.
    /// </summary>
    internal HousekeepingState WithLeaseAbandoned() => this with { MemberWritten = null, SessionRenewedAt = null };
}

/// <summary>The progress of the checkpoint after a promotion.</summary>
public enum CheckpointState
{
    /// <summary>This agent process has not promoted the server, or the checkpoint has completed.</summary>
    NotNeeded,
    Due,
    Running,
}
